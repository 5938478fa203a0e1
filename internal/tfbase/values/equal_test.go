package values_test

import (
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/tfbase/values"
)

// drawSets returns one of few values, in any order of its sets.
func drawSets(random *rand.Rand, typ tftypes.Type) tftypes.Value {
	if n := random.IntN(20); n < 2 {
		return tftypes.NewValue(typ, []any{nil, tftypes.UnknownValue}[n])
	}
	switch typ := typ.(type) {
	case tftypes.Map:
		return tftypes.NewValue(typ, map[string]tftypes.Value{"a": drawSets(random, typ.ElementType)})
	case tftypes.Object:
		return tftypes.NewValue(typ, map[string]tftypes.Value{"inner": drawSets(random, typ.AttributeTypes["inner"])})
	case tftypes.Set:
		elements := []tftypes.Value{drawSets(random, typ.ElementType)}
		if second := drawSets(random, typ.ElementType); !second.Equal(elements[0]) {
			elements = append(elements, second)
		}
		return tftypes.NewValue(typ, elements)
	}
	return tftypes.NewValue(typ, []string{"a", "b"}[random.IntN(2)])
}

func TestEqualAgreesWithTheLibraries(t *testing.T) {
	texts := types.SetType{ElemType: types.StringType}
	object := types.ObjectType{AttrTypes: map[string]attr.Type{"inner": texts}}
	random := rand.New(rand.NewPCG(1, 2))
	for _, typ := range []attr.Type{texts, types.MapType{ElemType: texts}, object, types.SetType{ElemType: object}} {
		equal := 0
		for range 1000 {
			a, b := drawSets(random, typ.TerraformType(t.Context())), drawSets(random, typ.TerraformType(t.Context()))
			first, _ := typ.ValueFromTerraform(t.Context(), a)
			second, _ := typ.ValueFromTerraform(t.Context(), b)
			if values.EqualRaw(a, b) != a.Equal(b) || values.Equal(first, second) != first.Equal(second) {
				t.Fatalf("%s and %s are judged differently than by the libraries", first, second)
			}
			if a.Equal(b) {
				equal++
			}
		}
		if equal < 20 || equal > 980 {
			t.Errorf("%d of 1,000 pairs of %s are equal, which tests little", equal, typ)
		}
	}
}
