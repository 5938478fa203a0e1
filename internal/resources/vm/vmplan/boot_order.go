package vmplan

import (
	"fmt"
	"maps"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// systemDisk returns the disk with the VM's operating system. That is its boot disk, unless a VM
// without a template has its image on another one.
func (d *vmDraft) systemDisk() string {
	boot, images := vmmodel.BootDisk(d.vm, d.Plan), vmmodel.ConfiguredImages(d.Plan)
	maps.DeleteFunc(images, func(slot, _ string) bool { return d.vm.Get(slot) == "" })
	if _, imported := images[boot]; imported || len(images) == 0 || vmmodel.IsClone(d.Plan) || !settings.IsNull(d.Config.Values["boot_order"]) {
		return boot
	}
	return vmmodel.FirstToBoot(images)
}

// warnBootDisk warns if a reinstalled VM does not boot from its system disk.
func (d *vmDraft) warnBootDisk() {
	if system, boot := d.systemDisk(), vmmodel.BootDisk(d.vm, d.Plan); boot != "" && boot != system {
		d.Diags.AddAttributeWarning(settings.At("boot_order"), "The VM does not boot from its imported disk",
			fmt.Sprintf("VM %d boots from %s, but its image is on %s. To boot the image, set boot_order = [%[3]q].", d.vm.VMID, boot, system))
	}
}
