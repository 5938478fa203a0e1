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

// Get reads a model.
func Get[M any](ctx context.Context, from Source, diags *diag.Diagnostics) M {
	var model M
	diags.Append(from.Get(ctx, &model)...)
	return model
}

// Begin returns the model that an operation works on, and the client. That is nil after
// any error, an earlier one too.
func Begin[M any](ctx context.Context, data *ProviderData, from Source, diags *diag.Diagnostics) (M, *proxmox.Client) {
	model := Get[M](ctx, from, diags)
	client := data.client(diags)
	if diags.HasError() {
		return model, nil
	}
	return model, client
}

// TextOrNull is a text as a value, null where it is empty.
func TextOrNull(text string) types.String {
	if text == "" {
		return types.StringNull()
	}
	return types.StringValue(text)
}
