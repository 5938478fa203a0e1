package vmplan

import (
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// systemDisk returns the disk with the VM's operating system. That is its boot disk, unless a VM
// without a template has its image on another one.
func (v *vmFacts) systemDisk(c *guestplan.Change) string {
	boot, images := vmmodel.BootDisk(v.reinstalled, c.Plan), vmmodel.ConfiguredImages(c.Plan)
	maps.DeleteFunc(images, func(slot, _ string) bool { return v.reinstalled.Get(slot) == "" })
	_, imported := images[boot]
	hasImageElsewhere := !imported && len(images) > 0
	if !hasImageElsewhere || vmmodel.IsClone(c.Plan) || !settings.IsNull(c.Config.Values["boot_order"]) {
		return boot
	}
	return vmmodel.FirstToBoot(images)
}

// otherSystemDisk returns a disk that may have the system although the boot order starts with another one, or "". A VM
// skips a data disk that cannot boot, so its order may start with one. The reinstall must not guess which disk loses its data.
func (v *vmFacts) otherSystemDisk(c *guestplan.Change) string {
	if !v.sourcesKnown || v.reinstalls.HasSwapped(c.Plan) {
		return ""
	}
	system := v.systemDisk(c)
	isErased := slices.Contains(vmmodel.ErasedDisks(c.Plan), system)
	for _, slot := range v.suggestedSystemDisks(c, system) {
		mayBeReplaced := vmmodel.HasOwnDisk(c.Config, v.reinstalled, slot) && !slices.Contains(c.Removed("disks"), slot)
		isSettled := slices.Contains(vmmodel.KeptDisks(c.Plan), slot) || (isErased && c.ReplacesDisk(slot))
		if slot != system && mayBeReplaced && !isSettled {
			return slot
		}
	}
	return ""
}

// suggestedSystemDisks returns the slots for which the reinstall's source speaks more than for the one that boots first.
func (v *vmFacts) suggestedSystemDisks(c *guestplan.Change, first string) []string {
	template, images := v.reinstallFrom, vmmodel.ConfiguredImages(c.Plan)
	if template == nil {
		if _, hasImage := images[first]; hasImage {
			return nil
		}
		return slices.Sorted(maps.Keys(images))
	}
	theirs, _ := template.BootDisk()
	switch order := c.Config.List("boot_order"); {
	case theirs == first:
		return nil
	case len(order) > 0:
		return append([]string{theirs}, order...)
	case slices.Contains(v.reinstalled.BootOrder(), theirs):
		return []string{theirs}
	}
	return nil // The new template only has its system in another slot than the former one.
}

// warnBootDisk warns if a reinstalled VM does not boot from its system disk.
func (v *vmFacts) warnBootDisk(c *guestplan.Change, f *guestplan.Findings) {
	if system, boot := v.systemDisk(c), vmmodel.BootDisk(v.reinstalled, c.Plan); boot != "" && boot != system {
		f.AddAttributeWarning(settings.At("boot_order"), "The VM does not boot from its imported disk",
			fmt.Sprintf("VM %d boots from %s, but its image is on %s. To boot the image, set boot_order = [%[3]q].", v.reinstalled.VMID, boot, system))
	}
}
