// Package server stacks the wrappers around the Plugin Framework's protocol server.
package server

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/provider"

	"terraform-provider-proxmox/internal/server/contract"
	"terraform-provider-proxmox/internal/server/moves"
	"terraform-provider-proxmox/internal/server/packed"
	"terraform-provider-proxmox/internal/server/printable"
)

// Serve returns the protocol server of a provider.
func Serve(ctx context.Context, p provider.Provider) packed.Server {
	return printable.Wrap(contract.Wrap(moves.Serve(ctx, packed.Serve(ctx, p))))
}
