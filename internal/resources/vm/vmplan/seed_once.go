package vmplan

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// dataInputs are the attributes of a seed whose change replace_on_change turns into a replacement.
var dataInputs = []string{
	"user_data", "user_data_base64", "user_data_wo_version", "vendor_data", "vendor_data_wo_version",
	"meta_data", "meta_data_wo_version", "network_config", "network_config_wo_version",
}

// planSeedReplacement replaces a VM whose data changes, and keeps it while that is unknown. The state
// must have had replace_on_change too, since that of an imported seed lacks the data.
func (d *vmDraft) planSeedReplacement(ctx context.Context) {
	config, state := d.Config.Seed(), d.State.Seed()
	switch {
	case d.Creates() || !settings.IsTrue(state["replace_on_change"]):
	case d.Config.Values["seed"].IsUnknown() || settings.IsUnknown(config["replace_on_change"]):
		d.WarnUndecidedUpdate(settings.At("seed"))
	case settings.IsTrue(config["replace_on_change"]):
		for _, name := range dataInputs {
			switch at := settings.At("seed").AtName(name); {
			case !isFullyKnown(ctx, config[name]):
				d.hasUndecidedData = true
				d.WarnUndecidedUpdate(at)
			case !config[name].Equal(state[name]):
				d.ReplaceAsAsked(at)
			}
		}
	}
}

// withPriorData returns the configured seed with the state's data in place of what is unknown. If
// that turns out to differ, the VM is replaced, so no plan has to change its drive or its next boot for it.
func withPriorData(ctx context.Context, c *guestplan.Change, diags *diag.Diagnostics) vmmodel.SeedModel {
	return withPrior(ctx, c, dataInputs, diags)
}

// withPrior returns the configured seed with the state's values for those of some attributes that are unknown.
func withPrior(ctx context.Context, c *guestplan.Change, names []string, diags *diag.Diagnostics) vmmodel.SeedModel {
	fields := maps.Clone(c.Config.Seed())
	for _, name := range names {
		if prior := c.State.Seed()[name]; prior != nil && !isFullyKnown(ctx, fields[name]) {
			fields[name] = prior
		}
	}
	object, problems := types.ObjectValue(vmmodel.SeedType(c.Plan), fields)
	diags.Append(problems...)
	given, _ := vmmodel.SeedOf(ctx, object, diags)
	return given
}

// keepsOwnDriveIfSame reports whether [keepsOwnDrive] holds if the seed's unknown values turn out as they were.
func keepsOwnDriveIfSame(ctx context.Context, c *guestplan.Change, diags *diag.Diagnostics) bool {
	prior, _ := vmmodel.SeedOf(ctx, c.State.Values["seed"], diags)
	return keepsOwnDrive(c, withPrior(ctx, c, slices.Collect(maps.Keys(c.Config.Seed())), diags), prior)
}

// keepsOwnDrive reports whether an existing VM stays with Proxmox VE's cloud-init drive, from which
// it has already got its data.
func keepsOwnDrive(c *guestplan.Change, given, prior vmmodel.SeedModel) bool {
	isFirstOrSame := settings.IsNull(c.State.Values["seed"]) || (!vmmodel.HasSeedImage(c.State) && given.SameInputs(prior.Model))
	asksForDrive := !given.Slot.IsNull() || !given.InstanceID.IsNull()
	needsNoImage := given.ReplaceOnChange.ValueBool() && isFirstOrSame && !asksForDrive
	return needsNoImage && c.State.Provisioned() && vmmodel.DriveInState(c.State).Slot != ""
}

// mayKeepOwnDrive reports whether [keepsOwnDrive] depends on values that are unknown.
func mayKeepOwnDrive(c *guestplan.Change, given vmmodel.SeedModel) bool {
	dependsOnUnknown := given.ReplaceOnChange.ValueBool() && !c.Config.IsFullyKnown()
	isUndecided := given.ReplaceOnChange.IsUnknown() || dependsOnUnknown
	return isUndecided && !vmmodel.HasSeedImage(c.State) && vmmodel.DriveInState(c.State).Slot != ""
}
