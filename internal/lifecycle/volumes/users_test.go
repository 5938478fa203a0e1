package volumes

import (
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// runUntil is like run, but calls do before the first request that matches. The test fails if none does.
func (l volumeLab) runUntil(matches func(*http.Request) bool, do func()) *proxmox.Client {
	var isDone atomic.Bool
	l.t.Cleanup(func() {
		if !isDone.Load() {
			l.t.Error("the awaited request was not sent")
		}
	})
	return clienttest.OnLab(l.t, l.Lab, func(next http.RoundTripper) http.RoundTripper {
		return transportFunc(func(req *http.Request) (*http.Response, error) {
			if matches(req) && isDone.CompareAndSwap(false, true) {
				do()
			}
			return next.RoundTrip(req)
		})
	})
}

// addGuest creates a guest of the type "qemu" or "lxc", with further settings, and returns its path.
func (l volumeLab) addGuest(node, kind string, vmid int, pairs ...string) string {
	l.t.Helper()
	if kind == "lxc" {
		pairs = append(pairs, "ostemplate", pvetest.OldTemplate, "rootfs", "local-lvm:1")
	}
	l.do("POST", "/nodes/"+node+"/"+kind, append(pairs, "vmid", strconv.Itoa(vmid))...)
	return "/nodes/" + node + "/" + kind + "/" + strconv.Itoa(vmid)
}

// loseNodeWith takes pve2 offline, with guest 20002 of the given type.
func (l volumeLab) loseNodeWith(kind string) {
	l.t.Helper()
	l.addGuest("pve2", kind, 20002)
	pvetest.NoError(l.t, l.Faults().NodeOffline("pve2"))
}

func (l volumeLab) fail(path string, status int, text string) {
	l.t.Helper()
	labtest.Inject(l.t, l.Lab, pvelab.Fault{Method: http.MethodGet, Path: path, Status: status, Text: text, Times: -1})
}

func markerOf(vmid int) string { return records.Marker{UID: records.NewUID(), VMID: vmid}.String() }

// TestWhoUsesAVolume checks whether VM 20001 may attach a volume, and whether the volume may be deleted.
func TestWhoUsesAVolume(t *testing.T) {
	t.Parallel()
	noteUser := func(l volumeLab, vmid int) {
		pvetest.NoError(l.t, RecordVolumeUser(l.t.Context(), l.run(), l.v.ID(), vmid))
	}
	for name, test := range map[string]struct {
		isLocal        bool
		prepare        func(volumeLab)
		attach, delete string
	}{
		"the VM itself": {prepare: func(l volumeLab) { l.addGuest("pve1", "qemu", 20001, "scsi1", l.v.ID()) }, delete: "(scsi1)"},
		"a container on another node": {
			prepare: func(l volumeLab) { l.addGuest("pve2", "lxc", 20002, "mp0", l.v.ID()+",mp=/data") }, attach: "(mp0)", delete: "(mp0)",
		},
		"a container that only names it": {prepare: func(l volumeLab) { l.addGuest("pve1", "lxc", 20002, "description", "x,"+l.v.ID()+",x") }},
		"another node's local volume of the same name": {isLocal: true, prepare: func(l volumeLab) {
			l.do("POST", "/nodes/pve2/storage/local-lvm/content", "vmid", "20000", "filename", "vm-20000-disk-0", "size", "1G")
			l.addGuest("pve2", "lxc", 20002, "mp0", l.v.ID()+",mp=/data")
		}},
		"a snapshot": {isLocal: true, prepare: func(l volumeLab) {
			path := l.addGuest("pve1", "qemu", 20002, "scsi1", l.v.ID())
			l.do("POST", path+"/snapshot", "snapname", "old")
			l.do("PUT", path+"/config", "delete", "scsi1")
		}, attach: "(snapshot old)", delete: "(snapshot old)"},
		"the holder's own snapshot": {isLocal: true, prepare: func(l volumeLab) { l.do("POST", holderPath+"/snapshot", "snapname", "old") }},
		"a VM that cannot be read": {prepare: func(l volumeLab) {
			l.fail(l.addGuest("pve1", "qemu", 20002)+"/(pending|config)", http.StatusInternalServerError, "not now")
		}, attach: "not now", delete: "not now"},
		"a container that cannot be read": {prepare: func(l volumeLab) {
			l.fail(l.addGuest("pve1", "lxc", 20002)+"/(pending|config)", http.StatusInternalServerError, "not now")
		}, attach: "not now", delete: "not now"},
		"a container that has just left the token's pool": {prepare: func(l volumeLab) {
			l.fail(l.addGuest("pve1", "lxc", 20002)+"/.*", http.StatusForbidden, "Permission check failed (/vms/20002, VM.Audit)")
		}},
		"a VM on a lost node":        {prepare: func(l volumeLab) { l.loseNodeWith("qemu") }, delete: "20002"},
		"a container on a lost node": {prepare: func(l volumeLab) { l.loseNodeWith("lxc") }, delete: "20002"},
		"its last user on a lost node": {prepare: func(l volumeLab) {
			noteUser(l, 20002)
			l.loseNodeWith("qemu")
		}, attach: "cannot check whether VM 20002 still uses", delete: "20002"},
		"its last user has detached it": {prepare: func(l volumeLab) {
			l.addGuest("pve1", "qemu", 20003)
			noteUser(l, 20003)
			l.loseNodeWith("qemu")
		}, delete: "20002"},
		"the VM itself, beside a lost node": {prepare: func(l volumeLab) {
			l.addGuest("pve1", "qemu", 20001, "scsi1", l.v.ID())
			noteUser(l, 20001)
			l.loseNodeWith("qemu")
		}, delete: "20002"},
		"a container, beside a lost node": {prepare: func(l volumeLab) {
			l.addGuest("pve1", "lxc", 20003, "mp0", l.v.ID()+",mp=/data")
			l.loseNodeWith("qemu")
		}, attach: "(mp0)", delete: "20002"},
		"a snapshot, beside a lost node": {prepare: func(l volumeLab) {
			path := l.addGuest("pve1", "qemu", 20003, "scsi1", l.v.ID())
			l.do("POST", path+"/snapshot", "snapname", "old")
			l.do("PUT", path+"/config", "delete", "scsi1")
			l.loseNodeWith("qemu")
		}, attach: "(snapshot old)", delete: "20002"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			storage := "ceph"
			if test.isLocal {
				storage = "local-lvm"
			}
			l := newVolumeLab(t, storage)
			test.prepare(l)
			v := OwnDisks(l.config(20000))[0]
			wantOutcome(t, CheckVolumeFree(t.Context(), l.run(), v, 20001), test.attach)
			wantOutcome(t, DeleteVolume(t.Context(), l.run(), v), test.delete)
			if test.delete != "" && !l.has(v.ID()) {
				t.Error("the volume was deleted")
			}
		})
	}
}

