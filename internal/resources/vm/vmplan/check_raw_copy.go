package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// warnOfRawCopies warns of a volume that arrives on a file storage as a raw file, because PVE cannot convert it on the way.
func warnOfRawCopies(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	vm, files := c.Inherited, c.Decided.FileStorages
	if !c.Creates() {
		vm = devicesAsConfig(c)
	}
	if vm == nil || len(files) == 0 || (c.Creates() && !vmmodel.IsClone(c.Plan)) || vmmodel.ChoosesOtherFormat(c.Config, vm, files) {
		return
	}
	volumes := vm.Volumes()
	for _, slot := range slices.Sorted(maps.Keys(volumes)) {
		disk, target := codec.Disk{Volume: volumes[slot]}, c.After().Wanted.Get(slot).Storage()
		becomesFile := vmmodel.IsRawWithoutFile(disk, files) && slices.Contains(files, target)
		if !becomesFile || c.ReplacesDisk(slot) || !settings.IsNull(settings.Field(c.Kind.DeviceIn(c.Config, slot), "format")) {
			continue
		}
		var remedy string
		switch {
		case slot == vmsettings.TPMGroup.Device && c.Decided.NeedsRawTPM:
			remedy = "Before Proxmox VE 9.1, a TPM state has no other format. Set tpm.storage to a storage such as LVM-thin or ZFS."
		case isCopiedByMigration(ctx, c, disk.Storage(), target):
			remedy = `A migration does not convert volumes. Set the volume's format = "qcow2" to convert it afterwards, or "raw" to do without snapshots.`
		default:
			continue
		}
		f.AddWarning("A VM with a raw file can take no snapshots", fmt.Sprintf("%s of the VM %q becomes a raw file on the storage %s. %s", slot, c.Plan.Name(), target, remedy))
	}
}

// isCopiedByMigration reports whether a migration, and neither a clone nor a move, takes a volume to the storage target.
func isCopiedByMigration(ctx context.Context, c *guestplan.Change, source, target string) bool {
	if !c.Creates() {
		return c.MigratesTo(source, target)
	}
	way, err := vmmodel.FindCloneRoute(ctx, c.Client, c.Source, c.Node, targetStorage(c))
	return err == nil && way.Storage == "" && target == targetStorage(c) // checkCrossNodeClone reports the error.
}
