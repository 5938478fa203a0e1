package pvelab

import (
	"fmt"
	"slices"
	"strings"
)

// freeVolume removes a volume.
func (l *Lab) freeVolume(node, volid string) error {
	name, err := l.parseVolume(volid)
	if err != nil {
		return err
	}
	s, err := l.storage(node, name.storageID)
	if err != nil {
		return err
	}
	if err := s.lock(node, StorageFree); err != nil {
		return err
	}
	if s.kind == typeISCSI {
		return fail("can't free space in iscsi storage")
	}
	if l.baseInUse(volid) {
		return fail("base volume '%s' is still in use by linked clones", name.name)
	}
	v := s.at(node)[volid]
	if v == nil {
		return s.freeMissing(name)
	}
	if v.protected {
		return fail("cannot remove protected volume '%s' on '%s'", name.name, s.id)
	}
	if s.timesOut() {
		return fail("command 'zfs destroy -r %s' failed: got timeout", s.dataset(name))
	}
	if s.stopsRemovals {
		s.halfRemoved = append(s.halfRemoved, volid)
		return fail("rbd rm '%s' error: Removing image: 19%% complete...", name.name)
	}
	delete(s.at(node), volid)
	v.leaveExtents(node)
	v.logFree()
	return nil
}

// freeOrLog removes a volume where PVE only logs a failure, and reports whether it succeeded.
func (l *Lab) freeOrLog(node, volid string) bool {
	err := l.freeVolume(node, volid)
	if err != nil {
		l.logf("%s", err)
	}
	return err == nil
}

// resizeVolume sets an image's size in bytes. A template's file is immutable.
func (l *Lab) resizeVolume(node, volid string, size int64) error {
	v, err := l.volume(node, volid)
	if err != nil {
		return err
	}
	if v.storage.kind == typeISCSI {
		return fail("volume resize is not possible on iscsi device")
	}
	if v.format == "subvol" && v.storage.kind == typeBtrfs {
		return fail("cannot resize subvolume - btrfs quotas are currently not supported")
	}
	if v.format != "raw" && v.format != "qcow2" && v.storage.kind != typeZFS {
		return fail("can't resize this image format")
	}
	if v.base && v.storage.path != "" {
		option := ""
		if l.has(resizePreallocation) {
			option = "'--preallocation=off' "
		}
		return fail("command '/usr/bin/qemu-img resize %s-f %s %s %d' failed: exit code 1", option, v.format, v.path(), size)
	}
	if v.storage.isLVM() {
		if err := v.storage.lock(node, StorageResize); err != nil {
			return err
		}
	}
	if err := v.checkGrowth(node, size); err != nil {
		return err
	}
	old := v.size
	v.size = v.storage.rounded(v.format, size)
	v.touch()
	v.logResize(node, old, size)
	return nil
}

// baseInUse reports whether linked clones depend on a volume.
func (l *Lab) baseInUse(volid string) bool {
	base, err := l.parseVolume(volid)
	if err != nil || !base.base {
		return false
	}
	s := l.storages[base.storageID]
	name := s.volumePath(base.vmid, base.file)
	for _, vols := range s.volumes {
		for _, v := range vols {
			if v.parent == name {
				return true
			}
		}
	}
	return false
}

// makeBase turns a volume into a base for linked clones, by renaming vm-… to base-… and ZFS's
// subvol-… to basevol-….
func (l *Lab) makeBase(node, volid string) (*volume, error) {
	v, err := l.volume(node, volid)
	if err != nil {
		return nil, err
	}
	if err := v.storage.lock(node, StorageConvert); err != nil {
		return nil, err
	}
	if v.base {
		return nil, fail("create_base not possible with base image")
	}
	if v.storage.kind == typeBtrfs && v.format == "subvol" {
		return v, nil // It keeps its name, so it never counts as a base.
	}
	prefix := "base-"
	if v.storage.kind == typeZFS && v.format == "subvol" {
		prefix = "basevol-"
	}
	if v.storage.kind == typeRBD {
		v.logSnapshot(node, "__base__")
	}
	_, rest, _ := strings.Cut(v.file, "-")
	return l.moveTo(node, v, strings.TrimSuffix(v.name, v.file)+prefix+rest)
}

// moveTo renames a volume within its storage.
func (l *Lab) moveTo(node string, v *volume, name string) (*volume, error) {
	parsed, err := v.storage.parse(name)
	if err != nil {
		return nil, err
	}
	vols := v.storage.at(node)
	if vols[v.storage.id+":"+name] != nil {
		return nil, fail("target volume '%s' already exists", parsed.file)
	}
	delete(vols, v.volid)
	oldFile := v.file
	v.volumeName, v.volid = parsed, v.storage.id+":"+name
	vols[v.volid] = v
	v.touch()
	v.logRename(oldFile)
	return v, nil
}

