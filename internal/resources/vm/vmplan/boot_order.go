package vmplan

import (
	"fmt"
	"maps"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// systemDisk returns the disk with the VM's operating system. That is its boot disk, unless a VM
// without a template has its image on another one.
func (v *vmFacts) systemDisk(c *guestplan.Change) string {
	boot, images := vmmodel.BootDisk(v.reinstalled, c.Plan), vmmodel.ConfiguredImages(c.Plan)
	maps.DeleteFunc(images, func(slot, _ string) bool { return v.reinstalled.Get(slot) == "" })
	if _, imported := images[boot]; imported || len(images) == 0 || vmmodel.IsClone(c.Plan) || !settings.IsNull(c.Config.Values["boot_order"]) {
		return boot
	}
	return vmmodel.FirstToBoot(images)
}

// warnBootDisk warns if a reinstalled VM does not boot from its system disk.
func (v *vmFacts) warnBootDisk(c *guestplan.Change, f *guestplan.Findings) {
	if system, boot := v.systemDisk(c), vmmodel.BootDisk(v.reinstalled, c.Plan); boot != "" && boot != system {
		f.AddAttributeWarning(settings.At("boot_order"), "The VM does not boot from its imported disk",
			fmt.Sprintf("VM %d boots from %s, but its image is on %s. To boot the image, set boot_order = [%[3]q].", v.reinstalled.VMID, boot, system))
	}
}
