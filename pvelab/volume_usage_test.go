package pvelab_test

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// ctimeAndUse returns what the API reports of the only volume of VM 100.
func (l contentsLab) ctimeAndUse(storage string) (ctime, used string) {
	l.t.Helper()
	path := "/nodes/pve1/storage/" + storage + "/content"
	listed, err := l.Do(http.MethodGet, path, map[string]string{"vmid": "100"})
	if err != nil {
		l.t.Fatal(err)
	}
	single, err := l.Do(http.MethodGet, path+"/"+l.find("images", 100).ID, nil)
	if err != nil {
		l.t.Fatal(err)
	}
	return fmt.Sprint(listed.([]any)[0].(map[string]any)["ctime"]), fmt.Sprint(single.(map[string]any)["used"])
}

func TestCTimeAndUsedSpaceFollowTheStorageType(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{
		"dir":     "write: ctime used; sync:; resize: ctime; rollback: ctime used; idle:; ",
		"btrfs":   "write: ctime used; sync:; resize: ctime; rollback: ctime used; idle:; ",
		"lvmthin": "write:; sync:; resize:; rollback: ctime; idle:; ",
		"zfspool": "write:; sync: used; resize:; rollback: used; idle:; ",
		"rbd":     "write: used; sync:; resize:; rollback: used; idle:; ",
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := newContentsLab(t)
				storage, format := l.DiskStorage(kind), "raw"
				if kind == "dir" {
					format = "qcow2"
				}
				l.do(http.MethodPost, "/nodes/pve1/qemu", "vmid=100", "scsi0="+storage+":1,format="+format)
				l.do(http.MethodPost, "/nodes/pve1/qemu/100/snapshot", "snapname=empty")
				l.do(http.MethodPost, "/nodes/pve1/qemu/100/status/start")
				var got string
				note := func(step string, do func()) {
					ctime, used := l.ctimeAndUse(storage)
					time.Sleep(time.Minute)
					do()
					newCTime, newUsed := l.ctimeAndUse(storage)
					if got += step + ":"; newCTime != ctime {
						got += " ctime"
					}
					if newUsed != used {
						got += " used"
					}
					got += "; "
				}
				note("write", func() { l.write(100) })
				note("sync", func() {})
				note("resize", func() { l.do(http.MethodPut, "/nodes/pve1/qemu/100/resize", "disk=scsi0", "size=2G") })
				note("rollback", func() { l.do(http.MethodPost, "/nodes/pve1/qemu/100/snapshot/empty/rollback") })
				note("idle", func() {})
				if got != want {
					t.Errorf("these change:\n%s\nwant\n%s", got, want)
				}
			})
		})
	}
}

func TestRBDCountsTheObjectsWrittenSinceTheLastSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newContentsLab(t)
		storage := l.DiskStorage("rbd")
		want := func(when string, bytes int64) {
			_, text := l.ctimeAndUse(storage)
			if used, err := strconv.ParseFloat(text, 64); err != nil || int64(used) != bytes {
				t.Errorf("%s uses %s bytes, want %d", when, text, bytes)
			}
		}
		l.do(http.MethodPost, "/nodes/pve1/qemu", "vmid=100", "scsi0="+storage+":0.03125")
		if err := l.FillVolume("pve1", l.find("images", 100).ID, 30<<20); err != nil {
			t.Fatal(err)
		}
		want("a disk with data in each object", 32<<20)
		l.do(http.MethodPost, "/nodes/pve1/qemu/100/snapshot", "snapname=idle")
		want("a disk after a snapshot", 0)
		l.do(http.MethodDelete, "/nodes/pve1/qemu/100/snapshot/idle")
		l.do(http.MethodPost, "/nodes/pve1/qemu/100/template")
		want("a base image", 0)
		l.do(http.MethodDelete, "/nodes/pve1/qemu/100")
		l.do(http.MethodPost, "/nodes/pve1/qemu", "vmid=100", "efidisk0="+storage+":1")
		want("an EFI disk", l.find("images", 100).Size)
	})
}

func TestZFSAccountsForWritesWhenTheirVMStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newContentsLab(t)
		l.do(http.MethodPost, "/nodes/pve1/qemu", "vmid=100", "scsi0=local-zfs:1")
		l.do(http.MethodPost, "/nodes/pve1/qemu/100/status/start")
		l.write(100)
		_, running := l.ctimeAndUse("local-zfs")
		l.do(http.MethodPost, "/nodes/pve1/qemu/100/status/stop")
		if _, stopped := l.ctimeAndUse("local-zfs"); stopped == running {
			t.Errorf("the disk still uses %s bytes", stopped)
		}
	})
}
