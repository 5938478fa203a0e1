package vmplan

import (
	"cmp"
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// warnOfChainsOnOldMachine warns of disks with volume chains, which PVE cannot open for a machine version before 10.0.
func warnOfChainsOnOldMachine(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	machine := settings.TextOf(c.Predicted("machine.type"))
	if !machineBefore10.MatchString(machine) || !c.Differs("machine", "disks") {
		return
	}
	for _, slot := range c.After().Wanted.Keys(guestconfig.DiskSlots) {
		disk := c.After().Wanted.Get(slot)
		if disk.IsCDROM() {
			continue
		}
		name, format := disk.Storage(), likelyFormat(c, slot)
		storage, _, err := c.Client.View.StorageConfig(ctx, name)
		if f.CouldNotCheck("whether the disks have volume chains", err) {
			return
		}
		hasLVMDefaultFormat := format == "" && storage.Type == "lvm"
		isChained := bool(storage.VolumeChains) && (format == "qcow2" || hasLVMDefaultFormat)
		if isChained {
			f.WillNotStart(c, forecast.Settings.Finds(settings.At("machine"), "Volume chains need machine version 10.0 or later",
				fmt.Sprintf(`Proxmox VE would not start VM %q as %s, because %s is a qcow2 disk on storage %s. Raise the version in machine.type, or set format = "raw" for the disk.`,
					c.Plan.Name(), machine, slot, name)))
		}
	}
}

// likelyFormat returns the format of a disk after the apply, or "" for its storage's default. A copy keeps the format
// of its original where it can.
func likelyFormat(c *guestplan.Change, slot string) string {
	return cmp.Or(c.After().Wanted.Get(slot).Format(), c.Before().Wanted.Get(slot).Format())
}
