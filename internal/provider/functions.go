package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/function"
	"github.com/hashicorp/terraform-plugin-framework/provider"

	"terraform-provider-proxmox/internal/functions"
)

var _ provider.ProviderWithFunctions = (*proxmoxProvider)(nil)

// Functions returns the provider's functions.
func (p *proxmoxProvider) Functions(context.Context) []func() function.Function {
	return functions.All()
}
