package vmplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// hasUnknownDriveLocation reports whether the drive's slot or storage is known only at apply.
func hasUnknownDriveLocation(config settings.Document) bool {
	cloudInit := settings.Fields(config.Values[vmsettings.CloudInitGroup.Name])
	return settings.IsUnknown(cloudInit[vmsettings.DriveSlotName]) || settings.IsUnknown(cloudInit[vmsettings.DriveStorageName])
}

// checkCloudInitDrive rejects an occupied slot, and a move while the VM is running: PVE allows only
// one cloud-init drive, and cannot hot-unplug it.
func checkCloudInitDrive(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	slot, here := vmmodel.DriveLocationIn(c.Config).Slot, settings.At(vmsettings.CloudInitGroup.Name)
	if slot != "" && !isUnclaimed(c, slot) {
		f.AddAttributeError(here.AtName(vmsettings.DriveSlotName), slot+" is configured twice", "The cloud-init drive's slot is also in the disks or cdrom attribute. Choose a free slot for the cloud-init drive.")
		return
	}
	checkDriveSlot(c, f, c.Device(slot))
	if recreatesCloudInitDrive(c) && keepsRunning(c) {
		f.AddAttributeError(here, fmt.Sprintf("Cannot move the cloud-init drive while VM %d is running", c.State.VMID()), howToMoveDrive(c))
	}
}

// warnOfUnmovedDrive warns that the plan of an imported VM is empty, although its drive is configured elsewhere.
func (d *vmDraft) warnOfUnmovedDrive() {
	if vmmodel.MovesCloudInitDrive(d.Config, d.State) {
		d.Diags.AddAttributeWarning(settings.At(vmsettings.CloudInitGroup.Name), "The cloud-init drive of a running VM is not moved", howToMoveDrive(d.Change))
	}
}

// warnOfKeptDriveSlot warns that the drive stays in a slot that the configuration no longer names, unless that is the default.
func (d *vmDraft) warnOfKeptDriveSlot() {
	updatesFinishedVM := d.State.Exists() && d.State.Provisioned() && d.UpdatesInPlace()
	if !updatesFinishedVM || d.Imported || d.Decided.Rebuild.Runs() {
		return
	}
	at, slot := settings.At(vmsettings.CloudInitGroup.Name).AtName(vmsettings.DriveSlotName), vmmodel.DriveInState(d.State).Slot
	isRemoved := settings.IsKnown(d.Stored(at)) && !d.Config.Values[vmsettings.CloudInitGroup.Name].IsUnknown() && settings.IsNull(d.Config.At(at))
	isTaken := !settings.IsNull(d.Config.Values["seed"]) || !isUnclaimed(d.Change, slot) || slices.Contains(settings.ItemsOf(d.Config.Values["drop_inherited"]), slot)
	isInOtherSlot := slot != "" && slot != vmmodel.CloudInitSlots(false)[0]
	if isRemoved && isInOtherSlot && !isTaken {
		d.Diags.AddAttributeWarning(at, "A removed attribute keeps its value in Proxmox VE",
			fmt.Sprintf("The cloud-init drive of %s stays in %s. To move it, set %s to another slot.", d.Kind.Describe(d.State), slot, at))
	}
}

func howToMoveDrive(c *guestplan.Change) string {
	drive := vmmodel.DriveInState(c.State)
	return fmt.Sprintf("The drive is now %s on storage %s. Set reboot = \"auto\" to stop the VM for the move and start it again, "+
		"set power = \"stopped\" for this apply, or configure that slot and storage.", drive.Slot, drive.Storage)
}

// checkDriveSlot rejects any device other than the cloud-init drive that the VM or its template has
// in the configured slot.
func checkDriveSlot(c *guestplan.Change, f *guestplan.Findings, device string) {
	if drive, err := codec.ParseDisk(device); device != "" && err == nil && !drive.IsCloudInit() {
		f.AddAttributeError(settings.At(vmsettings.CloudInitGroup.Name).AtName(vmsettings.DriveSlotName), vmmodel.DriveLocationIn(c.Config).Slot+" is in use",
			"It contains "+device+". Choose a free slot for the cloud-init drive.")
	}
}

// planCloudInitDrive records the slots that a move of the drive touches. PVE recreates the drive.
func (d *vmDraft) planCloudInitDrive() {
	if !recreatesCloudInitDrive(d.Change) {
		return
	}
	from := vmmodel.DriveInState(d.State).Slot
	d.Decided.NeedsUnprotected = append(d.Decided.NeedsUnprotected, from)
	d.Decided.Touches = append(d.Decided.Touches, from, cmp.Or(vmmodel.DriveLocationIn(d.Config).Slot, from))
}

// recreatesCloudInitDrive reports whether the drive is configured elsewhere than a migration leaves it.
func recreatesCloudInitDrive(c *guestplan.Change) bool {
	drive := vmmodel.DriveInState(c.State)
	drive.Storage = c.Decided.StorageMap.Of(drive.Storage)
	return drive.Slot != "" && vmmodel.DriveLocationIn(c.Config).DiffersFrom(drive)
}
