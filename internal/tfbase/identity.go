package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// SetIdentity sets a resource's identity, which Terraform 1.12 and later store with the state. With
// other CLIs identity is nil and nothing is set.
func SetIdentity(ctx context.Context, identity *tfsdk.ResourceIdentity, values map[string]attr.Value, diags *diag.Diagnostics) {
	if identity == nil {
		return
	}
	for name, value := range values {
		diags.Append(identity.SetAttribute(ctx, path.Root(name), value)...)
	}
}

// IdentityText returns a string attribute of an import's identity, or "" if it is not set.
func IdentityText(ctx context.Context, identity *tfsdk.ResourceIdentity, name string, diags *diag.Diagnostics) string {
	if identity == nil {
		return ""
	}
	var text types.String
	diags.Append(identity.GetAttribute(ctx, path.Root(name), &text)...)
	return text.ValueString()
}
