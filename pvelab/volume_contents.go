package pvelab

import "slices"

// VolumeContents identifies the data in a volume, whatever its name. No number is ever reused.
type VolumeContents struct {
	// Disk follows the data through renames, moves, migrations, backups and restores. An empty
	// volume, a clone and an imported image each get a new one.
	Disk int
	// Write is the last [Lab.WriteVolume], or 0 if there was none. A rollback and a restore bring
	// back that of the snapshot or backup.
	Write int
}

// Volume is an image or a file on a storage.
type Volume struct {
	// ID is the volume id, such as local-lvm:vm-100-disk-0.
	ID string
	// Node is empty on a shared storage.
	Node string
	// Content is the content type. That of a container's volume is images too.
	Content string
	// VMID is the owner, or 0.
	VMID int
	// Size is in bytes.
	Size     int64
	Contents VolumeContents
	// OSTemplate is the volume id of what was unpacked into a container's root volume.
	OSTemplate string
	// Damaged is set for a copy that has lost data, because its storage ran full. The API does not show that.
	Damaged bool
	// HasOldData is set for a volume on thick LVM that was created empty, but has the data of a deleted one.
	HasOldData bool
}

// Volumes returns what is on all storages, whether or not the API can reach it, ordered by storage,
// node and ID. It omits the [Lab.Replicas].
func (l *Lab) Volumes() []Volume { return l.listVolumes(false) }

// Replicas is like [Lab.Volumes] for the copies that replication keeps, or has left, on other nodes than
// their guests'.
func (l *Lab) Replicas() []Volume { return l.listVolumes(true) }

func (l *Lab) listVolumes(replicas bool) (all []Volume) {
	l.locked(func() {
		for _, id := range l.storageIDs() {
			places := l.storages[id].volumes
			for _, node := range sortedKeys(places) {
				for _, volid := range sortedKeys(places[node]) {
					v := places[node][volid]
					if l.isReplica(node, v) != replicas {
						continue
					}
					all = append(all, Volume{ID: volid, Node: node, Content: v.content, VMID: v.vmid, Size: v.size, Contents: v.contents, OSTemplate: v.unpacked, Damaged: v.isDamaged, HasOldData: v.hasOldData})
				}
			}
		}
	})
	return all
}

// WriteVolume changes the data in a volume on a node, as its guest would. It fails if there is no
// such volume.
func (l *Lab) WriteVolume(node, volid string) (err error) {
	l.locked(func() {
		var v *volume
		if v, err = l.volume(node, volid); err == nil {
			v.write(node)
		}
	})
	return err
}

// VolumeSnapshots returns the names of the snapshots inside a volume, oldest first, or nil if there is no
// such volume. No call of the API lists them, and they can outlive the guest that took them.
func (l *Lab) VolumeSnapshots(node, volid string) (names []string) {
	l.locked(func() {
		if v, err := l.volume(node, volid); err == nil {
			for _, snapshot := range v.snapshots {
				names = append(names, snapshot.name)
			}
		}
	})
	return names
}

// LostSince returns the volumes of an earlier [Lab.Volumes] whose contents are in no volume now,
// because they were deleted or overwritten. Snapshots and backups do not count as having them.
func (l *Lab) LostSince(earlier []Volume) []Volume {
	present := map[VolumeContents]bool{}
	for _, v := range l.Volumes() {
		present[v.Contents] = true
	}
	return slices.DeleteFunc(slices.Clone(earlier), func(v Volume) bool { return present[v.Contents] })
}

// ReadVolume returns the bytes of a file that was uploaded or downloaded, such as a seed. Other
// volumes have none.
func (l *Lab) ReadVolume(node, volid string) (content []byte, err error) {
	l.locked(func() {
		var v *volume
		if v, err = l.volume(node, volid); err == nil {
			content = append(content, v.data...)
		}
	})
	return content, err
}
