package vm

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// bootKey is the configuration key of boot_order.
const bootKey = "boot"

// bootFromImage makes a new VM without a boot order boot from its imported disk. values are its
// configuration. PVE's default is its first disk, CD-ROM drive and network device, even if that disk
// is empty; they follow the imported disk.
func bootFromImage(values map[string]string, plan settings.Document) {
	vm := &guestconfig.Config{Current: values}
	disks, drives := vm.Disks(), vm.CDROMs()
	if slot := vmmodel.DriveLocationOf(vm).Slot; slot != "" { // PVE makes it a CD-ROM drive when it creates it.
		drives[slot] = disks[slot]
		delete(disks, slot)
	}
	image, disk := vmmodel.FirstToBoot(vmmodel.ConfiguredImages(plan)), vmmodel.FirstToBoot(disks)
	if values[bootKey] != "" || image == "" || image == disk {
		return
	}
	order := []string{image, disk, vmmodel.FirstToBoot(drives), vmmodel.FirstToBoot(vm.NICs())}
	values[bootKey] = "order=" + strings.Join(slices.DeleteFunc(order, func(slot string) bool { return slot == "" }), ";")
}
