package pvelab

import "slices"

// volumeSnapshot is what a storage keeps of a snapshot of a volume.
type volumeSnapshot struct {
	name string
	size int64
}

func (v *volume) snapshotIndex(name string) int {
	return slices.IndexFunc(v.snapshots, func(s volumeSnapshot) bool { return s.name == name })
}

// snapshotVolumes are the volumes that a snapshot's configuration names, and that exist.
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

// checkRollback refuses what ZFS and volume chains cannot do: to go back past a newer
// snapshot.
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

// rollBackVolumes gives the volumes the sizes that they had. The quota of a ZFS
// subvolume is no part of its snapshots, and 8.4 leaves it as it is.
func (l *Lab) rollBackVolumes(g *guest, name string) {
	for _, v := range l.snapshotVolumes(g, g.snapshots[name]) {
		if i := v.snapshotIndex(name); i >= 0 && (v.format != "subvol" || l.has(quotaRollback)) {
			v.size = v.snapshots[i].size
		}
	}
}
