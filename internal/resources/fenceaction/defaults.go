package fenceaction

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// keepDefault plans an omitted attribute as null, unless the state has its default. The first
// release wrote defaults to the state, and they must not cause a diff.
type keepDefault struct {
	// duration is the default of a duration attribute. A flag's default is false.
	duration string
}

// Description implements [planmodifier.Describer].
func (keepDefault) Description(context.Context) string {
	return "A default value in the state causes no diff."
}

// MarkdownDescription implements [planmodifier.Describer].
func (k keepDefault) MarkdownDescription(ctx context.Context) string { return k.Description(ctx) }

// PlanModifyBool implements [planmodifier.Bool].
func (keepDefault) PlanModifyBool(_ context.Context, req planmodifier.BoolRequest, resp *planmodifier.BoolResponse) {
	if !req.ConfigValue.IsNull() {
		return
	}
	resp.PlanValue = types.BoolNull()
	if req.StateValue.Equal(types.BoolValue(false)) {
		resp.PlanValue = req.StateValue
	}
}

// PlanModifyString implements [planmodifier.String].
func (k keepDefault) PlanModifyString(_ context.Context, req planmodifier.StringRequest, resp *planmodifier.StringResponse) {
	if !req.ConfigValue.IsNull() {
		return
	}
	resp.PlanValue = types.StringNull()
	if req.StateValue.Equal(types.StringValue(k.duration)) {
		resp.PlanValue = req.StateValue
	}
}
