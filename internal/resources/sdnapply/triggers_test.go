package sdnapply

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

func TestTriggersIgnoreOnlyNullAttributes(t *testing.T) {
	t.Parallel()
	zone := func(attributes map[string]attr.Value) types.Dynamic {
		attributeTypes := map[string]attr.Type{}
		for name, value := range attributes {
			attributeTypes[name] = value.Type(t.Context())
		}
		object := types.ObjectValueMust(attributeTypes, attributes)
		return types.DynamicValue(types.TupleValueMust([]attr.Type{object.Type(t.Context())}, []attr.Value{object}))
	}
	name := types.StringValue("lab")
	prior := zone(map[string]attr.Value{"name": name, "mtu": types.Int64Value(1400)})
	for _, each := range []struct {
		attributes map[string]attr.Value
		same       bool
	}{
		{map[string]attr.Value{"name": name, "mtu": types.Int64Value(1400), "fabric": types.StringNull()}, true},
		{map[string]attr.Value{"name": name, "mtu": types.Int64Value(1400), "fabric": name}, false},
		{map[string]attr.Value{"name": name, "mtu": types.Int64Value(1400), "fabric": types.StringUnknown()}, false},
		{map[string]attr.Value{"name": name, "mtu": types.Int64Value(1500)}, false},
		{map[string]attr.Value{"name": name, "mtu": types.Int64Null()}, false},
		{map[string]attr.Value{"name": name}, false},
	} {
		if got := sameTriggers(t.Context(), zone(each.attributes), prior); got != each.same {
			t.Errorf("%v is the same: got %t, want %t", each.attributes, got, each.same)
		}
	}
}
