package vmmodel

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

// IsHeld reports whether a disk is configured with a proxmox_volume.
func IsHeld(disk map[string]attr.Value) bool { return !settings.IsNull(disk[vmsettings.HeldName]) }

// HeldVolumes returns the IDs of the proxmox_volumes in a document, by slot. An unknown ID is "".
func HeldVolumes(d settings.Document) map[string]string {
	volumes := map[string]string{}
	for slot, disk := range settings.Entries(d.Values[vmsettings.DisksGroup.Name]) {
		if fields := settings.Fields(disk); IsHeld(fields) {
			volumes[slot] = settings.TextOf(fields[vmsettings.HeldName])
		}
	}
	return volumes
}

// HeldAt returns the path of the attribute that attaches a proxmox_volume to a slot.
func HeldAt(slot string) path.Path {
	return settings.At(vmsettings.DisksGroup.Name).AtMapKey(slot).AtName(vmsettings.HeldName)
}

// FreeingAdvice explains why a volume cannot be attached, and how to free it.
func FreeingAdvice(inUse *volumes.VolumeInUseError) string {
	if slices.ContainsFunc(inUse.Users, func(user volumes.VolumeUser) bool { return user.Slot != "" }) {
		return "Attaching a volume twice corrupts its data: detach it from the other VM first"
	}
	return "A rollback to such a snapshot would erase what this VM writes: delete the snapshot in a separate apply first"
}

// PlannedAttaches passes the volumes that a new VM attaches from its plan to the deletion of the VM that
// it replaces.
const PlannedAttaches tfbase.PlanField[[]string] = "attaches"

// HeldSlots returns the sorted slots that a state has a proxmox_volume in, or had before it was moved.
// With report_inherited_values every disk reports its volume, so unless the volume is another
// guest's, it must have been configured or, if imported is set, come from an import.
func HeldSlots(state settings.Document, imported bool) []string {
	applied := settings.BookkeepingIn(state).Applied
	volumes := HeldVolumes(state)
	if !imported || applied.Has(settings.At("name")) {
		maps.DeleteFunc(volumes, func(slot, volid string) bool {
			return !applied.Has(HeldAt(slot)) && !codec.IsForeign(volid, state.Integer("vmid"))
		})
	}
	return slices.Sorted(maps.Keys(volumes))
}

// ClearHeld sets the volume attribute of a document's disk to null.
func ClearHeld(d settings.Document, slot string) {
	disks := settings.Entries(d.Values[vmsettings.DisksGroup.Name])
	fields := settings.Fields(disks[slot])
	fields[vmsettings.HeldName] = types.StringNull()
	disks[slot] = vmsettings.DisksGroup.Object(fields)
	d.Values[vmsettings.DisksGroup.Name] = vmsettings.DisksGroup.Mapping(disks)
}

// CheckMovedHeld returns an error if one of the slots that [HeldSlots] returned now contains a disk
// of the VM itself. PVE's Move Storage does that, and may delete the volume. device returns the
// value of a slot.
func CheckMovedHeld(state settings.Document, held []string, device func(slot string) string) error {
	var moved []error
	for _, slot := range held {
		if volid := codec.VolumeIn(device(slot)); state.Provisioned() && volid != "" && !codec.IsForeign(volid, state.Integer("vmid")) {
			moved = append(moved, MovedError(slot, device(slot)))
		}
	}
	return errors.Join(moved...)
}

// MovedError is the error for a slot that has the VM's own disk in place of its proxmox_volume.
func MovedError(slot, device string) error {
	return fmt.Errorf("the data of the proxmox_volume in %s was moved to %s, or restored there from a backup. That disk belongs to the VM and would be destroyed with it.\n\n%s",
		slot, codec.VolumeIn(device), KeepingAdvice(slot, device))
}

// KeepingAdvice explains how to keep the disk that has taken the place of a proxmox_volume. Without a size,
// the disk could not be created for the VM's replacement.
func KeepingAdvice(slot, device string) string {
	size := "size_gib"
	if disk, err := codec.ParseDisk(device); err == nil && disk.Size != nil {
		size += fmt.Sprint(" = ", settings.InGiB(*disk.Size))
	}
	return fmt.Sprintf("To keep %s as a disk of the VM, remove the volume attribute from %s, set its %s, and apply that first, in a run that does not replace the VM.\n\n"+
		"To keep it as a proxmox_volume, reassign the disk to a new, stopped VM in Proxmox VE, inside vmid_range. Import it as adopt:<new volume id> into a "+
		"second proxmox_volume with another address and name, and set the volume attribute of %[2]s to that one.", codec.VolumeIn(device), slot, size)
}
