package vmplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// warnOfChainsOnOldMachine warns of disks with volume chains, which PVE cannot open for a machine version before 10.0.
func (d *vmDraft) warnOfChainsOnOldMachine(ctx context.Context, c *guestplan.Checker) {
	vm := cmp.Or(d.template, d.devicesAsConfig())
	machine := settings.TextOf(settings.Fields(d.Config.Values["machine"])["type"])
	if !d.Applied.Has(settings.At("machine").AtName("type")) {
		machine = cmp.Or(machine, vm.Get("machine"))
	}
	if !machineBefore10.MatchString(machine) || !d.Differs("machine", "disks") {
		return
	}
	slots := slices.AppendSeq(slices.Collect(maps.Keys(vm.Disks())), maps.Keys(d.Config.Disks()))
	for _, slot := range slices.Compact(slices.Sorted(slices.Values(slots))) {
		name, format := d.plannedLocation(slot, vm.Disks()[slot])
		storage, _, err := c.Client.View.StorageConfig(ctx, name)
		if err != nil {
			return // The check is left to PVE.
		}
		isChained := bool(storage.VolumeChains) && (format == "qcow2" || format == "" && storage.Type == "lvm")
		if isChained && !slices.Contains(guestplan.Removed("disks", d.Applied, d.Config), slot) {
			d.Diags.AddAttributeWarning(settings.At("machine"), "Volume chains need machine version 10.0 or later",
				fmt.Sprintf(`Proxmox VE would not start VM %q as %s, because %s is a qcow2 disk on storage %s. Raise the version in machine.type, or set format = "raw" for the disk.`,
					d.Plan.Name(), machine, slot, name))
		}
	}
}

// plannedLocation returns the storage and format of a disk after the apply. had is the disk that the VM has or
// inherits there, if any. The format is "" for the storage's default.
func (d *vmDraft) plannedLocation(slot string, had codec.Disk) (storage, format string) {
	given := settings.Fields(d.Config.Disks()[slot])
	if isExternal(given) {
		had = codec.Disk{Volume: vmmodel.HeldVolumes(d.Config)[slot]}
		return had.Storage(), had.VolumeFormat()
	}
	if storage = had.Storage(); d.Creates() || had.Volume == "" {
		storage = d.storageOfNew(slot)
	}
	if had.Volume != "" {
		format = had.VolumeFormat()
	}
	return cmp.Or(settings.TextOf(given["storage"]), storage), cmp.Or(settings.TextOf(given["format"]), format)
}
