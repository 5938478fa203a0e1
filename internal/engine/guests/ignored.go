package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/settings"
)

// WrittenPaths returns the paths that the user has configured, except where ignore_changes has made the plan keep the
// state's value. Only the configuration that an apply gets reveals those paths, because the CLI does not apply
// ignore_changes to it.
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
