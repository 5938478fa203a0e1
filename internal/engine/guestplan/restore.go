package guestplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// PlanRestore plans restore_from, which only matters at creation. The argument known specifies whether the state
// records what the guest was created from. It is false for an imported guest.
func (d *Draft) PlanRestore(known bool) {
	config, here := d.Config.Values[guestschema.RestoreFromName], settings.At(guestschema.RestoreFromName)
	switch {
	case d.Creates():
		d.Plan.Values[guestschema.RestoreFromName] = config
		if settings.IsNull(config) {
			d.Plan.Values[guestschema.EarlierUIDsName] = types.SetNull(types.StringType)
		}
	case settings.IsNull(config), d.KeepUndecided(guestschema.RestoreFromName, known || guests.IsRestored(d.State)):
	default:
		d.Plan.Values[guestschema.RestoreFromName] = config
		if config.Equal(d.State.Values[guestschema.RestoreFromName]) {
			return
		}
		if known && !guests.IsRestored(d.State) {
			d.Restores = true
			return
		}
		if guests.IsRestored(d.State) {
			d.Replaces.Append(here)
			return
		}
		if d.State.Provisioned() {
			d.Diags.AddAttributeWarning(here, "An imported guest is not restored",
				fmt.Sprintf("%s %d is not restored: it was imported. ", d.Kind.Title(), d.State.VMID())+
					"The source of an imported guest is unknown, so this apply only records the backup in the state. "+
					"To recreate the guest from the backup, run terraform apply with -replace and its address.")
		}
	}
}

// recordBackup records where the plan has found the backup of a new guest, so that the destroy of the old guest can
// check the backup again: see [guests.PlannedBackup].
func (d *Draft) recordBackup(ctx context.Context, to tfbase.PrivateWriter) {
	if d.Creates() && guests.IsRestored(d.Config) {
		guests.PlannedBackup.Set(ctx, to, d.backup, d.Diags)
	}
}
