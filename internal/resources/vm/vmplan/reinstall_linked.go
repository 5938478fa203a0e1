package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// A volume of a linked clone that a reinstall keeps still depends on the old template, which then
// cannot be destroyed.

// staysLinked reports whether a slot has a linked clone's volume that the reinstall does not
// replace, and that the same apply does not move.
func (v *vmFacts) staysLinked(c *guestplan.Change, slot string) bool {
	disk := codec.Disk{Volume: v.reinstalled.Volumes()[slot]}
	stays := disk.IsLinked() && !codec.IsForeign(disk.Volume, v.reinstalled.VMID) && !c.ReplacesDisk(slot)
	eachVolume(c, func(configured string, _ path.Path, volume map[string]attr.Value) {
		differs := func(name, actual string) bool {
			return !settings.IsNull(volume[name]) && settings.TextOf(volume[name]) != actual
		}
		moves := differs("storage", disk.Storage()) || differs("format", disk.VolumeFormat())
		if configured == slot && moves {
			stays = false
		}
	})
	return stays
}

// canCopyEFIDisk reports whether the reinstall can turn a linked EFI disk into a full copy.
func (v *vmFacts) canCopyEFIDisk(ctx context.Context, c *guestplan.Change) bool {
	mayStayLinked := v.staysLinked(c, vmreinstall.EFISlot) || mayMoveLinkedEFIDisk(c)
	return !v.reinstalls.HasSwapped(c.Plan) && mayStayLinked && vmreinstall.CanUnlinkEFIDisk(ctx, c.Client, v.reinstalled)
}

// mayMoveLinkedEFIDisk reports whether an unknown value may move a linked EFI disk, which then needs no copy.
func mayMoveLinkedEFIDisk(c *guestplan.Change) bool {
	return hasLinkedEFIDisk(c) && !settings.IsFullyKnown(c.Config.Values["efi_disk"])
}

// checkStillLinked warns of the volumes that stay linked to a template, and rejects them if this run
// destroys that template.
func (v *vmFacts) checkStillLinked(c *guestplan.Change, f *guestplan.Findings) {
	here, volumes := settings.At(vmsettings.ReinstallGroup.Name), v.reinstalled.Volumes()
	swap, _ := vmreinstall.SwapOf(v.reinstalled)
	removed := c.Removed("disks")
	for _, slot := range slices.Sorted(maps.Keys(volumes)) {
		mayBeReplaced := !v.sourcesKnown && slot == v.systemDisk(c)
		goes := mayBeReplaced || slices.Contains(swap.Old, volumes[slot]) || slices.Contains(removed, slot)
		isCopied := slot == vmreinstall.EFISlot && c.Decided.CopiesEFIDisk
		if goes || !v.staysLinked(c, slot) || isCopied {
			continue
		}
		template := codec.Disk{Volume: volumes[slot]}.BaseOwner()
		cause := fmt.Sprintf("The reinstall of VM %d keeps %s, which is a linked clone of template %d.", v.reinstalled.VMID, slot, template)
		remedy := " To make it a full copy, set its storage attribute to another storage. A later apply can move it back."
		if guestconfig.DiskSlots.Has(slot) {
			remedy += " If its data is not needed, list it in reinstall.erase instead."
		}
		if c.Data.Run().Guest(template).Template.IsDestroyed {
			f.AddAttributeError(here, fmt.Sprintf("Cannot reinstall VM %d: %s depends on a template that this run destroys", v.reinstalled.VMID, slot), cause+remedy)
		} else {
			f.AddAttributeWarning(here, "A kept disk stays linked to its template", cause+" Proxmox VE does not destroy a template that has linked clones."+remedy)
		}
	}
}

func hasLinkedEFIDisk(c *guestplan.Change) bool {
	return codec.Disk{Volume: codec.VolumeIn(c.Device(vmreinstall.EFISlot))}.IsLinked()
}
