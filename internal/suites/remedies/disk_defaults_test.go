package remedies

import (
	"net/http"
	"testing"
)

const diskAIO, diskCache = "disks.scsi1.aio", "disks.scsi1.cache"

// diskOn configures the data disk on a storage of a type.
func diskOn(storageType string) action {
	return func(u *user) { set("disks.scsi1.storage", u.lab.DiskStorage(storageType))(u) }
}

// rawDiskOn configures a VM that may be restarted, with a data disk.
func rawDiskOn(storageType string) action {
	return do(set("reboot", "auto", "disks.scsi1", object{"size_gib": 1, "format": "raw"}), diskOn(storageType))
}

// hasDiskOptions checks all options of the data disk but its size and its I/O thread, and that nothing is pending.
func hasDiskOptions(options string) action {
	return do(stores("scsi1", "[^,]+,"+options+"iothread=1,size=1G"), waitsFor())
}

func TestSpellingOutAStoragesDefaultChangesNothing(t *testing.T) {
	t.Parallel()
	for storageType, aio := range map[string]string{"dir": "io_uring", "lvmthin": "io_uring", "rbd": "io_uring", "lvm": "native"} {
		t.Run(storageType, func(t *testing.T) {
			t.Parallel()
			isNoOp := do(announces(), appliesQuietly, hasDiskOptions(""))
			story(t, vm, rawDiskOn(storageType), apply, later, set(diskAIO, aio, diskCache, "none"), isNoOp,
				set("description", "edited"), isNoOp, omit(diskAIO), omit(diskCache), isNoOp)
		})
	}
}

func TestAStoragesDefaultIsWrittenWhereItDoesNotApply(t *testing.T) {
	t.Parallel()
	migrates := do(set("node", "pve2"), func(u *user) { u.path = "/nodes/pve2/qemu/20000" })
	movedByHand := func(u *user) {
		do(post("move_disk", params{"disk": "scsi1", "storage": u.lab.DiskStorage("lvm"), "delete": 1}), later, diskOn("lvm"))(u)
	}
	for name, test := range map[string]struct {
		from, aio string
		edit      action
		want      string
	}{
		"same default":      {"lvmthin", "io_uring", do(diskOn("dir"), isNotTold("restart")), ""},
		"to LVM":            {"dir", "io_uring", do(diskOn("lvm"), planSays("restart")), "aio=io_uring,"},
		"from LVM":          {"lvm", "native", diskOn("dir"), "aio=native,"},
		"to Btrfs":          {"dir", "io_uring", diskOn("btrfs"), "cache=none,"},
		"on Btrfs":          {"btrfs", "threads", do(), "aio=threads,cache=none,"},
		"moved by hand":     {"dir", "io_uring", movedByHand, "aio=io_uring,"},
		"migrated":          {"lvmthin", "io_uring", do(migrates, isNotTold("is restarted")), "format=raw,"},
		"migrated from LVM": {"lvm", "native", do(migrates, diskOn("zfspool")), "aio=native,format=raw,"},
		"reinstalled":       {"dir", "io_uring", do(applied("reinstall.trigger", "1"), later, set("reinstall.trigger", "2")), "aio=io_uring,cache=none,"},
		"cached on Ceph":    {"rbd", "io_uring", set(diskCache, "writeback"), "aio=io_uring,cache=writeback,"},
		"other cache": {
			"lvm", "native",
			do(applied(diskCache, "writeback", diskAIO, "threads"), hasDiskOptions("cache=writeback,"), later, set(diskCache, "directsync")), "aio=threads,cache=directsync,",
		},
		"edited by hand": {"lvm", "native", func(u *user) {
			do(inPVE(http.MethodPut, u.path+"/config", params{"scsi1": configInPVE(u)["scsi1"] + ",aio=threads"}), later)(u)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, vm, rawDiskOn(test.from), apply, later, applied(diskAIO, test.aio, diskCache, "none"), later, test.edit, appliesQuietly, hasDiskOptions(test.want))
		})
	}
}

func TestARemovedAIODoesNotFollowTheDisk(t *testing.T) {
	t.Parallel()
	story(t, vm, rawDiskOn("dir"), applied(diskAIO, "io_uring"), later, omit(diskAIO), apply, later, diskOn("lvm"), appliesQuietly, hasDiskOptions(""))
}