// TestUserThatLeavesItsNodeDuringARun changes a container after the run has listed the guests.
func TestUserThatLeavesItsNodeDuringARun(t *testing.T) {
	t.Parallel()
	const path = "/nodes/pve1/lxc/20002"
	for name, test := range map[string]struct {
		isInSnapshot, isNodeLost bool
		change                   []string
		says                     string
	}{
		"it is destroyed":             {change: []string{"DELETE", path}},
		"it migrates":                 {change: []string{"POST", path + "/migrate", "target", "pve2"}, says: "on pve2 (mp0)"},
		"its new node is lost":        {isNodeLost: true, change: []string{"POST", path + "/migrate", "target", "pve2"}, says: "on pve2 may use"},
		"it migrates with a snapshot": {isInSnapshot: true, change: []string{"POST", path + "/migrate", "target", "pve2"}, says: "on pve2 (snapshot old)"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newVolumeLab(t, "ceph")
			l.do("POST", "/nodes/pve1/lxc", "vmid", "20002", "ostemplate", pvetest.OldTemplate, "rootfs", "ceph:1", "mp0", l.v.ID()+",mp=/data")
			if test.isInSnapshot {
				l.do("POST", path+"/snapshot", "snapname", "old")
				l.do("PUT", path+"/config", "delete", "mp0")
			}
			c := l.run()
			_, err := c.View.Guests(t.Context())
			pvetest.NoError(t, err)
			l.do(test.change[0], test.change[1], test.change[2:]...)
			attach := test.says
			if test.isNodeLost {
				pvetest.NoError(t, l.Faults().NodeOffline("pve2"))
				attach = ""
			}
			wantOutcome(t, CheckVolumeFree(t.Context(), c, l.v, 0), attach)
			wantOutcome(t, DeleteVolume(t.Context(), c, l.v), test.says)
			if l.has(l.v.ID()) != (test.says != "") {
				t.Errorf("the volume exists: %t", l.has(l.v.ID()))
			}
		})
	}
}