// cloneVolume creates a linked clone of a base volume for a guest.
func (l *Lab) cloneVolume(node, baseVolid string, vmid int) (*volume, error) {
	base, err := l.volume(node, baseVolid)
	if err != nil {
		return nil, err
	}
	s := base.storage
	if !base.base && !s.isSubvolumeImage(base.volumeName) {
		return nil, fail("clone_image only works on base images")
	}
	if err := s.lock(node, StorageAlloc); err != nil {
		return nil, err
	}
	format := "qcow2"
	if s.path == "" || s.isSubvolumeImage(base.volumeName) {
		format = base.format
	}
	file, err := s.freeName(node, vmid, format)
	if err != nil {
		return nil, err
	}
	full := file
	switch {
	case s.isSubvolumeImage(base.volumeName):
		full = s.volumePath(vmid, file)
	case s.path != "":
		full = fmt.Sprintf("%d/%s/%d/%s", base.vmid, base.file, vmid, file)
	case namesParents(s.kind):
		full = base.file + "/" + file
	}
	name, err := s.parse(full)
	if err != nil {
		return nil, err
	}
	if err := s.checkSpace(name); err != nil {
		return nil, err
	}
	v := s.put(node, name, base.size)
	v.contentID, v.unpacked = base.contentID, base.unpacked
	v.logClone(node, base)
	return v, nil
}

// renameVolume reassigns a volume to another guest, under that guest's next free name.
func (l *Lab) renameVolume(node, volid string, vmid int) (*volume, error) {
	v, err := l.volume(node, volid)
	if err != nil {
		return nil, err
	}
	if err := v.storage.lock(node, StorageRename); err != nil {
		return nil, err
	}
	file, err := v.storage.freeName(node, vmid, v.format)
	if err != nil {
		return nil, err
	}
	name := v.storage.volumePath(vmid, file)
	if v.parent != "" {
		name = v.parent + "/" + name
	}
	return l.moveTo(node, v, name)
}

// nameOn returns the file name that a volume gets when it is copied unchanged to another node's
// storage. PVE does not convert such a volume, and only ZFS can receive what ZFS sends.
func (v *volume) nameOn(s *storage) (string, error) {
	switch from := v.storage.kind; {
	case from == s.kind:
		return v.file, nil
	case !slices.Contains(s.formats(), v.format):
		return "", fail("unsupported format '%s' for storage type %s", v.format, s.kind)
	case from == typeZFS || s.kind == typeZFS, v.format != "qcow2" && len(v.snapshots) > 0:
		return "", fail("cannot migrate from storage type '%s' to '%s'", from, s.kind)
	}
	return s.fileName(strings.TrimSuffix(v.file, "."+v.format), v.format), nil
}

// Volume features by state (base, current or snap), as declared by the plugins for directories,
// Btrfs, thin LVM and RBD, ZFS, and LVM.
var (
	fileFeatures = map[string]map[string][]string{
		"snapshot": {"current": words("qcow2"), "snap": words("qcow2")},
		"clone":    {"base": words("qcow2 raw vmdk")},
		"template": {"current": words("qcow2 raw vmdk subvol")},
		"copy":     {"base": words("qcow2 raw vmdk"), "current": words("qcow2 raw vmdk"), "snap": words("qcow2")},
		"rename":   {"current": words("qcow2 raw vmdk")},
	}
	btrfsFeatures = map[string]map[string][]string{
		"snapshot": {"current": words("qcow2 raw subvol"), "snap": words("qcow2 raw subvol")},
		"clone":    {"base": words("qcow2 raw vmdk subvol"), "current": words("raw"), "snap": words("raw")},
		"template": {"current": words("qcow2 raw vmdk subvol")},
		"copy":     {"base": words("qcow2 raw vmdk subvol"), "current": words("qcow2 raw vmdk subvol"), "snap": words("qcow2 raw subvol")},
		"rename":   {"current": words("qcow2 raw vmdk")},
	}
	thinFeatures = map[string]map[string][]string{
		"snapshot": {"current": words("raw")},
		"clone":    {"base": words("raw"), "snap": words("raw")},
		"template": {"current": words("raw")},
		"copy":     {"base": words("raw"), "current": words("raw"), "snap": words("raw")},
		"rename":   {"current": words("raw")},
	}
	zfsFeatures = map[string]map[string][]string{
		"snapshot": {"current": words("raw subvol"), "snap": words("raw subvol")},
		"clone":    {"base": words("raw subvol")},
		"template": {"current": words("raw subvol")},
		"copy":     {"base": words("raw subvol"), "current": words("raw subvol")},
		"rename":   {"current": words("raw subvol")},
	}
	thickFeatures = map[string]map[string][]string{
		"snapshot": {"current": words("qcow2"), "snap": words("qcow2")},
		"copy":     {"current": words("raw qcow2"), "snap": words("qcow2")},
		"rename":   {"current": words("raw qcow2")},
	}
)

// volumeHas reports whether a volume supports a feature: snapshot, clone (linked), template, copy
// or rename.
func (l *Lab) volumeHas(feature, volid, snapshot string) bool {
	name, err := l.parseVolume(volid)
	if err != nil {
		return false
	}
	state := "current"
	switch {
	case snapshot != "":
		state = "snap"
	case name.base:
		state = "base"
	}
	features := thinFeatures
	switch s := l.storages[name.storageID]; {
	case s.kind == typeISCSI:
		features = lunFeatures
	case s.kind == typeBtrfs:
		features = btrfsFeatures
	case s.path != "":
		features = fileFeatures
	case s.kind == typeZFS:
		features = zfsFeatures
	case s.kind == typeLVM:
		features = thickFeatures
	}
	return slices.Contains(features[feature][state], name.format)
}
