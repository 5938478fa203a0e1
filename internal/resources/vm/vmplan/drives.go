package vmplan

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// planDriveSlots plans the slots of the cloud-init drive and of the seed in "devices".
func (d *vmDraft) planDriveSlots() {
	cloudInit := settings.Fields(d.Config.Values[vmsettings.CloudInitGroup.Name])
	if settings.IsUnknown(cloudInit[vmsettings.DriveSlotName]) || d.HasUnknown("seed") || settings.IsUnknown(d.Config.Seed()["slot"]) {
		d.SetSlotsUnknown()
		return
	}
	if vmmodel.MovesCloudInitDrive(d.Config, d.State) || hasUnknownDriveLocation(d.Config) {
		d.SetSlotsUncertain()
	}
	if from, to := vmmodel.DriveInState(d.State).Slot, vmmodel.DriveLocationIn(d.Config).Slot; from != "" && to != "" && from != to && d.isUnclaimed(from) {
		d.MoveDevice(from, to)
	}
	seedSlot := settings.TextOf(d.Plan.Seed()["slot"])
	if seedSlot != "" && d.Differs("seed") {
		d.SetDevicesUnknown(seedSlot) // It may take the place of a removed drive.
	}
	if cloudInit != nil {
		d.mayAddDrive(vmmodel.DriveLocationIn(d.Config).Slot, func(slot string) bool { return d.Plan.Devices()[slot] == nil })
	}
	if vmmodel.HasSeedImage(d.Plan) {
		d.mayAddDrive(seedSlot, func(slot string) bool { return vmmodel.HasNoMedium(d.Device(slot)) }) // As in [vm.vmApply.seedSlot].
	}
}

// mayAddDrive records the slot that a drive may fill: the given one or, if that is "" and the VM has no
// cloud-init drive to use, the first free one.
func (d *vmDraft) mayAddDrive(slot string, isFree func(slot string) bool) {
	drive := vmmodel.DriveInState(d.State).Slot
	free := slices.IndexFunc(vmmodel.CloudInitSlots, func(each string) bool { return isFree(each) && d.isUnclaimed(each) })
	switch {
	case slot != "":
		d.MayFill(slot)
	case free >= 0 && (drive == "" || !d.isUnclaimed(drive)):
		d.MayFill(vmmodel.CloudInitSlots[free])
	}
}

// planSwappedSlots records what a reinstall does with the slots of the VM's old and new disks.
func (d *vmDraft) planSwappedSlots() {
	if !d.RunsReinstall {
		return
	}
	r, effects := d.reinstalls, settings.Entries(d.Plan.Values[vmmodel.ReinstallationName])
	swap := guestplan.PlannedSwap{Old: d.oldDisks(), Originals: r.Saved.Originals, Unused: r.Saved.Unused}
	swap.HasUnknownSource = d.Plan.Values[vmmodel.ReinstallationName].IsUnknown()
	swap.HasUnknownChecks = d.mayDecideOldDisksAgain(swap.HasUnknownSource)
	for _, slot := range slices.Sorted(maps.Keys(d.State.Devices())) {
		switch {
		case vmreinstall.IsStaged(d.Device(slot)):
			swap.Staged = append(swap.Staged, slot)
		case swap.HasUnknownSource && guestconfig.DiskSlots.Has(slot):
			swap.Most++
		case r.ReplacesDisks(d.Plan) && settings.TextOf(effects[slot]) == vmmodel.DiskReplaced:
			swap.Least, swap.Most = swap.Least+1, swap.Most+1
		}
	}
	if swap.HasUnknownSource && r.Wanted && !r.Saved.Swapped {
		swap.Least = min(1, swap.Most)
	}
	mayBeCopied := d.Decided.CopiesEFIDisk || swap.HasUnknownSource && d.hasLinkedEFIDisk()
	if mayBeCopied && d.Plan.Devices()[vmreinstall.EFISlot] != nil {
		d.SetDevicesUnknown(vmreinstall.EFISlot)
	}
	d.PlanSwap(swap)
}

func (d *vmDraft) hasLinkedEFIDisk() bool {
	return codec.Disk{Volume: codec.VolumeIn(d.Device(vmreinstall.EFISlot))}.IsLinked()
}
