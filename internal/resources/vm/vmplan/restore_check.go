package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkRestore rejects a restore of an existing VM that could not be finished, before anything is changed.
func (v *vmFacts) checkRestore(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if v.restore.backup == nil {
		return
	}
	backup, route := v.restore.backup, v.restore.route
	storages := guestcheck.StoragesOfRestore(backup, route.Storage)
	for _, target := range route.Targets {
		storages = append(storages, target.Storage)
	}
	if !guestcheck.BackupSource(ctx, c, f, c.Plan.Text(guestschema.RestoreFromName), backup, storages) {
		return
	}
	checkRestoredBackup(c, f, backup, backup)
	vm, disks := v.reinstalled, v.restore.Disks()
	reject := func(cause, remedy string) {
		f.AddAttributeError(restoreFrom, fmt.Sprintf("Cannot restore VM %d: %s", vm.VMID, cause), remedy)
	}
	spares := slices.DeleteFunc(vmreinstall.SpareSlots(vm), c.ReplacesDisk)
	switch {
	case len(disks) == 0:
		reject("the backup has no disk for it", "Choose another backup, or free the slots of this one's disks."+explain.TaintRemedy("VM"))
	case vm.Get("protection") == "1" && !c.MayTurnProtectionOff():
		reject("it is protected", guestplan.UnprotectRemedy)
	case len(spares)+len(vmreinstall.StagedVolumes(vm)) < len(disks):
		reject("it has too few free slots", "Each restored disk needs a free SATA or IDE slot until the VM is shut down. Free a slot first, in a separate apply."+explain.TaintRemedy("VM"))
	}
	v.warnOfStagingOnIDE(c, f, spares)
	v.checkRestoredDrives(ctx, c, f, reject)
	v.checkRestoreRecord(c, reject)
	v.rejectSnapshots(ctx, c, f, func(cause, remedy string) { reject(cause, remedy+explain.TaintRemedy("VM")) })
	guestcheck.AllowedVMIDIsLeft(ctx, c, f, "the temporary VM of the restore")
	if !v.reinstalls.Unfinished {
		guestcheck.RoomForRestore(ctx, c, f, v.restore.route.Room(c.Node, c.Plan.Text(guestschema.RestoreFromName)))
	}
}

// checkRestoredDrives checks the configuration against the drives that the VM gets.
func (v *vmFacts) checkRestoredDrives(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, reject func(cause, remedy string)) {
	for _, slot := range slices.Sorted(maps.Keys(v.restore.Drives)) {
		drive, given := v.restore.Drives[slot], settings.Fields(c.Kind.DeviceIn(c.Config, slot))
		if current := v.reinstalled.Get(slot); codec.VolumeIn(v.reinstalled.Wanted(slot)) != codec.VolumeIn(current) && !vmreinstall.IsStaged(v.reinstalled.Wanted(slot)) {
			reject(slot+" has a pending volume change", "Restart the VM, or revert the change in Proxmox VE.")
		}
		if !guestconfig.DiskSlots.Has(slot) {
			checkRestoredType(c, slot, drive, reject)
			continue
		}
		at := settings.At("disks").AtMapKey(slot)
		checkFormat(ctx, c, f, at, given, v.restore.route.Targets[slot].Storage, false)
		if drive.Size != nil {
			checkGrowth(c, f, at, slot, given["size_gib"], *drive.Size, "of the backup is")
		}
	}
}

// checkRestoredType rejects a configured type of EFI disk or TPM that the backup's data does not have.
func checkRestoredType(c *guestplan.Change, slot string, drive codec.Disk, reject func(cause, remedy string)) {
	given := settings.Fields(c.Kind.DeviceIn(c.Config, slot))
	for attribute, row := range c.Kind.Table.RowsOf(slot, drive.Text()) {
		if backedUp := row.Predicted(predict.Value{Text: drive.Text()}); row.Fixed && settings.IsKnown(given[row.Name]) && !given[row.Name].Equal(backedUp) {
			reject(fmt.Sprintf("the backup has another %s.%s", attribute, row.Name), fmt.Sprintf("It has %s. Remove that attribute, or choose another backup.", backedUp))
		}
	}
}

// checkRestoreRecord rejects a restore if the VM's notes have no room for what its undoing needs.
func (v *vmFacts) checkRestoreRecord(c *guestplan.Change, reject func(cause, remedy string)) {
	swap := records.Swap{Source: c.Decided.Rebuild.Digest, From: vmmodel.SourceDigest(c.State), Copies: true, Marks: true, Phase: records.SwapSwapped}
	for slot := range v.restore.Drives {
		old := v.reinstalled.Volumes()[slot]
		swap.Old = append(swap.Old, old)
		swap.AddOriginal(slot, old)
		swap.SetNew(slot, old)
		swap.SetWas(slot, v.reinstalled.Get(slot))
	}
	for key := range v.restore.Settings {
		swap.SetWas(key, v.reinstalled.Wanted(key))
	}
	marker := records.Marker{UID: records.NewUID(), VMID: v.reinstalled.VMID, Creating: true, Progress: swap.Encode(), Stopped: true}
	for _, notes := range []string{records.SplitDescription(v.reinstalled.Description()), c.Config.Text("description")} {
		if _, err := records.JoinDescription(notes, marker); err != nil {
			reject("its notes have no room for the way back", "Until the restore has succeeded, they hold the settings that it replaces, but "+err.Error()+
				". First shorten the description, or a long setting such as the SSH keys, in a separate apply."+explain.TaintRemedy("VM"))
			return
		}
	}
}

// usesOfRestore returns the capabilities that the restore of an existing VM needs.
func (v *vmFacts) usesOfRestore(c *guestplan.Change) []tfbase.Use {
	if v.restore.backup == nil {
		return nil
	}
	volid := c.Plan.Text(guestschema.RestoreFromName)
	storage, _, _ := codec.SplitVolID(volid)
	scope := privileges.Scope{"backup": {storage}, "source": {proxmox.BackupVMID(volid)}}
	isCopied := false
	for slot, target := range v.restore.route.Targets {
		scope[vmmodel.Kind.Content] = append(scope[vmmodel.Kind.Content], target.Storage)
		isCopied = isCopied || !target.Takes(v.restore.Drives[slot])
	}
	uses := []tfbase.Use{{Capability: "vm.restore", Action: "restore the backup to a temporary VM", Scope: scope}}
	if isCopied {
		uses = append(uses, tfbase.Use{Capability: "vm.copy-disk", Action: "copy the disks of the temporary VM, which is created in the VM's pool", LikeGuest: "source"})
	}
	for _, key := range slices.Sorted(maps.Keys(v.restore.Settings)) {
		for _, row := range c.Kind.Table.RowsOf(key, v.restore.Settings[key]) {
			for _, use := range row.Uses {
				if use.If == nil && use.Name == nil {
					uses = append(uses, tfbase.Use{Capability: use.Capability, Action: use.Action + " as in the backup"})
				}
			}
		}
	}
	return uses
}
