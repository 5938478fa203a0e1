package pvelab

import "time"

// zfsSyncInterval is how long ZFS collects writes before it accounts for their space.
const zfsSyncInterval = 5 * time.Second

// touch renews the ctime of a file, which is the time of its inode's last change. That of a logical volume is its
// creation time.
func (v *volume) touch() {
	if v.storage.path != "" {
		v.ctime = v.storage.lab.clock.Now().Unix()
	}
}

// write changes the data in a volume on a node. The writes of a guest that has stopped are accounted for.
func (v *volume) write(node string) {
	l := v.storage.lab
	if v.isActiveOn(node) {
		v.usedUntilSync, v.syncsAt, v.writtenOn = v.reportedUse(), time.Now().Add(l.clock.scale(zfsSyncInterval)), node
	}
	v.contents.Write = int(l.contentSerial.Add(1))
	v.touch()
}

// reportedUse returns the used space that the API reports. It depends on the contents, so a copy has that of its
// source, and all empty volumes of a size have the same.
func (v *volume) reportedUse() int64 {
	unit, empty, filled := int64(4096), v.used, v.filled
	switch s := v.storage; {
	case s.isLVM() && v.format == "raw", s.path != "" && v.format == "subvol":
		return 0
	case s.kind == typeZFS && time.Now().Before(v.syncsAt) && v.isActiveOn(v.writtenOn):
		return v.usedUntilSync
	case s.kind == typeRBD && (v.base || len(v.snapshots) > 0 && v.snapshots[len(v.snapshots)-1].contents == v.contents):
		return 0 // It counts only what was written since the last snapshot, which a base image has too.
	case s.kind == typeRBD: // It counts whole objects.
		unit, empty = cephObjectSize, 0
		filled = (filled + unit - 1) / unit * unit
	}
	if filled > 0 {
		return min(v.size, filled+unit*int64(v.contents.Write))
	}
	if v.contents.Write == 0 {
		return empty
	}
	return empty + min(v.size, unit*(1+int64(v.contents.Write)%max(v.size/unit-1, 1)))
}
