package guestplan

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// Without a new trigger, no backup is restored in place. A newer backup is what a data source returns after each night,
// so it is a new source. Any other is what somebody chooses for a recovery, which must not succeed without restoring.

// planUnrequestedBackup plans restore_from for an existing guest whose trigger asks for nothing.
func (d *Draft) planUnrequestedBackup(ctx context.Context) {
	config, state := d.Config.Values[backupName], d.State.Values[backupName]
	switch {
	case settings.IsNull(config), config.Equal(state):
	case settings.IsNull(state) && config.IsUnknown():
		d.postponeRestore(ctx, backupName)
	case settings.IsNull(state):
		d.skipBackup(ctx, "restore_from was added")
	case config.IsUnknown(), d.hasNoData():
		d.PlanSource(ctx, settings.At(backupName))
	default:
		d.planOtherBackup(ctx)
	}
}

// planOtherBackup plans the change from one known backup to another.
func (d *Draft) planOtherBackup(ctx context.Context) {
	here, volid, former := settings.At(backupName), d.Config.Text(backupName), d.State.Text(backupName)
	age, isComparable := d.ageBeside(ctx, volid, former)
	keepsData := !settings.IsNull(d.Config.Values["reinstall"]) && proxmox.BackupVMID(volid) == strconv.Itoa(d.State.VMID())
	switch {
	case isComparable && age > 0:
		d.skipBackup(ctx, "restore_from has changed to an older backup")
	case !isComparable && (keepsData || !d.followsNewSource()):
		d.skipBackup(ctx, "restore_from has changed, and not to a newer backup of the same guest")
	case !d.followsNewSource():
		d.PlanSource(ctx, here)
	case keepsData:
		d.warnOfSkippedBackup("restore_from has changed to a newer backup, which replaces no guest that has reinstall")
		d.keepSource(ctx, here)
	case d.mayBeReplaced() || d.isInDestroy() || d.isOwnBackup(ctx):
		d.ReplaceAsAsked(here)
	default:
		d.Replaces.Append(here)
	}
}

// widestZoneOffset is how far a node's local time can be from UTC.
const widestZoneOffset = 14 * time.Hour

// ageBeside returns how much older a backup is than another one, which may be pruned by now. It reports false unless the
// names show two backups of one VMID.
func (c *Change) ageBeside(ctx context.Context, volid, other string) (age time.Duration, isComparable bool) {
	taken, isDated := proxmox.BackupTimeOf(volid)
	otherTaken, isOtherDated := proxmox.BackupTimeOf(other)
	if !isDated || !isOtherDated || proxmox.BackupVMID(volid) != proxmox.BackupVMID(other) {
		return 0, false
	}
	age = otherTaken.Clock.Sub(taken.Clock)
	if taken.IsUTC == otherTaken.IsUTC || age.Abs() > widestZoneOffset || c.Client == nil {
		return age, true
	}
	// Only the node knows its time zone. The names decide if it does not list both backups.
	listed, exists, _ := c.Client.Storage.Volume(ctx, c.State.Node(), volid)
	otherListed, otherExists, _ := c.Client.Storage.Volume(ctx, c.State.Node(), other)
	if exists && otherExists {
		age = time.Duration(otherListed.CTime-listed.CTime) * time.Second
	}
	return age, true
}

// skipBackup keeps the state's backup in place of one that may be meant for a recovery. [Draft.checkSkippedBackup] reports
// that, once it is known whether another edit replaces the guest.
func (d *Draft) skipBackup(ctx context.Context, situation string) {
	d.skippedBackup = situation
	d.keepSource(ctx, settings.At(backupName))
}

// requestRemedy is the way to a restore in place.
const requestRemedy = "To restore the guest from that backup, give restore_trigger a value that it has never had, such as today's date. -replace needs that too."

// checkSkippedBackup fails the plan for a backup that is not restored, unless the configuration says that the guest stays.
func (d *Draft) checkSkippedBackup() {
	switch {
	case d.skippedBackup == "" || d.isReplaced() || d.isInDestroy():
	case d.HasUnknown(guestschema.ReplaceName) || d.Config.Text(guestschema.ReplaceName) == guestschema.ReplaceNever:
		d.warnOfSkippedBackup(d.skippedBackup)
	default:
		d.Diags.AddAttributeError(settings.At(backupName), fmt.Sprintf("Cannot restore %s without a new restore_trigger", d.Kind.Describe(d.State)),
			d.skippedBackup+", which alone restores nothing. "+requestRemedy+
				` To keep the guest as it is, revert restore_from, set replace = "never", or add restore_from to lifecycle { ignore_changes }.`+pastRefusal)
	}
}

func (d *Draft) warnOfSkippedBackup(situation string) {
	d.Diags.AddAttributeWarning(settings.At(backupName), "A backup is not restored without a new restore_trigger",
		fmt.Sprintf("%s, so %s keeps its data, unless the plan shows its replacement. %s To keep it without this warning, add restore_from to lifecycle { ignore_changes }.",
			situation, d.Kind.Describe(d.State), requestRemedy))
}
