package codec

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// SplitVolID splits a volume's id: "seeds:iso/x.iso" is "iso/x.iso" on the
// storage "seeds".
func SplitVolID(volid string) (storage, name string, err error) {
	storage, name, found := strings.Cut(volid, ":")
	if !found || storage == "" || name == "" || strings.Contains(storage, "/") {
		return "", "", fmt.Errorf("%q is no volume id such as seeds:iso/x.iso", volid)
	}
	return storage, name, nil
}

// VolumeIn is the id of the storage volume in a drive's or a mount point's property string; "" for
// an empty drive, a bind mount and a device of the node.
func VolumeIn(value string) string {
	for property := range strings.SplitSeq(value, ",") {
		name, volid, named := strings.Cut(property, "=")
		if !named {
			volid = name
		}
		if _, _, err := SplitVolID(volid); err == nil && (!named || name == "file" || name == "volume") {
			return volid
		}
	}
	return ""
}

var (
	// ownerDirectory ends the name of a file, 100/any.qcow2: the directory is the owner.
	ownerDirectory = regexp.MustCompile(`(?:^|/)(\d+)/[^/]+$`)
	// ownerPrefix ends the name of a block volume or a ZFS dataset.
	ownerPrefix = regexp.MustCompile(`(?:^|/)(?:vm|base|subvol|basevol)-(\d+)-[^/]+$`)
)

// VolumeOwner is the VMID that owns a volume by its name, 0 where the name has none. The name of a
// linked clone's volume begins with its template's, and ends with its own.
func VolumeOwner(volid string) int {
	_, name, _ := strings.Cut(volid, ":")
	if content, _, _ := strings.Cut(name, "/"); content == "import" || content == "iso" || content == "backup" {
		return 0
	}
	for _, pattern := range []*regexp.Regexp{ownerDirectory, ownerPrefix} {
		if found := pattern.FindStringSubmatch(name); found != nil {
			owner, _ := strconv.Atoi(found[1])
			return owner
		}
	}
	return 0
}

// IsForeign reports whether a volume's name says that another guest than vmid owns it.
func IsForeign(volid string, vmid int) bool {
	owner := VolumeOwner(volid)
	return owner != 0 && owner != vmid
}
