package vmmodel

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
)

// FirstToBoot returns the slot that PVE prefers for a new VM's boot order, or "" if there is none.
func FirstToBoot[V any](devices map[string]V) string {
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

// FirstBootOrder returns the boot order of a new VM without a template, and whether PVE chooses that by itself. PVE
// takes the first disk, CD-ROM drive and network device, even if that disk is empty. An imported disk goes before them.
func FirstBootOrder(values map[string]string, plan settings.Document) (order []string, isDefault bool) {
	vm := &guestconfig.Config{Current: values}
	disks, drives := vm.Disks(), vm.CDROMs()
	if slot := DriveLocationOf(vm).Slot; slot != "" { // PVE makes it a CD-ROM drive when it creates it.
		drives[slot] = disks[slot]
		delete(disks, slot)
	}
	image, disk := FirstToBoot(ConfiguredImages(plan)), FirstToBoot(disks)
	order = slices.Compact([]string{image, disk, FirstToBoot(drives), FirstToBoot(vm.NICs())})
	return slices.DeleteFunc(order, func(slot string) bool { return slot == "" }), image == "" || image == disk
}

// BootDisk returns the disk that a VM boots from once the plan is applied, or "".
func BootDisk(vm *guestconfig.Config, plan settings.Document) string {
	disks := vm.Disks()
	for _, slot := range plan.List("boot_order") {
		if _, isDisk := disks[slot]; isDisk {
			return slot
		}
	}
	slot, _ := vm.BootDisk()
	return slot
}

// firstStorage returns the storage of the first configured disk that specifies one, or "".
func firstStorage(config settings.Document) string {
	disks := config.Disks()
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		if storage := settings.TextOf(settings.Fields(disks[slot])["storage"]); storage != "" {
			return storage
		}
	}
	return ""
}

// BootStorage returns the storage of a guest's boot disk, or of its first disk if it does not boot
// from a volume.
func BootStorage(config *guestconfig.Config) string {
	disks := config.Disks()
	maps.DeleteFunc(disks, func(_ string, disk codec.Disk) bool { return codec.IsLUN(disk.Volume) }) // Its storage creates no volumes.
	if boot, ok := config.BootDisk(); ok && disks[boot].Storage() != "" {
		return disks[boot].Storage()
	}
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		if storage := disks[slot].Storage(); storage != "" {
			return storage
		}
	}
	return ""
}

// ImageOf returns import_from of a disk. It is unknown if the disk is, and nil if there is none.
func ImageOf(d settings.Document, slot string) attr.Value {
	disk := d.Disks()[slot]
	if settings.IsUnknown(d.Values["disks"]) || settings.IsUnknown(disk) {
		return types.StringUnknown()
	}
	return settings.Fields(disk)["import_from"]
}

// LUNInUseRemedy is the way out if another guest uses a LUN.
const LUNInUseRemedy = "Two VMs on one LUN corrupt its data. Detach it there first, in a separate apply. If the guests coordinate their access, set shared = true on the disk"

// LUNIn returns the LUN of a slot, or "" if it has none or that is unknown.
func LUNIn(d settings.Document, slot string) string {
	return settings.TextOf(settings.Fields(d.Disks()[slot])[vmsettings.LUNName])
}

// StorageRule tells on which storage a VM's or a template's volumes are created. The plan and the
// apply both ask it.
type StorageRule struct {
	// Plan has the planned values, and Config the configured ones.
	Plan, Config settings.Document
	Defaults     tfbase.Defaults
}

// OfClone returns the storage that the volumes of a template or backup are copied to, or "" if they
// keep theirs.
func (r StorageRule) OfClone() string {
	return r.Defaults.StorageOfClone(r.Plan.Text("storage"), IsLinked(r.Plan))
}

// OfNew returns the storage of a new volume that names none: the VM's storage, or else the one on
// which its boot disk ends up. vm has the disks that exist, and copiedTo is the storage that they are
// yet to be copied to, or "".
func (r StorageRule) OfNew(vm *guestconfig.Config, copiedTo string) string {
	boot := cmp.Or(settings.TextOf(r.OfBootDisk(vm)), copiedTo, BootStorage(vm))
	return cmp.Or(r.Config.Text("storage"), boot, r.Defaults.Storage, firstStorage(r.Config))
}

// OfBootDisk returns the configured storage of the disk that a VM boots from.
func (r StorageRule) OfBootDisk(vm *guestconfig.Config) attr.Value {
	boot, _ := vm.BootDisk()
	return settings.Fields(r.Config.Disks()[boot])["storage"]
}

// VolumeGroups are the devices other than disks that have a volume.
var VolumeGroups = []*settings.Group{vmsettings.EFIGroup, vmsettings.TPMGroup}
