package server

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/provider"

	"terraform-provider-proxmox/internal/server/claims"
	"terraform-provider-proxmox/internal/server/clusters"
	"terraform-provider-proxmox/internal/server/decoys"
	"terraform-provider-proxmox/internal/server/inplace"
	"terraform-provider-proxmox/internal/server/messages"
	"terraform-provider-proxmox/internal/server/moves"
	"terraform-provider-proxmox/internal/server/nullargs"
	"terraform-provider-proxmox/internal/server/packed"
	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/server/repeats"
	"terraform-provider-proxmox/internal/server/replan"
	"terraform-provider-proxmox/internal/server/stored"
)

// Serve returns the protocol server of a provider. A request passes repeats, messages, decoys, stored,
// inplace, replan, clusters, claims, moves, nullargs, packed and contexts before it reaches the framework.
func Serve(ctx context.Context, p provider.Provider) rawvalue.Server {
	return repeats.Wrap(ctx, messages.Wrap(ctx, decoys.Wrap(ctx, serveResources(ctx, p))))
}

// ServeWithoutDecoys returns a server whose schemas have only real attributes.
func ServeWithoutDecoys(ctx context.Context, p provider.Provider) rawvalue.Server {
	return messages.Wrap(ctx, serveResources(ctx, p))
}

func serveResources(ctx context.Context, p provider.Provider) rawvalue.Server {
	return stored.Wrap(inplace.Wrap(replan.Wrap(clusters.Wrap(claims.Wrap(ctx, p, moves.Serve(ctx, nullargs.Wrap(packed.Serve(ctx, p))))))))
}