// TestGuestThatLeavesALocalVolumeIsNoUser lets a VM with the volume in a snapshot leave between two reads. On another
// node, the name means another volume.
func TestGuestThatLeavesALocalVolumeIsNoUser(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(volumeLab){
		"it is destroyed": func(l volumeLab) { l.do("DELETE", userPath) },
		"it is moved":     func(l volumeLab) { pvetest.NoError(l.t, l.Faults().MoveGuestConfig(20001, "pve2")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newVolumeLab(t, "local-lvm")
			l.do("POST", l.addGuest("pve1", "qemu", 20001, "scsi1", l.v.ID())+"/snapshot", "snapname", "old")
			l.do("PUT", userPath+"/config", "delete", "scsi1")
			c := l.runUntil(func(req *http.Request) bool { return strings.HasSuffix(req.URL.Path, userPath+"/snapshot") }, func() { leave(l) })
			if users, err := VolumeUsers(t.Context(), c, l.v); err != nil || len(users) > 0 {
				t.Errorf("got the users %v: %v", users, err)
			}
		})
	}
}

func TestBackupOfAHolderDoesNotBlockItsVolume(t *testing.T) {
	t.Parallel()
	l := newVolumeLab(t, "local-lvm")
	l.do("PUT", holderPath+"/config", "delete", "machine,usb0", "scsi1", "local-lvm:1")
	backup := labtest.Backup{VMID: 20000, Phase: pvelab.BackupCopying}.Hold(t, l.Lab)
	pvetest.NoError(t, CheckVolumeFree(t.Context(), l.run(), l.v, 0))
	backup.Finish(t)
}

// TestVolumeIsResizedOnlyThroughAManagedVM checks that no other guest is changed, or has its open volume resized.
func TestVolumeIsResizedOnlyThroughAManagedVM(t *testing.T) {
	t.Parallel()
	const running = "stop that guest first"
	type user struct {
		kind                string
		vmid                int
		isMarked, isRunning bool
	}
	for name, test := range map[string]struct {
		users   []user
		through string
		says    string
	}{
		"a running managed VM":          {users: []user{{"qemu", 20001, true, true}}, through: "20001"},
		"a stopped unmanaged VM":        {users: []user{{"qemu", 20001, false, false}}, through: "20000"},
		"a running unmanaged VM":        {users: []user{{"qemu", 20001, false, true}}, says: running},
		"a marked VM outside the range": {users: []user{{"qemu", 100, true, true}}, says: running},
		"a running managed container":   {users: []user{{"lxc", 20001, true, true}}, says: running},
		"two running managed VMs":       {users: []user{{"qemu", 20001, true, true}, {"qemu", 20002, true, true}}, says: running},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newVolumeLab(t, "local-lvm")
			for _, u := range test.users {
				pairs := map[string][]string{"qemu": {"scsi1", l.v.ID()}, "lxc": {"mp0", l.v.ID() + ",mp=/data"}}[u.kind]
				if u.isMarked {
					pairs = append(pairs, "description", markerOf(u.vmid))
				}
				path := l.addGuest("pve1", u.kind, u.vmid)
				if u.isRunning {
					l.do("POST", path+"/status/start")
				}
				l.do("PUT", path+"/config", pairs...)
			}
			wantOutcome(t, GrowVolume(t.Context(), l.run(), l.v, 2<<30), test.says)
			through := ""
			for _, request := range l.Requests() {
				if vm, isResize := strings.CutSuffix(request.Path, "/resize"); isResize {
					through += vm[strings.LastIndex(vm, "/")+1:]
				}
			}
			if through != test.through {
				t.Errorf("it was resized through %q, want %q", through, test.through)
			}
		})
	}
}

