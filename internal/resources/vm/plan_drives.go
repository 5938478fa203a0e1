package vm

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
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
		d.mayAddDrive(driveLocationIn(d.Config).slot)
	}
	if hasSeedImage(d.Plan) {
		d.mayAddDrive(seedSlot)
	}
}

// mayAddDrive records the slot that a drive may fill: the given one or, if that is "" and the VM has no
// cloud-init drive to use, the first free one.
func (d *vmDraft) mayAddDrive(slot string) {
	drive, planned := driveInState(d.State).slot, d.Plan.Devices()
	free := slices.IndexFunc(cloudInitSlots, func(each string) bool { return planned[each] == nil && d.isUnclaimed(each) })
	switch {
	case slot != "":
		d.MayFill(slot)
	case free >= 0 && (drive == "" || !d.isUnclaimed(drive)):
		d.MayFill(cloudInitSlots[free])
	}
}
