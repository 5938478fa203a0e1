package vm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// bootKey is the configuration key of boot_order.
const bootKey = "boot"

// firstToBoot returns the slot that PVE prefers for a new VM's boot order, or "" if there is none.
func firstToBoot[V any](devices map[string]V) string {
	if len(devices) == 0 {
		return ""
	}
	bus := func(slot string) int {
		return slices.Index([]string{"ide", "scsi", "virtio", "sata"}, strings.TrimRight(slot, "0123456789"))
	}
	return slices.MinFunc(slices.Collect(maps.Keys(devices)), func(a, b string) int {
		return cmp.Or(bus(a)-bus(b), len(a)-len(b), strings.Compare(a, b))
	})
}

// bootFromImage makes a new VM without a boot order boot from its imported disk. values are its
// configuration. PVE's default is its first disk, CD-ROM drive and network device, even if that disk
// is empty; they follow the imported disk.
func bootFromImage(values map[string]string, plan settings.Document) {
	vm := &guestconfig.Config{Current: values}
	disks, drives := vm.Disks(), vm.CDROMs()
	if slot := driveLocationOf(vm).slot; slot != "" { // PVE makes it a CD-ROM drive when it creates it.
		drives[slot] = disks[slot]
		delete(disks, slot)
	}
	image, disk := firstToBoot(configuredImages(plan)), firstToBoot(disks)
	if values[bootKey] != "" || image == "" || image == disk {
		return
	}
	order := []string{image, disk, firstToBoot(drives), firstToBoot(vm.NICs())}
	values[bootKey] = "order=" + strings.Join(slices.DeleteFunc(order, func(slot string) bool { return slot == "" }), ";")
}

// bootDisk returns the disk that a VM boots from once the plan is applied, or "".
func bootDisk(vm *guestconfig.Config, plan settings.Document) string {
	disks := vm.Disks()
	for _, slot := range plan.List("boot_order") {
		if _, isDisk := disks[slot]; isDisk {
			return slot
		}
	}
	slot, _ := vm.BootDisk()
	return slot
}

// systemDisk returns the disk with the VM's operating system. That is its boot disk, unless a VM
// without a template has its image on another one.
func (d *vmDraft) systemDisk() string {
	boot, images := bootDisk(d.vm, d.Plan), configuredImages(d.Plan)
	maps.DeleteFunc(images, func(slot, _ string) bool { return d.vm.Get(slot) == "" })
	if _, imported := images[boot]; imported || len(images) == 0 || isClone(d.Plan) || !settings.IsNull(d.Config.Values["boot_order"]) {
		return boot
	}
	return firstToBoot(images)
}

// warnBootDisk warns if a reinstalled VM does not boot from its system disk.
func (d *vmDraft) warnBootDisk() {
	if system, boot := d.systemDisk(), bootDisk(d.vm, d.Plan); boot != "" && boot != system {
		d.Diags.AddAttributeWarning(settings.At("boot_order"), "The VM does not boot from its imported disk",
			fmt.Sprintf("VM %d boots from %s, but its image is on %s. To boot the image, set boot_order = [%[3]q].", d.vm.VMID, boot, system))
	}
}
