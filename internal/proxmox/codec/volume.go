package codec

import (
	"fmt"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// SplitVolID splits a volume ID: "seeds:iso/x.iso" is "iso/x.iso" on the storage "seeds".
func SplitVolID(volid string) (storage, name string, err error) {
	storage, name, found := strings.Cut(volid, ":")
	isStorageID := storage != "" && !strings.Contains(storage, "/")
	if !found || !isStorageID || name == "" {
		return "", "", fmt.Errorf("%q is not a volume id such as seeds:iso/x.iso", volid)
	}
	return storage, name, nil
}

// VolumeIn returns the ID of the storage volume in the property string of a drive or mount point.
// It returns "" for an empty drive, a bind mount or a device of the node.
func VolumeIn(value string) string {
	for property := range strings.SplitSeq(value, ",") {
		name, volid, named := strings.Cut(property, "=")
		if !named {
			volid = name
		}
		isVolumeProperty := !named || name == "file" || name == "volume"
		if _, _, err := SplitVolID(volid); err == nil && isVolumeProperty {
			return volid
		}
	}
	return ""
}

var newVolume = lazyregexp.New(`^[^/:]+:(\d+(\.\d+)?|cloudinit)$`)

// RequestsVolume reports whether the property string of a drive or mount point has a volume that PVE
// is yet to create, such as local-lvm:8 or local-lvm:cloudinit.
func RequestsVolume(value string) bool { return newVolume.MatchString(VolumeIn(value)) }

// RequestedSize returns the size of a volume that PVE is yet to create, such as local-lvm:8, and otherwise 0.
func RequestedSize(volume string) Size {
	_, size, _ := strings.Cut(volume, ":")
	gib, _ := strconv.ParseFloat(size, 64)
	return Size(gib * (1 << 30))
}

var (
	// ownerDirectory matches the end of a file volume's name, 100/any.qcow2, whose directory is the
	// owner.
	ownerDirectory = lazyregexp.New(`(?:^|/)(\d+)/[^/]+$`)
	// ownerPrefix matches the end of the name of a block volume or a ZFS dataset.
	ownerPrefix = lazyregexp.New(`(?:^|/)(?:vm|base|subvol|basevol)-(\d+)-[^/]+$`)
	// ownerSuffix matches the name of a LINSTOR volume.
	ownerSuffix = lazyregexp.New(`^pm-[0-9a-f]{8}_(\d+)$`)
	// ownerless matches the names of files other than disks.
	ownerless = lazyregexp.New(`^(?:import|iso|backup|vztmpl|snippets)/`)
)

// HidesOwner reports whether a volume may have an owner that its name does not show, as with the names
// of a third-party storage plugin.
func HidesOwner(volid string) bool {
	_, name, err := SplitVolID(volid)
	if err != nil || VolumeOwner(volid) != 0 {
		return false
	}
	hasNoOwner := ownerless.MatchString(name) || IsLUN(volid) || RequestsVolume(volid)
	return !hasNoOwner
}

// MayBelongTo reports whether a volume's name has the owner vmid, or hides its owner.
func MayBelongTo(volid string, vmid int) bool { return VolumeOwner(volid) == vmid || HidesOwner(volid) }

// VolumeOwner returns the owner's VMID from a volume's name, or 0 if the name has none. The name of
// a linked clone's volume starts with the template's volume and ends with its own. A guard uses the
// client's VolumeOwner instead, which also asks the storage.
func VolumeOwner(volid string) int {
	_, name, _ := strings.Cut(volid, ":")
	if ownerless.MatchString(name) {
		return 0
	}
	for _, pattern := range []*lazyregexp.Regexp{ownerDirectory, ownerPrefix, ownerSuffix} {
		if found := pattern.FindStringSubmatch(name); found != nil {
			owner, _ := strconv.Atoi(found[1])
			return owner
		}
	}
	return 0
}

// IsForeign reports whether, by its name, a volume belongs to a guest other than vmid.
func IsForeign(volid string, vmid int) bool {
	owner := VolumeOwner(volid)
	return owner != 0 && owner != vmid
}

// OVAOf returns the volume ID of the OVA that contains a disk, such as local:import/app.ova/disk.vmdk.
// It returns any other volume ID unchanged, and false.
func OVAOf(volid string) (archive string, inOVA bool) {
	archive, _, inOVA = strings.Cut(volid, ".ova/")
	if inOVA {
		archive += ".ova"
	}
	return archive, inOVA
}
