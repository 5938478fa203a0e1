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

// restore_from can change without an edit, because a data source may return it. So only a value of restore_trigger that
// the guest has never had restores it in place. restore_unrequested.go plans a backup that comes without such a value.

const (
	backupName  = guestschema.RestoreFromName
	triggerName = guestschema.RestoreTriggerName
)

// PlanRestore plans restore_from and restore_trigger, and decides whether an existing guest is restored in place.
func (d *Draft) PlanRestore(ctx context.Context) {
	for _, name := range []string{backupName, triggerName} {
		d.Plan.Values[name] = d.Config.Values[name]
	}
	switch trigger := d.Config.Text(triggerName); {
	case d.Creates():
		d.planFirstBackup()
	case d.Imported:
		d.planImportedRestore()
	case d.isReplaced(): // The new guest has a plan of its own.
	case d.HasUnknown(triggerName):
		d.postponeRestore(ctx, triggerName)
	case trigger == "" || trigger == d.State.Text(triggerName):
		d.planUnrequestedBackup(ctx)
	case guests.RestoreHistoryOf(d.State).HasTrigger(trigger):
		d.planReturnedTrigger(ctx)
	default:
		d.planRequestedRestore(ctx)
	}
}

// recordRestore plans the attributes that remember the planned backup and trigger.
func (d *Draft) recordRestore() {
	d.Plan.Values[guestschema.RestoredFromName] = d.Plan.Values[backupName]
	d.Plan.Values[guestschema.RestoreHistoryName] = guests.RestoreHistoryWith(guests.RestoreHistoryOf(d.State), d.Plan)
}

// RememberRestore adds the request of an unfinished restore to the history, for a guest that keeps that
// restore's data or is restored anew. Its trigger then overwrites nothing if it returns after a revert.
func (d *Draft) RememberRestore(request string) {
	if request != "" && !settings.IsUnknown(d.Plan.Values[guestschema.RestoreHistoryName]) {
		d.Plan.Values[guestschema.RestoreHistoryName] = guests.RestoreHistoryValue(guests.RestoreHistoryOf(d.Plan).With(request))
	}
}

// planFirstBackup plans a new guest. If it has a backup, the apply finds out whether it succeeds the guest in that backup.
func (d *Draft) planFirstBackup() {
	d.recordRestore()
	if guests.IsRestored(d.Config) {
		d.Plan.Values[guestschema.RestoreHistoryName] = types.ListUnknown(types.StringType)
	} else {
		d.Plan.Values[guestschema.EarlierUIDsName] = types.SetNull(types.StringType)
	}
}

// planImportedRestore only records both values in the first configuration of an imported guest, where they describe its
// past.
func (d *Draft) planImportedRestore() {
	d.recordRestore()
	if settings.IsKnown(d.Config.Values[backupName]) && d.State.Provisioned() {
		d.Diags.AddAttributeWarning(settings.At(backupName), "An imported guest is not restored",
			fmt.Sprintf("%s %d is not restored: it was imported, so this apply only records restore_from and restore_trigger in the state. ", d.Kind.Title(), d.State.VMID())+
				"To restore it afterwards, give restore_trigger a new value.")
	}
}

// postponeRestore keeps the state's backup and trigger, because an unknown attribute decides whether the guest is restored.
func (d *Draft) postponeRestore(ctx context.Context, unknown string) {
	d.Diags.AddAttributeWarning(settings.At(unknown), "A value that is unknown until apply restores no guest",
		fmt.Sprintf("%s is unknown, so this apply does not restore %s, and the next plan decides. To decide now, first apply what it depends on with -target. "+
			`If the value differs and this plan also updates the guest, the apply fails, which the CLI calls an "inconsistent final plan".`, unknown, d.Kind.Describe(d.State)))
	d.keepBackupAndTrigger(ctx)
}

// keepBackupAndTrigger plans the state's values for those of the two attributes that are configured.
func (d *Draft) keepBackupAndTrigger(ctx context.Context) {
	for _, name := range []string{backupName, triggerName} {
		if config := d.Config.Values[name]; !settings.IsNull(config) && !config.Equal(d.State.Values[name]) {
			d.keepSource(ctx, settings.At(name))
		}
	}
}

// planReturnedTrigger only records a trigger that the guest has had before, and the backup that it had beside it. Any other
// backup may be meant for a recovery.
func (d *Draft) planReturnedTrigger(ctx context.Context) {
	if d.Rebuilt != guests.RestoreRequest(d.Config) { // Otherwise the plan tells of that very restore.
		d.Diags.AddAttributeWarning(settings.At(triggerName), "An earlier restore_trigger restores no guest",
			fmt.Sprintf("%s has had this value before, so it is only recorded. To restore the guest, give restore_trigger a value that it has never had.", d.Kind.Describe(d.State)))
	}
	isReverted := settings.IsKnown(d.Config.Values[backupName]) && guests.RestoreHistoryOf(d.State).Has(d.Config.Text(triggerName), d.Config.Text(backupName))
	switch {
	case !isReverted:
		d.planUnrequestedBackup(ctx)
	case !guests.IsRestored(d.State): // The apply that restored it has saved no state.
		d.Plan.Values[guestschema.RestoredFromName] = d.Plan.Values[backupName]
	}
}

// planRequestedRestore plans the restore that a new trigger asks for.
func (d *Draft) planRequestedRestore(ctx context.Context) {
	here := settings.At(triggerName)
	switch {
	case d.isInDestroy():
		d.keepBackupAndTrigger(ctx)
	case !guests.IsRestored(d.Config):
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot restore %s without a backup", d.Kind.Describe(d.State)),
			"restore_trigger has a new value, which asks for a restore. Set restore_from to the backup, and take it out of lifecycle { ignore_changes }. "+
				"To keep the guest as it is, remove restore_trigger, or give it its former value."+pastRefusal)
	case d.HasUnknown(backupName):
		d.postponeRestore(ctx, backupName)
	case d.hasNoData():
		d.ReplaceAsAsked(here)
	case d.isOwnBackup(ctx):
		d.Decided.Rebuild.Source = guests.FromBackup
		d.recordRestore()
	default:
		d.Replaces.Append(here)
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
			err, d.missingBackupRemedy())
	default:
		d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot restore %s from the backup of another guest", d.Kind.Describe(d.State)),
			fmt.Sprintf("%s is a backup of %q, and does not have this guest's marker. A VMID does not identify a guest, because it can be given out again. "+
				`Choose one of this guest's backups, or restore this one in a new resource. To destroy this guest with all its disks and create it from that backup, set replace = "auto".`,
				volid, backup.Name())+pastRefusal)
	}
	return false
}

// missingBackupRemedy is the way out if the backup for a restore in place cannot be read.
func (d *Draft) missingBackupRemedy() string {
	const remedy = `Set restore_from to the volume id of a backup that exists, such as "local:backup/vzdump-…".`
	if d.IsLost() {
		return remedy + " That deletes the temporary container of the unfinished restore, which may have the only copy of the lost backup's data."
	}
	return "The guest is kept. " + remedy
}

// recordBackup records where the plan has found the backup of a new guest, so that the destroy of the old guest can
// check the backup again: see [guests.PlannedBackup].
func (d *Draft) recordBackup(ctx context.Context, to tfbase.PrivateWriter) {
	if d.Creates() && guests.IsRestored(d.Config) {
		guests.PlannedBackup.Set(ctx, to, d.backup, d.Diags)
	}
}
