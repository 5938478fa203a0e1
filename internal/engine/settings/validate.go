package settings

import (
	"context"
	"math"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// WholeMiB accepts sizes in GiB that are a whole number of MiB.
type WholeMiB struct{}

// Description describes the check.
func (WholeMiB) Description(context.Context) string { return "must be a whole number of MiB" }

// MarkdownDescription describes the check.
func (v WholeMiB) MarkdownDescription(ctx context.Context) string { return v.Description(ctx) }

// ValidateFloat64 rejects a size in GiB that is not a whole number of MiB.
func (WholeMiB) ValidateFloat64(_ context.Context, req validator.Float64Request, resp *validator.Float64Response) {
	if req.ConfigValue.IsNull() || req.ConfigValue.IsUnknown() {
		return
	}
	if mib := req.ConfigValue.ValueFloat64() * 1024; mib != math.Trunc(mib) {
		resp.Diagnostics.AddAttributeError(req.Path, "Invalid size",
			"A size in GiB must be a whole number of MiB, such as 3.5 GiB: Proxmox VE rounds any other size, and the plan would never be empty.")
	}
}

// Check runs the setting's validators on text, as if it were configured at the path.
func (s *Setting) Check(ctx context.Context, at path.Path, text string, diags *diag.Diagnostics) {
	form, ok := s.Form.(Text)
	if !ok {
		return
	}
	for _, check := range form.Validators {
		var response validator.StringResponse
		check.ValidateString(ctx, validator.StringRequest{Path: at, PathExpression: at.Expression(), ConfigValue: types.StringValue(text)}, &response)
		diags.Append(response.Diagnostics...)
	}
}
