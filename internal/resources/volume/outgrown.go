package volume

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// recordOutgrown records the sizes that a refreshed volume has outgrown: see [tfbase.Outgrown].
func recordOutgrown(ctx context.Context, resp *resource.ReadResponse, prior types.Float64, state *model) {
	private, diags := resp.Private, &resp.Diagnostics
	at := path.Root("size_gib")
	sizes := tfbase.PrivateOutgrown.Get(ctx, private, diags).Refreshed(at, settings.BytesOf(prior), state.size())
	tfbase.Outgrown{at.String(): sizes}.Save(ctx, private, diags)
}

// keepOutgrown plans the actual size of a volume that has outgrown the configured one.
func keepOutgrown(ctx context.Context, private tfbase.PrivateReader, plan, state *model, diags *diag.Diagnostics) {
	if at := path.Root("size_gib"); tfbase.PrivateOutgrown.Get(ctx, private, diags).Has(at, plan.size(), state.size()) {
		tfbase.WarnOutgrown(diags, at, state.String(), plan.SizeGiB.ValueFloat64(), state.SizeGiB.ValueFloat64())
		plan.SizeGiB = state.SizeGiB
	}
}
