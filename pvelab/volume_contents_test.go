package pvelab_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"terraform-provider-proxmox/pvelab"
)

// contentsLab follows the contents of volumes through API calls.
type contentsLab struct {
	*pvelab.Lab
	t *testing.T
}

func newContentsLab(t *testing.T) contentsLab {
	t.Helper()
	lab, err := pvelab.New(pvelab.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = lab.Close() })
	return contentsLab{lab, t}
}

// do makes a call whose parameters are written as name=value.
func (l contentsLab) do(method, path string, params ...string) {
	l.t.Helper()
	named := map[string]string{}
	for _, each := range params {
		name, value, _ := strings.Cut(each, "=")
		named[name] = value
	}
	if _, err := l.Do(method, path, named); err != nil {
		l.t.Fatal(err)
	}
}

func (l contentsLab) find(content string, vmid int) pvelab.Volume {
	l.t.Helper()
	found := slices.DeleteFunc(l.Volumes(), func(v pvelab.Volume) bool { return v.Content != content || v.VMID != vmid })
	if len(found) != 1 {
		l.t.Fatalf("guest %d has %v, want one volume", vmid, found)
	}
	return found[0]
}

func (l contentsLab) write(vmid int) pvelab.VolumeContents {
	l.t.Helper()
	v := l.find("images", vmid)
	if err := l.WriteVolume(v.Node, v.ID); err != nil {
		l.t.Fatal(err)
	}
	return l.find("images", vmid).Contents
}

func (l contentsLab) want(after string, vmid int, want pvelab.VolumeContents) {
	l.t.Helper()
	if got := l.find("images", vmid); got.Contents != want {
		l.t.Errorf("after %s, %s contains %v, want %v", after, got.ID, got.Contents, want)
	}
}

func TestContentsFollowTheData(t *testing.T) {
	t.Parallel()
	for kind, guest := range map[string]struct{ create, move, restore []string }{
		"qemu": {[]string{"scsi0=local-lvm:1"}, []string{"move_disk", "disk=scsi0"}, []string{"archive="}},
		"lxc": {
			[]string{"rootfs=local-lvm:1", "ostemplate=local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"},
			[]string{"move_volume", "volume=rootfs"},
			[]string{"ostemplate=", "restore=1"},
		},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			l := newContentsLab(t)
			first, second := "/nodes/pve1/"+kind, "/nodes/pve2/"+kind
			l.do("POST", first, append(guest.create, "vmid=100")...)
			written, start := l.write(100), l.Volumes()

			l.do("POST", first+"/100/"+guest.move[0], guest.move[1], "storage=local-zfs", "delete=1")
			l.want("a move", 100, written)
			l.do("POST", first+"/100/snapshot", "snapname=before")
			l.do("POST", first+"/100/migrate", "target=pve2")
			l.want("a migration", 100, written)
			if moves := l.NodeChanges(); len(moves) != 1 || moves[0].VMID != 100 || moves[0].From != "pve1" || moves[0].To != "pve2" {
				t.Errorf("the node changes are %v", moves)
			}
			if lost := l.LostSince(start); len(lost) != 0 {
				t.Errorf("%v count as lost", lost)
			}

			later, beforeRollback := l.write(100), l.Volumes()
			if later.Disk != written.Disk || later.Write == written.Write {
				t.Errorf("a write changed %v to %v", written, later)
			}
			l.do("POST", second+"/100/snapshot/before/rollback")
			l.want("a rollback", 100, written)
			if lost := l.LostSince(beforeRollback); len(lost) != 1 || lost[0].Contents != later {
				t.Errorf("the rollback lost %v, want %v", lost, later)
			}

			l.do("POST", second+"/100/clone", "newid=101", "full=1")
			if clone := l.find("images", 101).Contents; clone.Disk == written.Disk || clone.Write != 0 {
				t.Errorf("the clone of %v contains %v", written, clone)
			}

			l.do("POST", "/nodes/pve2/vzdump", "vmid=100", "storage=local")
			l.do("DELETE", second+"/100")
			if lost := l.LostSince(start); len(lost) != 1 || lost[0].Contents != written {
				t.Errorf("the destroy lost %v, want %v", lost, written)
			}
			archive := guest.restore[0] + l.find("backup", 100).ID
			l.do("POST", second, append(guest.restore[1:], archive, "vmid=100", "storage=local-lvm")...)
			l.want("a restore", 100, written)
		})
	}
}

func TestContentsAreNotReusedWithTheirName(t *testing.T) {
	t.Parallel()
	l := newContentsLab(t)
	l.do("POST", "/nodes/pve1/qemu", "vmid=100", "scsi0=local-lvm:1")
	l.do("POST", "/nodes/pve1/qemu", "vmid=101")
	first := l.find("images", 100)
	l.do("POST", "/nodes/pve1/qemu/100/move_disk", "disk=scsi0", "target-vmid=101")
	l.want("a rename", 101, first.Contents)
	l.do("PUT", "/nodes/pve1/qemu/100/config", "scsi0=local-lvm:1")
	if second := l.find("images", 100); second.ID != first.ID || second.Contents == first.Contents {
		t.Errorf("%v was followed by %v", first, second)
	}
}

func TestInProcessLabRunsOnAFakeClock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newContentsLab(t)
		client := &http.Client{Transport: l.StartInProcess()}
		id, secret := l.Token("full")
		post := func(url, form string) (*http.Response, error) {
			req, _ := http.NewRequest(http.MethodPost, url, strings.NewReader(form))
			req.Header.Set("Authorization", "PVEAPIToken="+id+"="+secret)
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			return client.Do(req)
		}
		const clone = "https://pve2:8006/api2/json/nodes/pve1/qemu/9001/clone"
		if resp, err := post(clone, "newid=9000"); err != nil || !strings.Contains(resp.Status, "already exists") {
			t.Errorf("the response is %v, %v", resp, err)
		}
		if _, err := l.Faults().Add(pvelab.Fault{Path: ".*/clone", Drop: pvelab.DropAfter}); err != nil {
			t.Fatal(err)
		}
		if _, err := post(clone, "newid=100&full=1"); err == nil {
			t.Error("the response was not dropped")
		}
		time.Sleep(time.Hour)
		if slots := l.Contents(100); slots["virtio0"] == "" {
			t.Errorf("the clone has %v", slots)
		}
	})
}

func TestSnapshotOutlivesItsVMInAnotherGuestsVolume(t *testing.T) {
	t.Parallel()
	lab := newContentsLab(t)
	lab.do("POST", "/nodes/pve1/qemu", "vmid=100", "scsi0=local-zfs:1")
	volid := lab.find("images", 100).ID
	lab.do("POST", "/nodes/pve1/qemu", "vmid=101", "scsi0="+volid)
	lab.do("POST", "/nodes/pve1/qemu/101/snapshot", "snapname=kept")
	lab.do("POST", "/nodes/pve1/qemu/101/snapshot", "snapname=deleted")
	lab.do("DELETE", "/nodes/pve1/qemu/101/snapshot/deleted")
	lab.do("DELETE", "/nodes/pve1/qemu/101")
	if got := lab.VolumeSnapshots("pve1", volid); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("the volume has the snapshots %q, want only kept", got)
	}
}
