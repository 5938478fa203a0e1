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
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// A volume of a linked clone that a reinstall keeps still depends on the old template, which then
// cannot be destroyed.

// staysLinked reports whether a slot has a linked clone's volume that the reinstall does not
// replace, and that the same apply does not move.
func (d *vmDraft) staysLinked(slot string) bool {
	disk := codec.Disk{Volume: d.vm.Volumes()[slot]}
	stays := disk.IsLinked() && !codec.IsForeign(disk.Volume, d.vm.VMID) && !d.replacesDisk(slot)
	d.eachVolume(func(configured string, _ path.Path, volume map[string]attr.Value) {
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
func (d *vmDraft) canCopyEFIDisk(ctx context.Context) bool {
	mayStayLinked := d.staysLinked(vmreinstall.EFISlot) || d.mayMoveLinkedEFIDisk()
	return !d.reinstalls.HasSwapped(d.Plan) && mayStayLinked && vmreinstall.CanUnlinkEFIDisk(ctx, d.Client, d.vm)
}

// mayMoveLinkedEFIDisk reports whether an unknown value may move a linked EFI disk, which then needs no copy.
func (d *vmDraft) mayMoveLinkedEFIDisk() bool {
	return d.hasLinkedEFIDisk() && !settings.IsFullyKnown(d.Config.Values["efi_disk"])
}

// checkStillLinked warns of the volumes that stay linked to a template, and rejects them if this run
// destroys that template.
func (d *vmDraft) checkStillLinked(c *guestplan.Checker) {
	here, volumes := settings.At(vmsettings.ReinstallGroup.Name), d.vm.Volumes()
	swap, _ := vmreinstall.SwapOf(d.vm)
	removed := guestplan.Removed("disks", d.Applied, d.Config)
	for _, slot := range slices.Sorted(maps.Keys(volumes)) {
		mayBeReplaced := !d.sourcesKnown && d.vm.Disks()[slot].Volume != "" && !slices.Contains(vmmodel.KeptDisks(d.Plan), slot)
		goes := mayBeReplaced || slices.Contains(swap.Old, volumes[slot]) || slices.Contains(removed, slot)
		isCopied := slot == vmreinstall.EFISlot && d.Decided.CopiesEFIDisk
		if goes || !d.staysLinked(slot) || isCopied {
			continue
		}
		template := codec.Disk{Volume: volumes[slot]}.BaseOwner()
		cause := fmt.Sprintf("The reinstall of VM %d keeps %s, which is a linked clone of template %d.", d.vm.VMID, slot, template)
		const remedy = " To make it a full copy, set its storage attribute to another storage. A later apply can move it back."
		if c.DestroysTemplate(template) {
			d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot reinstall VM %d: %s depends on a template that this run destroys", d.vm.VMID, slot), cause+remedy)
		} else {
			d.Diags.AddAttributeWarning(here, "A kept disk stays linked to its template", cause+" Proxmox VE does not destroy a template that has linked clones."+remedy)
		}
	}
}
