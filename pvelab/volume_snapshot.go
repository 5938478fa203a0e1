package pvelab

import "slices"

// volumeSnapshot is a storage's record of a volume snapshot.
type volumeSnapshot struct {
	name string
	size int64
}

func (v *volume) snapshotIndex(name string) int {
	return slices.IndexFunc(v.snapshots, func(s volumeSnapshot) bool { return s.name == name })
}

// snapshotVolumes returns the existing volumes that a snapshot's configuration refers to.
func (l *Lab) snapshotVolumes(g *guest, snap guestConfig) []*volume {
	var list []*volume
	for _, key := range g.volumeKeys(snap) {
		d := parseDrive(snap[key])
		if v, err := l.volume(g.node, d.file()); err == nil && !d.isCDROM() {
			list = append(list, v)
		}
	}
	return list
}

func (l *Lab) takeVolumeSnapshots(g *guest, name string) {
	for _, v := range l.snapshotVolumes(g, g.snapshots[name]) {
		v.snapshots = append(v.snapshots, volumeSnapshot{name: name, size: v.size})
	}
}

func (l *Lab) deleteVolumeSnapshots(g *guest, name string) {
	for _, v := range l.snapshotVolumes(g, g.snapshots[name]) {
		if i := v.snapshotIndex(name); i >= 0 {
			v.snapshots = slices.Delete(v.snapshots, i, i+1)
		}
	}
}

// checkRollback rejects a rollback past a newer snapshot, which ZFS and volume chains do not
// support.
func (l *Lab) checkRollback(g *guest, name string) error {
	for _, v := range l.snapshotVolumes(g, g.snapshots[name]) {
		if v.storage.kind != typeZFS && !v.storage.chained() {
			continue
		}
		switch i := v.snapshotIndex(name); {
		case i < 0:
			return fail("can't rollback, snapshot '%s' does not exist on '%s'", name, v.volid)
		case i < len(v.snapshots)-1:
			return fail("can't rollback, '%s' is not most recent snapshot on '%s'", name, v.volid)
		}
	}
	return nil
}

// rollBackVolumes restores the volumes' sizes. A ZFS subvolume's quota is not part of its
// snapshots, and PVE 8.4 leaves it unchanged.
func (l *Lab) rollBackVolumes(g *guest, name string) {
	for _, v := range l.snapshotVolumes(g, g.snapshots[name]) {
		if i := v.snapshotIndex(name); i >= 0 && (v.format != "subvol" || l.has(quotaRollback)) {
			v.size = v.snapshots[i].size
		}
	}
}
