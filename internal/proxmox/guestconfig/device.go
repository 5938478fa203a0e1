package guestconfig

import (
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// IsDrive reports whether a slot is for a disk, a CD-ROM drive, an EFI disk, a TPM state or a mount.
func IsDrive(slot string) bool { return VolumeSlots.Has(slot) || IsMount(slot) }

// SizeIn returns the size in the property string of a drive or mount point, or 0 if it has none.
func SizeIn(device string) codec.Size {
	size, _ := codec.ParseSize(property(device, "size"))
	return size
}

// Identity returns what tells the device in a slot from another that could take its place: a drive's
// volume or path, a network device's MAC address, or else the whole value. It is "" for an empty slot.
func Identity(slot, device string) string {
	if device == "" {
		return ""
	}
	if NetworkSlots.Has(slot) {
		mac := property(device, "hwaddr")
		if nic, err := codec.ParseNIC(device); err == nil && nic.MAC != nil {
			mac = *nic.MAC
		}
		return "the network device " + strings.ToUpper(mac)
	}
	if IsMount(slot) {
		return codec.ParseMount(device).Volume
	}
	disk, err := codec.ParseDisk(device)
	switch {
	case err != nil, !VolumeSlots.Has(slot) && !UnusedSlots.Has(slot):
		return device
	case disk.IsCloudInit():
		return "the cloud-init drive"
	case disk.IsCDROM():
		return "a CD-ROM drive"
	}
	return disk.Volume
}

// DescribeDevice names the device in a slot for messages, a volume with its size.
func DescribeDevice(slot, device string) string {
	identity, size := Identity(slot, device), SizeIn(device)
	switch {
	case identity == "":
		return "nothing"
	case identity == codec.VolumeIn(device):
		return DescribeVolume(identity, size)
	}
	return identity
}

// DescribeVolume names a volume for messages. A size of 0 is unknown.
func DescribeVolume(volid string, size codec.Size) string {
	const gib = 1 << 30
	if size == 0 {
		return volid
	}
	if size < gib {
		return fmt.Sprintf("%s (%.4g MiB)", volid, float64(size)/(1<<20))
	}
	return fmt.Sprintf("%s (%.6g GiB)", volid, float64(size)/gib)
}
