package pvelab

import "time"

// freeMissing returns the error of freeing a volume that does not exist. Most storages have none.
func (s *storage) freeMissing(v volumeName) error {
	switch {
	case s.kind == typeLVM:
		return fail("lvremove '%[1]s' error:   Failed to find logical volume \"%[1]s\"", s.logicalVolume(v))
	case s.kind == typeRBD:
		return s.errNoSize(v)
	case s.path != "":
		s.lab.logf("disk image '%s' does not exist", s.pathOf(v))
	}
	return nil
}

// errNoSize returns the error of reading the size of a volume that does not exist.
func (s *storage) errNoSize(v volumeName) error {
	switch s.kind {
	case typeLVM, typeThin:
		return fail("can't get size of '%s':   Failed to find logical volume \"%s\"", s.pathOf(v), s.logicalVolume(v))
	case typeZFS:
		return fail("zfs error: cannot open '%s': dataset does not exist", s.dataset(v))
	case typeRBD:
		return fail("rbd error: rbd: error opening image %s: (2) No such file or directory", v.file)
	}
	return fail("volume_size_info on '%s:%s' failed - no format", s.id, v.name)
}

// zvolTimeout is how long a task waits for the device of a ZFS volume.
const zvolTimeout = 300 * time.Second

// attachable looks up an existing volume for a VM's drive. If it is missing, the error is that of
// activating it.
func (l *Lab) attachable(node, volid string) (*volume, error) {
	v, err := l.volume(node, volid)
	name, nameErr := l.parseVolume(volid)
	if err == nil || nameErr != nil {
		return v, err
	}
	s := l.storages[name.storageID]
	if !s.enabled(node) || !s.active() {
		return nil, err
	}
	switch s.kind {
	case typeThin:
		return nil, fail("no such logical volume %s", s.logicalVolume(name))
	case typeLVM:
		return nil, fail("can't activate LV '%s':   Failed to find logical volume \"%s\"", s.pathOf(name), s.logicalVolume(name))
	case typeZFS:
		timeout := lockTimeout
		if w := l.storageLocks.worker; w != nil && !w.instant {
			if w.taskType != "" {
				timeout = zvolTimeout
			}
			w.delay += timeout
		}
		return nil, errNoZvol(name.file, timeout)
	case typeRBD:
		return nil, s.errNoSize(name)
	}
	return nil, err
}

// reserves reports whether a volume takes its whole size from the storage at once.
func (s *storage) reserves(v volumeName) bool {
	return s.kind == typeLVM || s.kind == typeZFS && v.format == "raw" && s.config["sparse"] != "1"
}

// unreserved returns the number of bytes that no volume has reserved on a node.
func (s *storage) unreserved(node string) int64 {
	free := s.total
	for _, v := range s.at(node) {
		if s.reserves(v.volumeName) {
			free -= v.size
		} else {
			free -= v.filled
		}
	}
	return free
}

// checkSize returns the error of creating a volume of a size that the storage cannot provide.
func (s *storage) checkSize(node string, v volumeName, size int64) error {
	switch {
	case size == 0 && s.isLVM():
		option := "size"
		if s.kind == typeThin {
			option = "virtualsize"
		}
		s.lab.logf("  --%s may not be zero.", option)
		return fail("lvcreate '%s' error:   Run `lvcreate --help' for more information.", s.logicalVolume(v))
	case !s.reserves(v) || size <= s.unreserved(node):
		return nil
	case s.kind == typeZFS:
		return fail("zfs error: cannot create '%s': out of space", s.dataset(v))
	}
	return s.errGroupFull(v, s.unreserved(node), size)
}

func (s *storage) errGroupFull(v volumeName, free, size int64) error {
	return fail("lvcreate '%s' error:   Volume group \"%s\" has insufficient free space (%d extents): %d required.",
		s.logicalVolume(v), s.config["vgname"], free/extent, s.rounded(v.format, size)/extent)
}

// checkGrowth returns the error of growing a volume by more than the storage can provide.
func (v *volume) checkGrowth(node string, size int64) error {
	s, more := v.storage, v.storage.rounded(v.format, size)-v.size
	if more <= 0 {
		return nil
	}
	free := s.unreserved(node)
	switch full := s.lab.storageFull(s.id); {
	case full && !s.reserves(v.volumeName):
		return s.checkSpace(v.volumeName)
	case full:
		free = 0
	case !s.reserves(v.volumeName) || more <= free:
		return nil
	}
	if s.kind == typeZFS {
		return fail("zfs error: cannot set property for '%s': size is greater than available space", s.dataset(v.volumeName))
	}
	return fail("error resizing volume '%s':   Insufficient free space: %d extents needed, but only %d available", v.path(), more/extent, free/extent)
}

// errSnapshotExists returns the error of taking a snapshot whose name the volume already has, from a
// guest that used it earlier. A qcow2 file accepts the name twice.
func (v *volume) errSnapshotExists(name string) error {
	switch s := v.storage; {
	case v.snapshotIndex(name) < 0:
	case s.kind == typeThin:
		return fail("lvcreate snapshot '%[1]s/%[2]s' error:   Logical Volume \"%[2]s\" already exists in volume group \"%[1]s\" ",
			s.config["vgname"], v.snapshotLV(name))
	case s.kind == typeZFS:
		return fail("zfs error: cannot create snapshot '%s@%s': dataset already exists ", s.dataset(v.volumeName), name)
	case s.kind == typeRBD:
		return fail("rbd snapshot '%s' error: Creating snap: 0%% complete...failed. ", v.file)
	}
	return nil
}
