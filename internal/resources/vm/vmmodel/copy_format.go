package vmmodel

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// PVE gives a copy the format of its source, and one raw file keeps the whole VM from taking snapshots.

// IsRawWithoutFile reports whether a volume is raw only because its storage, such as LVM-thin or ZFS, has no image files.
func IsRawWithoutFile(disk codec.Disk, fileStorages []string) bool {
	return disk.Storage() != "" && disk.VolumeFormat() == "raw" && !slices.Contains(fileStorages, disk.Storage())
}

// ChoosesOtherFormat reports whether one of a VM's volumes is configured with another format than qcow2, or else is a
// file of another format.
func ChoosesOtherFormat(config settings.Document, vm *guestconfig.Config, fileStorages []string) bool {
	for slot, volid := range vm.Volumes() {
		disk, format := codec.Disk{Volume: volid}, settings.TextOf(settings.Field(Kind.DeviceIn(config, slot), "format"))
		if format == "" && slices.Contains(fileStorages, disk.Storage()) {
			format = disk.VolumeFormat()
		}
		if guestconfig.VolumeSlots.Has(slot) && format != "" && format != "qcow2" {
			return true
		}
	}
	return false
}

// FormatOfClone returns the format for a full clone to a storage, or "" if each volume keeps its own. PVE takes one format
// for all of them, and ignores it for a TPM state that has to be raw.
func FormatOfClone(config settings.Document, template *guestconfig.Config, storage string, fileStorages []string) string {
	if !slices.Contains(fileStorages, storage) || ChoosesOtherFormat(config, template, fileStorages) {
		return ""
	}
	for _, volid := range template.Volumes() {
		if IsRawWithoutFile(codec.Disk{Volume: volid}, fileStorages) {
			return "qcow2"
		}
	}
	return ""
}
