package pvelab

import (
	"fmt"
	"regexp"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

// The storage types whose volumes differ from files in a directory.
const (
	typeLVM   = "lvm"
	typeThin  = "lvmthin"
	typeZFS   = "zfspool"
	typeRBD   = "rbd"
	typeBtrfs = "btrfs"
)

var (
	blockNameRE = regexp.MustCompile(`^(vm|base)-(\d+)-\S+$`)
	zfsNameRE   = regexp.MustCompile(`^(vm|base|subvol|basevol)-(\d+)-\S+$`)
)

func (v *volumeName) parseBlock(kind string) error {
	file, names, word := v.name, blockNameRE, strings.TrimSuffix(kind, "thin")
	if kind == typeZFS {
		names, word = zfsNameRE, "zfs"
	}
	if parent, clone, linked := strings.Cut(v.name, "/"); linked && namesParents(kind) {
		v.parent, file = parent, clone
	}
	m := names.FindStringSubmatch(file)
	if m == nil {
		return fail("unable to parse %s volume name '%s'", word, v.name)
	}
	v.content, v.file, v.format, v.vmid, v.base = "images", file, "raw", number(m[2]), strings.HasPrefix(m[1], "base")
	switch {
	case strings.HasSuffix(m[1], "vol"):
		v.format = "subvol"
	case kind == typeLVM && strings.HasSuffix(file, ".qcow2"):
		v.format = "qcow2"
	}
	return nil
}

// namesParents reports whether a block storage includes the base volume in a linked clone's name:
// base-9000-disk-0/vm-110-disk-0. Only on such block storages does a clone depend on its template.
func namesParents(kind string) bool { return kind == typeZFS || kind == typeRBD }

// chained reports whether the storage keeps snapshots as a chain of qcow2 volumes.
func (s *storage) chained() bool { return s.config["snapshot-as-volume-chain"] == "1" }

// formats returns the image formats that the storage supports.
func (s *storage) formats() []string {
	known := sectiontypes.Storages[s.kind].Formats
	if len(known) == 0 || s.kind == typeLVM && !s.chained() {
		return []string{"raw"}
	}
	return known
}

// fileName returns a volume's name. Files, and qcow2 volumes on LVM, have the format as their
// extension.
func (s *storage) fileName(stem, format string) string {
	if s.path != "" || s.kind == typeLVM && format == "qcow2" {
		return stem + "." + format
	}
	return stem
}

// rounded returns the size in bytes that a volume gets. LVM rounds up to 4 MiB extents, and ZFS
// volumes and RBD images to whole MiB.
func (s *storage) rounded(format string, size int64) int64 {
	unit := int64(1)
	switch {
	case s.isLVM():
		unit = extent
	case s.kind == typeRBD || s.kind == typeZFS && format == "raw":
		unit = mib
	}
	return (size + unit - 1) / unit * unit
}

// blockName validates the format and name of a new volume. RBD creates a raw image whatever format
// is requested.
func (s *storage) blockName(vmid int, format, file string) (volumeName, error) {
	prefix := "vm"
	switch {
	case format == "raw" || s.kind == typeRBD:
	case format == "subvol" && s.kind == typeZFS:
		prefix = "subvol"
	case format == "qcow2" && s.kind == typeLVM && !s.chained():
		return volumeName{}, fail("snapshot-as-volume-chain option need to be enabled to use qcow2 format%s",
			s.lab.perlLine("Storage/LVMPlugin.pm", perlLine{"700", "700"}))
	case format == "qcow2" && s.kind == typeLVM:
	case s.kind == typeThin:
		return volumeName{}, fail("unsupported format '%s'%s", format, s.lab.perlLine("Storage/LvmThinPlugin.pm", perlLine{"102", "84"}))
	case s.kind == typeZFS:
		return volumeName{}, fail("unsupported format '%s'%s", format, s.lab.perlLine("Storage/ZFSPoolPlugin.pm", perlLine{"292", "292"}))
	default:
		return volumeName{}, fail("unsupported format '%s'", format)
	}
	if !strings.HasPrefix(file, fmt.Sprintf("%s-%d-", prefix, vmid)) {
		return volumeName{}, fail("illegal name '%s' - should be '%s-%d-*'", file, prefix, vmid)
	}
	return s.parse(file)
}

// blockPath returns the path of a block storage's volume on a node.
func (s *storage) blockPath(v volumeName) string {
	switch {
	case s.kind == typeRBD:
		return fmt.Sprintf("rbd:%s/%s:conf=/etc/pve/ceph.conf:id=%s:keyring=/etc/pve/priv/ceph/%s.keyring",
			orDefault(s.config["pool"], "rbd"), v.file, orDefault(s.config["username"], "admin"), s.id)
	case s.kind == typeZFS && v.format == "subvol":
		return orDefault(s.config["mountpoint"], "/"+s.config["pool"]) + "/" + v.file
	case s.kind == typeZFS:
		return "/dev/zvol/" + s.dataset(v)
	}
	return fmt.Sprintf("/dev/%s/%s", s.config["vgname"], v.file)
}

func (s *storage) isLVM() bool { return s.kind == typeLVM || s.kind == typeThin }

// logicalVolume returns a volume's LVM name.
func (s *storage) logicalVolume(v volumeName) string { return s.config["vgname"] + "/" + v.file }

// dataset returns a volume's ZFS name.
func (s *storage) dataset(v volumeName) string { return s.config["pool"] + "/" + v.file }

// errExists returns the error of the storage's tools for a name that is taken, for example by a
// leftover cloud-init volume.
func (s *storage) errExists(v volumeName) error {
	switch s.kind {
	case typeLVM, typeThin:
		group := s.config["vgname"]
		return fail("lvcreate '%s/%s' error:   Logical Volume \"%s\" already exists in volume group \"%s\"", group, v.file, v.file, group)
	case typeZFS:
		return fail("zfs error: cannot create '%s': dataset already exists", s.dataset(v))
	case typeRBD:
		return fail("rbd create '%[1]s' error: %[2]s 7f0000000640 -1 librbd: rbd image %[1]s already exists",
			v.file, s.lab.clock.Now().Format("2006-01-02T15:04:05.000-0700"))
	}
	return fail("disk image '%s' already exists", s.pathOf(v))
}

// checkSpace returns the error of the storage's tools if the storage is full.
func (s *storage) checkSpace(v volumeName) error {
	switch {
	case !s.lab.storageFull(s.id):
		return nil
	case s.kind == typeZFS:
		return fail("zfs error: cannot create '%s': out of space", s.dataset(v))
	case s.kind == typeRBD:
		return fail("rbd create '%s' error: rbd: create error: (28) No space left on device", v.file)
	case s.kind == typeLVM:
		return s.errGroupFull(v, 0, extent)
	case s.path == "":
		return fail("lvcreate '%s/%s' error:   Cannot create new thin volume, free space in thin pool %s/%s reached threshold.",
			s.config["vgname"], v.file, s.config["vgname"], s.config["thinpool"])
	default:
		return fail("unable to create image: qemu-img: %s: Could not write to file: No space left on device", s.pathOf(v))
	}
}

// isActiveOn reports whether a node has activated a logical volume, which it does for a running VM.
func (v *volume) isActiveOn(node string) bool {
	for _, g := range v.storage.lab.guests {
		if g.node == node && g.run != nil && g.conf.hasDriveVolume(v.volid) {
			return true
		}
	}
	return false
}
