package lifecycle

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

func TestMoveNeverLosesTheOnlyGoodCopy(t *testing.T) {
	t.Parallel()

	both := []string{tankDisk0, thinDisk0}
	runsNow := func(n *fakeNode) { n.status["status"] = "running" }
	fills := func(n *fakeNode) { n.storage("thin")["avail"] = 0 }
	for name, test := range map[string]struct {
		target string
		setup  func(*fakeNode)
		end    taskEnd
		// attached is the volume that the guest ends with, and moveOnly is set if the move is the only write.
		attached        string
		moveOnly        bool
		kept, leftovers []string
		// want has words of the error, and never words that it must not have.
		want, never string
	}{
		"a good copy replaces its source": {target: "thin", attached: thinDisk0, kept: both[1:]},
		"a mirror needs no proof":         {target: "thin", setup: runsNow, attached: thinDisk0, moveOnly: true, kept: both[1:]},
		"a damaged copy is deleted":       {target: "thin", end: taskEnd{then: fills}, attached: tankDisk0, kept: both[:1], want: "the guest keeps " + tankDisk0},
		"the VM has started on a damaged copy": {
			target: "thin", end: taskEnd{then: func(n *fakeNode) { fills(n); runsNow(n) }}, attached: thinDisk0, moveOnly: true, kept: both, want: "running on the copy",
		},
		"the task fails": {
			target: "thin", end: taskEnd{exit: "no space", log: []string{`  Logical volume "vm-10000-disk-0" created.`}, leaves: both},
			attached: tankDisk0, kept: both[:1], want: "no space", never: "not checked",
		},
		"a lost request has moved nothing": {
			target: "thin", attached: tankDisk0, kept: both[:1], want: "no space", never: "damaged",
			setup: func(n *fakeNode) { fills(n); n.reject(callMoveDisk, 596, "Broken pipe", 1) }, end: taskEnd{exit: "no space"},
		},
		"the source resists": {
			target: "thin", setup: func(n *fakeNode) { n.ends["qmconfig"] = slices.Repeat([]taskEnd{{leaves: both}}, 2) },
			attached: thinDisk0, kept: both, leftovers: both[:1], want: "still lists", never: "left over: Proxmox VE",
		},
		"the copy is missing, and the source has survived": {
			target: "vg", end: taskEnd{leaves: both[:1], then: func(n *fakeNode) { n.deleteVolume(vgDisk0) }},
			attached: vgDisk0, moveOnly: true, kept: both[:1], leftovers: []string{}, want: tankDisk0 + " is kept because the guest refers to " + vgDisk0,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM("scsi0", tankDisk0+",size=1G")
			n.granted["/storage"] = privilegesNamed("Datastore.Audit", "Datastore.Allocate", "Datastore.AllocateSpace")
			n.setUpWith(test.setup)
			n.ends["qmmove"] = []taskEnd{test.end}
			_, err := Move(n.ctx, n.client(), n.guest(), nil, "scsi0", test.target, "", nil)
			wantErrorWith(t, err, test.want)
			wantLeftovers(t, err, test.leftovers)
			if test.never != "" && strings.Contains(fmt.Sprint(err), test.never) {
				t.Errorf("got %v, which says %q", err, test.never)
			}
			if got := codec.VolumeIn(n.config["scsi0"]); got != test.attached {
				t.Errorf("the guest has %s, want %s", got, test.attached)
			}
			if n.wantVolumes(test.kept...); test.moveOnly {
				n.wantWrites(1)
			}
		})
	}
}

// TestDiskOfASnapshotIsNotMovedToAThinPool has a VM without a parent snapshot, as after the deletion of the first of two
// snapshots, to which it was rolled back.
func TestDiskOfASnapshotIsNotMovedToAThinPool(t *testing.T) {
	t.Parallel()

	const vm, source = "/nodes/pve1/qemu/20000", "shared-nfs:20000/vm-20000-disk-0.qcow2"
	lab, guest := clienttest.StartLab(t, "9.2"), ourGuest()
	guest.VMID = 20000
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20000", "scsi0", "shared-nfs:1,format=qcow2",
		"description", records.Marker{UID: guest.UID, VMID: guest.VMID}.String())
	clienttest.AsRoot(t, lab, "POST", vm+"/snapshot", "snapname", "monday")
	clienttest.AsRoot(t, lab, "POST", vm+"/snapshot", "snapname", "tuesday")
	clienttest.AsRoot(t, lab, "POST", vm+"/snapshot/monday/rollback")
	clienttest.AsRoot(t, lab, "DELETE", vm+"/snapshot/monday")

	c := clienttest.OnLab(t, lab)
	_, err := Move(t.Context(), c, guest, nil, "scsi0", "local-lvm", "", nil)
	wantErrorWith(t, err, "with snapshots")
	config, err := c.VMs.Pending(t.Context(), "pve1", guest.VMID)
	pvetest.NoError(t, err)
	if left := lab.VolumeSnapshots("pve1", source); config.Volumes()["scsi0"] != source || len(left) != 1 {
		t.Errorf("the VM has %v, and its first disk the snapshots %v", config.Volumes(), left)
	}
}

func TestPendingOptionsReturnOnlyToTheDiskThatWasMoved(t *testing.T) {
	t.Parallel()

	const source, copied = "files:10000/vm-10000-disk-0.qcow2,format=qcow2,size=1G", vgDisk0 + ",size=2G"
	moves := func(n *fakeNode) { n.config["scsi0"] = copied }
	for name, test := range map[string]struct {
		pending string
		work    func(*fakeNode)
		// want is the disk's value afterwards.
		want   string
		writes int
	}{
		"they return with the copy's size and format": {source + ",ssd=1", moves, copied + ",ssd=1", 2},
		"they were reverted before":                   {"", moves, copied, 0},
		"another disk is pending instead":             {tankDisk1, moves, copied, 0},
		"somebody has removed the disk":               {source + ",ssd=1", func(n *fakeNode) { delete(n.config, "scsi0") }, "", 1},
		"somebody has set other options":              {source + ",ssd=1", func(n *fakeNode) { moves(n); n.pending["scsi0"] = copied + ",ro=1" }, copied, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM("scsi0", source)
			if test.pending != "" {
				n.pending["scsi0"] = test.pending
			}
			pvetest.NoError(t, withoutPendingOptions(n.ctx, n.client(), n.guest(), "scsi0", func() error { test.work(n); return nil }))
			properties := func(value string) []string { return slices.Sorted(strings.SplitSeq(value, ",")) }
			if got := n.config["scsi0"]; !slices.Equal(properties(got), properties(test.want)) {
				t.Errorf("got %q, want %q", got, test.want)
			}
			n.wantWrites(test.writes)
		})
	}
}
