package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/settings"
)

// WrittenPaths returns the configured attribute paths, except those for which ignore_changes has made the plan keep the
// state's value. Only the apply can recognize those, because only the apply gets the Terraform configuration without
// ignore_changes applied.
func (k *Kind) WrittenPaths(ctx context.Context, from tfsdk.Config, plan, state settings.Document, diags *diag.Diagnostics) settings.Applied {
	config := settings.Load(ctx, from, diags)
	paths := k.ConfiguredPaths(config)
	for _, line := range k.Table.Lines(paths, config).Settings {
		prior := state.At(line.At)
		if settings.IsKnown(prior) && settings.IsSame(prior, plan.At(line.At)) && !settings.Satisfies(line.Row.Form, prior, line.Prior) {
			delete(paths, line.At.String())
		}
	}
	return paths
}
