package pvelab

// FillVolume sets how many bytes of a volume on a node are data, up to its size. The rest are zeros, which take no space
// on a thin storage. It fails if there is no such volume, or the storage has no room.
func (l *Lab) FillVolume(node, volid string, bytes int64) (err error) {
	l.locked(func() {
		var v *volume
		if v, err = l.volume(node, volid); err == nil {
			err = v.fill(node, bytes)
		}
	})
	return err
}

// taken returns the space that a volume takes from its storage.
func (v *volume) taken() int64 {
	if v.isInflated || v.content == "images" && v.storage.reserves(v.volumeName) {
		return v.size
	}
	return v.used + v.filled
}

// fill sets the amount of data in a volume, if its storage has room for that.
func (v *volume) fill(node string, bytes int64) error {
	before := v.filled
	v.filled = min(max(bytes, 0), v.size)
	writes := v.filled > before || v.isInflated
	if s := v.storage; writes && !s.reserves(v.volumeName) && s.used(node) == s.total {
		v.filled = before
		return fail("error writing '%s': No space left on device", v.path())
	}
	return nil
}

// copyFrom writes the data of another volume into a new one. Only a mirror waits for the page cache, and qemu-img
// bypasses it on ZFS.
func (v *volume) copyFrom(node string, source *volume, isMirror bool) error {
	v.isDamaged, v.hasOldData = source.isDamaged, source.hasOldData
	if isMirror || v.storage.kind == typeZFS {
		return v.fill(node, source.filled)
	}
	return v.fillUnflushed(node, source.filled)
}

// unflushedBytes is how much a client of NFS or SMB accepts before it passes on that the server is full.
const unflushedBytes = 1 * gib

// fillUnflushed is fill for a tool that writes an image through the page cache, and does not check a flush. A local
// file system rejects such a write at once, and a block device never does.
func (v *volume) fillUnflushed(node string, bytes int64) error {
	s := v.storage
	isBlock := s.kind == typeThin || s.kind == typeZFS && !s.reserves(v.volumeName)
	isRemote := s.kind == "nfs" || s.kind == "cifs"
	if excess := min(bytes, v.size) - (s.total - s.used(node)); isBlock || isRemote && excess <= unflushedBytes {
		v.fillThroughCache(node, bytes)
		return nil
	}
	return v.fill(node, bytes)
}

// isLoopMounted reports whether a container's volume is an image file, which PVE mounts through a loop device. The file
// is sparse, so the file system in it accepts writes for which the storage has no room.
func (v *volume) isLoopMounted() bool { return v.storage.path != "" && v.format == "raw" }

// fillThroughCache writes data into a new volume of a storage that drops what does not fit.
// qemu-img, dd, tar and rsync write to the page cache, and do not wait for the result.
func (v *volume) fillThroughCache(node string, bytes int64) {
	bytes = min(bytes, v.size)
	v.filled = min(bytes, v.storage.total-v.storage.used(node))
	v.isDamaged = v.isDamaged || v.filled < bytes
}

// receive is like copyFrom, and removes the volume if the copy fails.
func (v *volume) receive(node string, source *volume, isMirror bool) error {
	err := v.copyFrom(node, source, isMirror)
	if err != nil {
		delete(v.storage.at(node), v.volid)
	}
	return err
}

// receiveFiles is like receive for the files of a container's volume, which rsync copies.
func (v *volume) receiveFiles(node string, source *volume) error {
	if !v.isLoopMounted() {
		return v.receive(node, source, false)
	}
	v.isDamaged = source.isDamaged
	v.fillThroughCache(node, source.filled)
	return nil
}

// inflates reports whether the migration allocates all of a volume on a storage. Unlike a clone or a move, its mirror
// does not know that the target is empty. It writes the zeros, which a thin pool stores even if the drive has discard.
func (v localVolume) inflates(s *storage) bool {
	return v.mirrored && s.kind == typeThin
}

// restore writes the data of a backup into a new disk. vma reports a full storage unless that is a thin pool, and its
// disks take space only there.
func (v *volume) restore(node string, saved savedVolume, isFromPBS bool) error {
	v.hasOldData = false
	switch s := v.storage; {
	case !isFromPBS && s.kind != typeThin:
		return nil
	case s.kind == typeZFS && s.lab.has(uncachedZvolRestores):
		return v.fill(node, saved.filled)
	}
	return v.fillUnflushed(node, saved.filled)
}

// leaveExtents records that a volume was deleted. Thick LVM hands its data to a later volume, unless saferemove is set.
func (v *volume) leaveExtents(node string) {
	hasData := v.filled > 0 || v.contents.Write != 0
	if s := v.storage; s.kind == typeLVM && s.config["saferemove"] != "1" && hasData {
		s.hasOldData[s.place(node)] = true
	}
}

// restoreFiles is like restore for a container's volume, which also takes space behind a loop device.
func (v *volume) restoreFiles(node string, saved savedVolume) {
	if v.storage.kind == typeThin || v.isLoopMounted() {
		v.fillThroughCache(node, saved.filled)
	}
}
