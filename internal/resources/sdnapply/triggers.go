package sdnapply

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// sameTriggers reports whether the configured triggers differ from the state's at most in attributes that are
// null. The triggers are whole resources, which gain such attributes with a new release.
func sameTriggers(ctx context.Context, configured, prior types.Dynamic) bool {
	if configured.IsNull() || prior.IsNull() {
		return false
	}
	a, errA := configured.ToTerraformValue(ctx)
	b, errB := prior.ToTerraformValue(ctx)
	if errA != nil || errB != nil {
		return false
	}
	return a.IsFullyKnown() && sameExceptNulls(a, b)
}

func sameExceptNulls(a, b tftypes.Value) bool {
	if a.IsNull() || b.IsNull() { // So is the value of a missing attribute.
		return a.IsNull() && b.IsNull()
	}
	var elementsA, elementsB []tftypes.Value
	if a.As(&elementsA) == nil && b.As(&elementsB) == nil {
		return slices.EqualFunc(elementsA, elementsB, sameExceptNulls)
	}
	var attributesA, attributesB map[string]tftypes.Value
	if a.As(&attributesA) != nil || b.As(&attributesB) != nil {
		return a.Equal(b)
	}
	for _, attributes := range []map[string]tftypes.Value{attributesA, attributesB} {
		for name := range attributes {
			if !sameExceptNulls(attributesA[name], attributesB[name]) {
				return false
			}
		}
	}
	return true
}
