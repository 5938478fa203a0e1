package guestplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// PlanRestore plans restore_from. A new guest is created from the backup. For an existing guest, a line that the last
// applied configuration lacked asks for a restore in place, and a change from backup to backup is a new source.
func (d *Draft) PlanRestore(ctx context.Context) {
	const name = guestschema.RestoreFromName
	config, here := d.Config.Values[name], settings.At(name)
	switch {
	case d.Creates():
		d.Plan.Values[name] = config
		if settings.IsNull(config) {
			d.Plan.Values[guestschema.EarlierUIDsName] = types.SetNull(types.StringType)
		}
	case settings.IsNull(config):
		if d.Applied[name] && guests.IsRestored(d.State) {
			d.Plan.Values[name] = guests.RemovedBackup(d.State)
		}
	case config.Equal(d.State.Values[name]):
	case d.Imported && !guests.IsRestored(d.State):
		d.planImportedRestore()
	case !guests.IsRestored(d.State) || d.State.Values[name].Equal(guests.RemovedBackup(d.State)):
		d.planRequestedRestore(ctx)
	case settings.IsKnown(config) && d.followsNewSource():
		d.planFollowedBackup(ctx)
	default:
		d.PlanSource(ctx, here)
		if !d.Applied[name] && settings.IsKnown(config) { // Without this record, removing the line would plan nothing.
			d.Plan.SetUnknown(settings.AppliedName)
		}
	}
}

// planImportedRestore only records the backup in the first configuration of an imported guest, where it tells what the
// guest was once created from.
func (d *Draft) planImportedRestore() {
	config := d.Config.Values[guestschema.RestoreFromName]
	d.Plan.Values[guestschema.RestoreFromName] = config
	if settings.IsKnown(config) && d.State.Provisioned() {
		d.Diags.AddAttributeWarning(settings.At(guestschema.RestoreFromName), "An imported guest is not restored",
			fmt.Sprintf("%s %d is not restored: it was imported. ", d.Kind.Title(), d.State.VMID())+
				"The source of an imported guest is unknown, so this apply only records the backup in the state. "+
				"To restore it afterwards, remove restore_from, apply, and set it again.")
	}
}

// planRequestedRestore plans the restore that a newly added restore_from asks for.
func (d *Draft) planRequestedRestore(ctx context.Context) {
	const name = guestschema.RestoreFromName
	config, here := d.Config.Values[name], settings.At(name)
	if config.IsUnknown() {
		d.Diags.AddAttributeWarning(here, "A backup that is unknown until apply is not restored",
			fmt.Sprintf("This apply does not restore %s, and the next plan does. To restore it now, first apply what restore_from depends on with -target. "+
				`The apply fails if this plan also updates the guest, which the CLI calls an "inconsistent final plan".`, d.Kind.Describe(d.State)))
		d.keepSource(ctx, here)
		return
	}
	d.Plan.Values[name] = config
	switch {
	case len(d.Replaces) > 0: // The new guest is created from the backup.
	case d.hasNoData() || d.isInDestroy():
		d.ReplaceAsAsked(here)
	case d.isOwnBackup(ctx):
		d.Decided.Rebuild.Source = guests.FromBackup
	default:
		d.Replaces.Append(here)
	}
}

// planFollowedBackup plans the change from one backup to another, for a guest that follows a new source.
func (d *Draft) planFollowedBackup(ctx context.Context) {
	const name = guestschema.RestoreFromName
	d.Plan.Values[name] = d.Config.Values[name]
	switch isReinstallable := !settings.IsNull(d.Config.Values["reinstall"]); {
	case len(d.Replaces) > 0:
	case !isReinstallable && d.mayBeReplaced(), d.hasNoData(), d.isInDestroy():
		d.ReplaceAsAsked(settings.At(name))
	case !d.isOwnBackup(ctx):
		d.Replaces.Append(settings.At(name))
	case isReinstallable:
		d.Decided.Rebuild.Source = guests.FromBackup
	default:
		d.ReplaceAsAsked(settings.At(name))
	}
}

// isOwnBackup reports whether the configured backup is one of this guest. Otherwise it fails the plan, unless the guest
// may be replaced.
func (d *Draft) isOwnBackup(ctx context.Context) bool {
	here, volid := settings.At(guestschema.RestoreFromName), d.Config.Text(guestschema.RestoreFromName)
	if d.Client == nil {
		d.Diags.AddAttributeError(here, "Cannot check the backup: the provider's configuration is unknown", "First apply what the provider block depends on with -target.")
		return false
	}
	backup, err := guests.ReadBackup(ctx, d.Client, d.State.Node(), volid)
	if err == nil && d.Kind.Managed(ctx, d.State, d.Private, d.Diags).IsBackedUpIn(backup) {
		return true
	}
	switch {
	case d.mayBeReplaced(): // The plan of the new guest reads the backup on that guest's node.
	case err != nil:
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("read the backup %s on node %s", volid, d.State.Node()),
			fmt.Errorf("the guest is kept. If the backup was pruned, set restore_from to another one: %w", err))
	default:
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot restore %s from the backup of another guest", d.Kind.Describe(d.State)),
			fmt.Sprintf("%s is a backup of %q, and does not have this guest's marker. A VMID does not identify a guest, because it can be given out again. "+
				`Choose one of this guest's backups, or restore this one in a new resource. To destroy this guest with all its disks and create it from that backup, set replace = "auto".`,
				volid, backup.Name())+pastRefusal)
	}
	return false
}

// recordBackup records where the plan has found the backup of a new guest, so that the destroy of the old guest can
// check the backup again: see [guests.PlannedBackup].
func (d *Draft) recordBackup(ctx context.Context, to tfbase.PrivateWriter) {
	if d.Creates() && guests.IsRestored(d.Config) {
		guests.PlannedBackup.Set(ctx, to, d.backup, d.Diags)
	}
}
