package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
)

// EphemeralBase is embedded by every ephemeral resource.
type EphemeralBase struct {
	base
	// Name is the type name without the provider prefix.
	Name string
}

// Metadata sets the ephemeral resource's type name.
func (b *EphemeralBase) Metadata(_ context.Context, req ephemeral.MetadataRequest, resp *ephemeral.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + b.Name
}

// Configure stores the provider data.
func (b *EphemeralBase) Configure(_ context.Context, req ephemeral.ConfigureRequest, resp *ephemeral.ConfigureResponse) {
	b.Data = providerData(req.ProviderData, &resp.Diagnostics)
}
