package pvelab

import (
	"slices"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// volumeSnapshot is a storage's record of a volume snapshot.
type volumeSnapshot struct {
	name      string
	size      int64
	contents  VolumeContents
	contentID string
}

func (v *volume) snapshotIndex(name string) int {
	return slices.IndexFunc(v.snapshots, func(s volumeSnapshot) bool { return s.name == name })
}

// snapshotVolumes returns the existing volumes that a snapshot's configuration refers to.
func (l *Lab) snapshotVolumes(g *guest, snap guestConfig) []*volume {
	var list []*volume
	for _, key := range inSlotOrder(g.volumeKeys(snap)) {
		d := guestconf.ParseDrive(snap[key])
		if v, err := l.volume(g.node, d.File()); err == nil && !d.IsCDROM() {
			list = append(list, v)
		}
	}
	return list
}

// takeVolumeSnapshots takes a snapshot of each volume in snap. If one fails, it deletes those that
// it took.
func (l *Lab) takeVolumeSnapshots(g *guest, name string, snap guestConfig) error {
	var taken []*volume
	for _, key := range inSlotOrder(g.volumeKeys(snap)) {
		d := guestconf.ParseDrive(snap[key])
		if d.IsCDROM() {
			continue
		}
		if g.kind == kindQemu {
			l.logf("snapshotting 'drive-%s' (%s)", key, d.File())
		}
		v, err := l.volume(g.node, d.File())
		if err != nil {
			continue
		}
		if err := v.errSnapshotExists(name); err != nil {
			if v.storage.kind == typeRBD {
				l.logf("Creating snap: 0%% complete...failed.")
			}
			l.logf("snapshot create failed: starting cleanup")
			for _, other := range taken {
				other.deleteSnapshot(name)
			}
			return err
		}
		v.snapshots, taken = append(v.snapshots, volumeSnapshot{name: name, size: v.size, contents: v.contents, contentID: v.contentID}), append(taken, v)
		if v.format == "qcow2" {
			v.touch()
		}
		v.logSnapshot(g.node, name)
	}
	return nil
}

func (l *Lab) deleteVolumeSnapshots(g *guest, name string) {
	for _, v := range l.snapshotVolumes(g, g.snapshots[name]) {
		v.deleteSnapshot(name)
	}
}

func (v *volume) deleteSnapshot(name string) {
	if i := v.snapshotIndex(name); i >= 0 {
		v.snapshots = slices.Delete(v.snapshots, i, i+1)
		v.logSnapshotRemoval(name)
	}
}

// checkTPMSnapshot rejects the deletion of the snapshot on which a running VM's TPM state is based, if that is a
// volume chain.
func (l *Lab) checkTPMSnapshot(g *guest, name string) error {
	volid := guestconf.ParseDrive(g.conf["tpmstate0"]).File()
	if g.run == nil || g.conf["parent"] != name || volid != guestconf.ParseDrive(g.snapshots[name]["tpmstate0"]).File() {
		return nil
	}
	if v, err := l.volume(g.node, volid); err == nil && v.format == "qcow2" && v.storage.chained() {
		return fail("top-most snapshot of TPM state '%s' on storage with 'snapshot-as-volume-chain' cannot be removed while the VM is running.", volid)
	}
	return nil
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

// rollBackVolumes restores the volumes' contents and sizes. A ZFS subvolume's quota is not part of
// its snapshots, and PVE 8.4 leaves it unchanged.
func (l *Lab) rollBackVolumes(g *guest, name string) {
	for _, v := range l.snapshotVolumes(g, g.snapshots[name]) {
		i := v.snapshotIndex(name)
		if i < 0 {
			continue
		}
		v.contents, v.contentID = v.snapshots[i].contents, v.snapshots[i].contentID
		v.ctime = l.clock.Now().Unix() // LVM creates the volume again.
		if v.format != "subvol" || l.has(quotaRollback) {
			v.size = v.snapshots[i].size
			v.logRollback(g.node)
		}
	}
}
