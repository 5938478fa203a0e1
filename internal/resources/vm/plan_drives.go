package vm

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// planDriveSlots plans the slots of the cloud-init drive and of the seed in "devices".
func (d *vmDraft) planDriveSlots() {
	cloudInit := settings.Fields(d.Config.Values[vmsettings.CloudInitGroup.Name])
	if settings.IsUnknown(cloudInit[vmsettings.DriveSlotName]) || d.HasUnknown("seed") || settings.IsUnknown(d.Config.Seed()["slot"]) {
		d.SetSlotsUnknown()
		return
	}
	if movesCloudInitDrive(d.Config, d.State) || hasUnknownDriveLocation(d.Config) {
		d.SetSlotsUncertain()
	}
	if from, to := driveInState(d.State).slot, driveLocationIn(d.Config).slot; from != "" && to != "" && from != to && d.isUnclaimed(from) {
		d.MoveDevice(from, to)
	}
	seedSlot := settings.TextOf(d.Plan.Seed()["slot"])
	if seedSlot != "" && d.Differs("seed") {
		d.SetDevicesUnknown(seedSlot) // It may take the place of a removed drive.
	}
	if cloudInit != nil {
		d.mayAddDrive(driveLocationIn(d.Config).slot, func(slot string) bool { return d.Plan.Devices()[slot] == nil })
	}
	if hasSeedImage(d.Plan) {
		d.mayAddDrive(seedSlot, func(slot string) bool { return hasNoMedium(d.Device(slot)) }) // As in [vmApply.seedSlot].
	}
}

// mayAddDrive records the slot that a drive may fill: the given one or, if that is "" and the VM has no
// cloud-init drive to use, the first free one.
func (d *vmDraft) mayAddDrive(slot string, isFree func(slot string) bool) {
	drive := driveInState(d.State).slot
	free := slices.IndexFunc(cloudInitSlots, func(each string) bool { return isFree(each) && d.isUnclaimed(each) })
	switch {
	case slot != "":
		d.MayFill(slot)
	case free >= 0 && (drive == "" || !d.isUnclaimed(drive)):
		d.MayFill(cloudInitSlots[free])
	}
}

// planResumedSlots plans the slots of a VM with an unfinished reinstall. Whether its old and staged disks
// stay, and where, depends on what the apply finds.
func (d *vmDraft) planResumedSlots() {
	isStaged := func(slot string) bool { return vmreinstall.IsStaged(d.Device(slot)) }
	if len(d.reinstalls.saved.Detached) > 0 || slices.ContainsFunc(slices.Collect(maps.Keys(d.State.Devices())), isStaged) {
		d.SetSlotsUnknown()
	}
	d.MayFill(slices.Collect(maps.Keys(settings.Entries(d.Plan.Values[reinstallationName])))...)
}
