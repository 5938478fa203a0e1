package image

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/lazyregexp"
)

var urlForm = lazyregexp.New(`^https?://[^/\s]+/\S+$`)

// fileURL validates a URL without quoting it, since it may contain a secret.
type fileURL struct{}

// Description describes the check.
func (fileURL) Description(context.Context) string { return "must be the http or https URL of a file" }

// MarkdownDescription describes the check.
func (v fileURL) MarkdownDescription(ctx context.Context) string { return v.Description(ctx) }

// ValidateString checks a URL.
func (v fileURL) ValidateString(ctx context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if !req.ConfigValue.IsNull() && !req.ConfigValue.IsUnknown() && !urlForm.MatchString(req.ConfigValue.ValueString()) {
		resp.Diagnostics.AddAttributeError(req.Path, "Invalid URL", req.Path.String()+" "+v.Description(ctx)+", without white space.")
	}
}
