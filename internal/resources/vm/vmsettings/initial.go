package vmsettings

import (
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// These are the options that PVE's web interface gives a new device: see [settings.ForGuest.Initial].

// The type of a new EFI disk, and the version of a new TPM.
const (
	NewEFIType    = "4m"
	NewTPMVersion = "v2.0"
)

// ThreadedController is the only SCSI controller whose disks can have I/O threads.
const ThreadedController = "virtio-scsi-single"

func initialIOThread(slot string, vm settings.Surroundings) string {
	if strings.HasPrefix(slot, "virtio") {
		return "1"
	}
	if strings.HasPrefix(slot, "scsi") && vm.Get("scsihw") == ThreadedController {
		return "1"
	}
	return ""
}

// ofNewVolume is for an option that describes a volume's contents, so that a volume which is put back does not get it.
func ofNewVolume(text string) func(string, settings.Surroundings) string {
	return func(_ string, device settings.Surroundings) string {
		if codec.RequestsVolume(device.Own) || predict.IsUnnamed(device.Own) {
			return text
		}
		return ""
	}
}