func TestGrowVolumeOutlastsChangesToItsUser(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		isManaged bool
		// before is the end of the path of the request before which the user changes, and nth which of these it is.
		before string
		nth    int32
		change []string
	}{
		"a managed user is destroyed":      {true, "/20001/resize", 1, []string{"DELETE", userPath}},
		"it is destroyed after the search": {true, "/20001/pending", 3, []string{"DELETE", userPath}},
		"a managed user detaches it":       {true, "/20001/resize", 1, []string{"PUT", userPath + "/config", "delete", "scsi1"}},
		"an unmanaged user is destroyed":   {false, "/20001/status/current", 1, []string{"DELETE", userPath}},
		"another run has resized it":       {true, "/20001/resize", 1, []string{"PUT", userPath + "/resize", "disk", "scsi1", "size", "2G"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newVolumeLab(t, "local-lvm")
			l.addGuest("pve1", "qemu", 100)
			l.addGuest("pve1", "qemu", 20001, "scsi1", l.v.ID())
			if test.isManaged {
				l.do("PUT", userPath+"/config", "description", markerOf(20001))
			}
			var seen atomic.Int32
			isDue := func(req *http.Request) bool {
				return strings.HasSuffix(req.URL.Path, test.before) && seen.Add(1) == test.nth
			}
			c := l.runUntil(isDue, func() {
				l.do(test.change[0], test.change[1], test.change[2:]...)
			})
			pvetest.NoError(t, GrowVolume(t.Context(), c, l.v, 2<<30))
			state, err := ReadVolume(t.Context(), l.run(), OwnDisks(l.config(20000))[0])
			if err != nil || *state.Disk.Size != 2<<30 {
				t.Errorf("got the size %s: %v", state.Disk.Size, err)
			}
			l.wantNoWrite(func() { pvetest.NoError(t, GrowVolume(t.Context(), l.run(), state.HeldVolume, 2<<30)) })
		})
	}
}

func TestGrowVolumeGivesUpWithoutItsHolder(t *testing.T) {
	t.Parallel()
	l := newVolumeLab(t, "local-lvm")
	l.do("PUT", holderPath+"/config", "protection", "0")
	l.do("DELETE", holderPath)
	if err := GrowVolume(t.Context(), l.run(), l.v, 2<<30); !proxmox.HasOwnership(err, proxmox.Gone) {
		t.Errorf("got %v, want that the holder is gone", err)
	}
}

func TestGrowVolumeWhoseHolderHasNoSize(t *testing.T) {
	t.Parallel()
	l := newVolumeLab(t, "local-lvm")
	l.v.Disk.Size = nil
	pvetest.NoError(t, GrowVolume(t.Context(), l.run(), l.v, 2<<30))
	if got := l.config(20000).Get("scsi0"); !strings.Contains(got, "size=2G") {
		t.Errorf("the holder has %s", got)
	}
}
