package vm

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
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
		d.WarnUndecided(settings.At("seed"))
	case settings.IsTrue(config["replace_on_change"]):
		for _, name := range dataInputs {
			switch at := settings.At("seed").AtName(name); {
			case !isFullyKnown(ctx, config[name]):
				d.WarnUndecided(at)
			case !config[name].Equal(state[name]):
				d.Replaces.Append(at)
			}
		}
	}
}

// withPriorData returns the configured seed with the state's data in place of what is unknown. If
// that turns out to differ, the VM is replaced, so no plan has to change its drive for it.
func (d *vmDraft) withPriorData(ctx context.Context) seedModel {
	fields := maps.Clone(d.Config.Seed())
	for _, name := range dataInputs {
		if prior := d.State.Seed()[name]; prior != nil && !isFullyKnown(ctx, fields[name]) {
			fields[name] = prior
		}
	}
	object, problems := types.ObjectValue(seedType(d.Plan), fields)
	d.Diags.Append(problems...)
	given, _ := seedOf(ctx, object, d.Diags)
	return given
}

// keepsOwnDrive reports whether an existing VM stays with Proxmox VE's cloud-init drive, from which
// it has already got its data.
func (d *vmDraft) keepsOwnDrive(given, prior seedModel) bool {
	isFirstOrSame := settings.IsNull(d.State.Values["seed"]) || !hasSeedImage(d.State) && given.SameInputs(prior.Model)
	asksForDrive := !given.Slot.IsNull() || !given.InstanceID.IsNull()
	return given.ReplaceOnChange.ValueBool() && isFirstOrSame && !asksForDrive && d.State.Provisioned() && driveInState(d.State).slot != ""
}

// mayKeepOwnDrive reports whether [vmDraft.keepsOwnDrive] depends on values that are unknown.
func (d *vmDraft) mayKeepOwnDrive(given seedModel) bool {
	isUndecided := given.ReplaceOnChange.IsUnknown() || given.ReplaceOnChange.ValueBool() && !d.Config.IsFullyKnown()
	return isUndecided && !hasSeedImage(d.State) && driveInState(d.State).slot != ""
}

// recorded returns the plan of a seed for which no image is built.
func (m seedModel) recorded() seedModel {
	m.HideSecrets()
	m.ClearImage()
	m.InstanceID, m.Slot = types.StringNull(), types.StringNull()
	return m
}

// hasSeedImage reports whether a plan or state has a seed with a drive. A seed without one is only
// recorded, because the VM keeps Proxmox VE's own.
func hasSeedImage(d settings.Document) bool {
	seed := d.Seed()
	isOnlyRecorded := settings.IsTrue(seed["replace_on_change"]) && settings.IsNull(seed["slot"]) && settings.IsNull(seed["volume_id"])
	return !settings.IsNull(d.Values["seed"]) && !isOnlyRecorded
}
