package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
)

// Source is the configuration, the plan or the state of a request.
type Source interface {
	Get(ctx context.Context, target any) diag.Diagnostics
}

// Get decodes a source into a model.
func Get[M any](ctx context.Context, from Source, diags *diag.Diagnostics) M {
	var model M
	diags.Append(from.Get(ctx, &model)...)
	return model
}

// Begin returns the model for an operation and the API client. The client is nil if diags contains
// any error, including an earlier one.
func Begin[M any](ctx context.Context, data *ProviderData, from Source, diags *diag.Diagnostics) (M, *proxmox.Client) {
	model := Get[M](ctx, from, diags)
	client := data.client(diags)
	if diags.HasError() {
		return model, nil
	}
	return model, client
}

// TextOrNull converts a string to a value, which is null if the string is empty.
func TextOrNull(text string) types.String {
	if text == "" {
		return types.StringNull()
	}
	return types.StringValue(text)
}
