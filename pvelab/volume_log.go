package pvelab

import (
	"fmt"
	"path"
)

// extent is the unit in which LVM allocates, and the size of an RBD object.
const extent = 4 * mib

// logAlloc logs what the storage prints when it creates a volume of the requested size.
func (v *volume) logAlloc(node string, requested int64) {
	s, log := v.storage, v.storage.lab.logf
	switch {
	case s.isLVM():
		if requested != v.size {
			log("  Rounding up size to full physical extent %s", lvmSize(v.size))
		}
		s.logThinChange(node, fmt.Sprintf("  Logical volume \"%s\" created.", v.file))
		if s.kind == typeThin {
			v.logChanged()
		}
	case s.path == "" || v.format == "subvol" || s.isSubvolumeImage(v.volumeName):
	default:
		log("%s", formattingLine(v))
	}
}

// formattingLine returns what qemu-img prints when it creates an image.
func formattingLine(v *volume) string {
	switch v.format {
	case "raw":
		return fmt.Sprintf("Formatting '%s', fmt=raw size=%d preallocation=off", v.path(), v.size)
	case "vmdk":
		return fmt.Sprintf("Formatting '%s', fmt=vmdk size=%d compat6=off hwversion=undefined", v.path(), v.size)
	}
	layout, backing := "cluster_size=65536 extended_l2=off preallocation=metadata", ""
	if v.parent != "" {
		layout = "cluster_size=131072 extended_l2=on preallocation=metadata"
		if !v.storage.lab.has(extendedClusters) {
			layout = "cluster_size=65536 extended_l2=off"
		}
		backing = fmt.Sprintf(" backing_file=../%s backing_fmt=qcow2", v.parent)
	}
	return fmt.Sprintf("Formatting '%s', fmt=%s %s compression_type=zlib size=%d%s lazy_refcounts=off refcount_bits=16",
		v.path(), v.format, layout, v.size, backing)
}

// logClone logs the creation of a linked clone.
func (v *volume) logClone(node string, base *volume) {
	switch log := v.storage.lab.logf; {
	case v.storage.kind == typeRBD:
		log("clone %s: %s snapname __base__ to %s", base.name, base.file, v.file)
	case v.storage.path != "" && v.parent != "":
		log("clone %s: images, %s, %d to %s (base=../%s)", base.name, path.Base(v.volid), v.vmid, v.file, base.name)
	}
	v.logAlloc(node, v.size)
}

// logFree logs the removal of a volume with its snapshots.
func (v *volume) logFree() {
	log := v.storage.lab.logf
	switch {
	case v.storage.isLVM():
		for _, snap := range v.snapshots {
			log("  Logical volume \"%s\" successfully removed.", v.snapshotLV(snap.name))
		}
		log("  Logical volume \"%s\" successfully removed.", v.file)
	case v.storage.kind == typeRBD:
		if v.base || len(v.snapshots) > 0 {
			log("Removing all snapshots: 100%% complete...")
			log("Removing all snapshots: 100%% complete...done.")
		}
		v.logObjects("Removing image")
	}
}

// logObjects logs the progress of rbd through an image's objects, in up to 100 lines.
func (v *volume) logObjects(action string) {
	steps := min((v.size+extent-1)/extent, 100)
	for i := int64(1); i < steps; i++ {
		v.storage.lab.logf("%s: %d%% complete...", action, i*100/steps)
	}
	v.storage.lab.logf("%s: 100%% complete...done.", action)
}

// logRename logs that a volume has a new name.
func (v *volume) logRename(oldFile string) {
	if v.storage.isLVM() {
		v.storage.lab.logf("  Renamed \"%s\" to \"%s\" in volume group \"%s\"", oldFile, v.file, v.storage.config["vgname"])
		v.logChanged()
	}
}

func (v *volume) logChanged() {
	v.storage.lab.logf("  Logical volume %s changed.", v.storage.logicalVolume(v.volumeName))
}

// logSnapshot logs the creation of a snapshot.
func (v *volume) logSnapshot(node, name string) {
	switch v.storage.kind {
	case typeThin:
		v.storage.logThinChange(node, fmt.Sprintf("  Logical volume \"%s\" created.", v.snapshotLV(name)))
	case typeRBD:
		v.storage.lab.logf("Creating snap: 10%% complete...")
		v.storage.lab.logf("Creating snap: 100%% complete...done.")
	}
}

// logSnapshotRemoval logs the deletion of a snapshot.
func (v *volume) logSnapshotRemoval(name string) {
	switch v.storage.kind {
	case typeThin:
		v.storage.lab.logf("  Logical volume \"%s\" successfully removed.", v.snapshotLV(name))
	case typeRBD:
		v.storage.lab.logf("Removing snap: 100%% complete...done.")
	}
}

// logRollback logs a rollback. LVM-thin replaces the volume.
func (v *volume) logRollback(node string) {
	switch v.storage.kind {
	case typeThin:
		v.storage.lab.logf("  Logical volume \"%s\" successfully removed.", v.file)
		v.logAlloc(node, v.size)
	case typeRBD:
		v.logObjects("Rolling back to snapshot")
	}
}

// snapshotLV returns the name of the logical volume that holds a snapshot.
func (v *volume) snapshotLV(name string) string { return "snap_" + v.file + "_" + name }

// logResize logs that a volume has grown from the old size to at least the requested one.
func (v *volume) logResize(node string, old, requested int64) {
	s, log := v.storage, v.storage.lab.logf
	switch {
	case s.kind == typeRBD:
		log("Resizing image: 100%% complete...done.")
	case s.isLVM():
		if requested != v.size {
			log("  Rounding size to boundary between physical extents: %s.", lvmSize(v.size))
		}
		name := s.logicalVolume(v.volumeName)
		log("  Size of logical volume %s changed from %s (%d extents) to %s (%d extents).",
			name, lvmSize(old), old/extent, lvmSize(v.size), v.size/extent)
		s.logThinChange(node, fmt.Sprintf("  Logical volume %s successfully resized.", name))
	}
}

// logThinChange logs the result of lvcreate or lvextend. In an overcommitted thin pool, harmless
// warnings surround it, however empty the pool is.
func (s *storage) logThinChange(node, result string) {
	log, sum := s.lab.logf, s.provisioned(node)
	if s.kind != typeThin || sum <= s.total {
		log("%s", result)
		return
	}
	log("  WARNING: You have not turned on protection against thin pools running out of space.")
	log("  WARNING: Set activation/thin_pool_autoextend_threshold below 100 to trigger automatic extension of thin pools before they get full.")
	log("%s", result)
	// The pool has three quarters of its volume group.
	group, detail := s.total/3*4-extent, ""
	if sum > group {
		detail = fmt.Sprintf(" and the size of whole volume group (%s)", lvmSize(group))
	}
	log("  WARNING: Sum of all thin volume sizes (%s) exceeds the size of thin pool %s/%s%s.",
		lvmSize(sum), s.config["vgname"], s.config["thinpool"], detail)
}

// lvmSize formats a size as LVM does, with "<" if two decimals round it up.
func lvmSize(bytes int64) string {
	size, unit := float64(bytes)/mib, "MiB"
	for _, next := range []string{"GiB", "TiB"} {
		if size >= 1024 {
			size, unit = size/1024, next
		}
	}
	prefix := ""
	if hundredths := size * 100; float64(int64(hundredths+0.5)) > hundredths {
		prefix = "<"
	}
	return fmt.Sprintf("%s%.2f %s", prefix, size, unit)
}
