package volumes

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

const userPath = "/nodes/pve1/qemu/20001"

var snapshotUser = proxmox.Guest{Kind: guestconfig.KindVM, VMID: 20001, Node: "pve1", UID: pvetest.UIDB}

func anySnapshot(proxmox.Snapshot) bool { return true }

// newSnapshotLab returns a lab in which snapshotUser has a disk of its own, and the shared volume in scsi1.
func newSnapshotLab(t *testing.T) volumeLab {
	t.Helper()
	l := newVolumeLab(t, "shared-nfs")
	l.do("POST", "/nodes/pve1/qemu", "vmid", "20001", "scsi0", "shared-nfs:1,format=qcow2", "scsi1", l.v.ID(), "description", records.Marker{UID: snapshotUser.UID, VMID: 20001}.String())
	return l
}

func (l volumeLab) snapshot(name string) error {
	_, err := Snapshot(l.t.Context(), l.run(), snapshotUser, nil, proxmox.SnapshotRequest{Name: name}, nil)
	return err
}

// wantRecorded checks the names of snapshotUser's snapshots in the holder's notes.
func (l volumeLab) wantRecorded(want ...string) {
	l.t.Helper()
	if got := OwnDisks(l.config(20000))[0].recordedSnapshots(snapshotUser.UID); !slices.Equal(got, want) {
		l.t.Errorf("the holder records the snapshots %v, want %v", got, want)
	}
}

// record adds a line about a VM's snapshot to the holder's notes.
func (l volumeLab) record(uid, name string) {
	l.t.Helper()
	line := records.Snapshots{Volume: l.v.ID(), UID: uid, Names: []string{name}}.String()
	l.do("PUT", holderPath+"/config", "description", line+"\n"+l.config(20000).Description())
}

// useUnmanagedDisk replaces the volume in scsi1 with the unused disk of an unmanaged VM.
func (l volumeLab) useUnmanagedDisk(owner string) {
	l.t.Helper()
	l.do("POST", "/nodes/pve1/qemu", "vmid", owner, "scsi0", "shared-nfs:1,format=qcow2")
	l.do("PUT", "/nodes/pve1/qemu/"+owner+"/config", "delete", "scsi0")
	l.do("PUT", userPath+"/config", "scsi1", "shared-nfs:"+owner+"/vm-"+owner+"-disk-0.qcow2")
}

func TestHolderRecordsTheSnapshotsInItsVolume(t *testing.T) {
	t.Parallel()
	l := newSnapshotLab(t)
	l.record(pvetest.UIDA, "earlier")
	l.wantNoWrite(func() { wantOutcome(t, l.snapshot("earlier"), "of an earlier VM") })
	pvetest.NoError(t, l.snapshot("monday"))
	pvetest.NoError(t, l.snapshot("tuesday"))
	l.wantNoWrite(func() {
		_, err := Snapshot(t.Context(), l.run(), snapshotUser, nil, proxmox.SnapshotRequest{Name: "monday", Memory: true}, nil)
		if !errors.As(err, new(*SnapshotExistsError)) {
			t.Errorf("a second snapshot with the name: got %v", err)
		}
	})
	labtest.InjectTask(t, l.Lab, pvelab.TaskFault{Type: "qmsnapshot", Exit: "not now"})
	wantOutcome(t, l.snapshot("failed"), "not now")
	l.wantRecorded("monday", "tuesday")
	_, err := DeleteSnapshot(t.Context(), l.run(), snapshotUser, nil, "monday", anySnapshot)
	pvetest.NoError(t, err)
	l.wantRecorded("tuesday")
}

func TestSnapshotThatCannotBeReadBackIsAnError(t *testing.T) {
	t.Parallel()
	for says, meanwhile := range map[string]func(volumeLab){
		"was created, but no longer exists": func(l volumeLab) { l.do("DELETE", userPath+"/snapshot/monday") },
		"not now": func(l volumeLab) {
			labtest.Inject(l.t, l.Lab, pvelab.Fault{Method: http.MethodGet, Path: userPath + "/snapshot", Status: http.StatusInternalServerError, Text: "not now", Times: -1})
		},
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			l := newSnapshotLab(t)
			c := l.runUntil(func(req *http.Request) bool {
				return strings.HasSuffix(req.URL.Path, "/snapshot") && len(l.VolumeSnapshots("pve1", l.v.ID())) > 0
			}, func() { meanwhile(l) })
			_, err := Snapshot(t.Context(), c, snapshotUser, nil, proxmox.SnapshotRequest{Name: "monday"}, nil)
			wantOutcome(t, err, says)
		})
	}
}

// TestFailedSnapshotWithoutMemoryDeletesNoSavedMemory has an older volume with the name that the memory would get.
func TestFailedSnapshotWithoutMemoryDeletesNoSavedMemory(t *testing.T) {
	t.Parallel()
	const timeout = "cfs-lock 'storage-shared-nfs' error: got lock request timeout"
	l := newSnapshotLab(t)
	l.do("POST", "/nodes/pve1/storage/shared-nfs/content", "vmid", "20001", "filename", "vm-20001-state-monday.raw", "size", "1G")
	labtest.InjectTask(t, l.Lab, pvelab.TaskFault{Type: "qmsnapshot", Log: []string{timeout}, Exit: "snapshot failed"})
	wantOutcome(t, l.snapshot("monday"), "snapshot failed")
	if !slices.ContainsFunc(l.Volumes(), func(v pvelab.Volume) bool { return v.ID == "shared-nfs:20001/vm-20001-state-monday.raw" }) {
		t.Errorf("the older volume was deleted, which leaves %v", l.Volumes())
	}
}

func TestDeleteSnapshotDeletesOnlyTheExpectedOne(t *testing.T) {
	t.Parallel()
	l := newSnapshotLab(t)
	pvetest.NoError(t, l.snapshot("monday"))
	l.wantNoWrite(func() {
		for name, want := range map[string]bool{"monday": true, "missing": false} {
			if deleted, err := DeleteSnapshot(t.Context(), l.run(), snapshotUser, nil, name, func(proxmox.Snapshot) bool { return false }); err != nil || deleted.HasNamesake != want {
				t.Errorf("%s: got %t, %v, want %t", name, deleted.HasNamesake, err, want)
			}
		}
	})
}

func TestFailedDeletionOfASnapshotReportsItsLock(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		fail    func(volumeLab)
		isStale bool
	}{
		"the storage's lock times out": {func(l volumeLab) {
			labtest.InjectStorageLock(l.t, l.Lab, pvelab.StorageLockFault{Task: "qmdelsnapshot"})
		}, true},
		"the guest's lock times out": {func(l volumeLab) {
			labtest.InjectTask(l.t, l.Lab, pvelab.TaskLockTimeout("qmdelsnapshot", "20001", 20001))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newSnapshotLab(t)
			l.do("POST", userPath+"/status/start")
			l.do("POST", userPath+"/snapshot", "snapname", "monday", "vmstate", "1")
			test.fail(l)
			_, err := DeleteSnapshot(t.Context(), l.run(), snapshotUser, nil, "monday", anySnapshot)
			if errors.As(err, new(*lifecycle.StaleLockError)) != test.isStale || (err != nil) != test.isStale {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestNodeWithoutQuorumProvesNoLossOfASnapshot(t *testing.T) {
	t.Parallel()
	l := newSnapshotLab(t)
	pvetest.NoError(t, l.snapshot("monday"))
	config := l.config(20001)
	pvetest.NoError(t, l.Faults().NodeCut("pve1"))
	for name, isExpected := range map[string]bool{"missing": true, "monday": false} {
		if _, exists, err := FindSnapshotWithQuorum(t.Context(), l.run(), config, name, func(proxmox.Snapshot) bool { return isExpected }); !apierrors.IsNoQuorum(err) {
			t.Errorf("%s: got %t, %v, want an error about the quorum", name, exists, err)
		}
	}
}

func TestContainerIsNoOtherUserOfItsOwnMountPoint(t *testing.T) {
	t.Parallel()
	l := volumeLab{Lab: clienttest.StartLab(t, "9.2"), t: t}
	l.do("POST", "/nodes/pve1/storage/local-lvm/content", "vmid", "100", "filename", "vm-100-disk-0", "size", "1G")
	l.do("POST", l.addGuest("pve1", "lxc", 20001, "mp0", "local-lvm:vm-100-disk-0,mp=/data")+"/snapshot", "snapname", "monday")
	config, err := l.run().Containers.Pending(t.Context(), "pve1", 20001)
	pvetest.NoError(t, err)
	if foreign, err := CheckSnapshotVolumes(t.Context(), l.run(), config, "monday", SnapshotDeletion); err != nil || len(foreign) != 1 {
		t.Errorf("got %v, %v, want the mounted volume and no error", foreign, err)
	}
}

func TestRollbackKeepsThePowerState(t *testing.T) {
	t.Parallel()
	l := newSnapshotLab(t)
	pvetest.NoError(t, l.snapshot("monday"))
	for _, isRunning := range []bool{false, true} {
		if isRunning {
			l.do("POST", userPath+"/status/start")
		}
		pvetest.NoError(t, Rollback(t.Context(), l.run(), snapshotUser, "monday", anySnapshot, nil))
		if status, err := l.run().VMs.Status(t.Context(), "pve1", 20001); err != nil || status.Running() != isRunning {
			t.Errorf("the VM runs: %t, want %t: %v", status.Running(), isRunning, err)
		}
	}
}

// TestSnapshotChangesSpareOtherGuestsData takes a snapshot, changes who has its volumes, and checks a deletion and a
// rollback.
func TestSnapshotChangesSpareOtherGuestsData(t *testing.T) {
	t.Parallel()
	const inUse, unmanaged = "includes a volume of another guest", "is not a proxmox_volume, so the provider does not change it"
	detach := func(l volumeLab) { l.do("PUT", userPath+"/config", "delete", "scsi1") }
	share := func(slot string) func(volumeLab) {
		return func(l volumeLab) {
			l.do("POST", "/nodes/pve1/qemu", "vmid", "20009", "scsi0", l.config(20001).Volumes()[slot])
		}
	}
	for name, test := range map[string]struct {
		// owner is the unmanaged VM whose disk takes the volume's place, if any.
		owner              string
		then               func(volumeLab)
		deletion, rollback string
	}{
		"the volume is attached":         {},
		"the volume is detached":         {then: detach, rollback: "a rollback would erase what was written"},
		"another VM has the volume":      {then: share("scsi1"), deletion: inUse, rollback: inUse},
		"another VM has the VM's disk":   {then: share("scsi0"), deletion: inUse, rollback: inUse},
		"an earlier VM used the name":    {then: func(l volumeLab) { l.record(pvetest.UIDA, "monday") }, rollback: "of an earlier VM"},
		"an unmanaged disk":              {owner: "20005", rollback: unmanaged},
		"one outside the range":          {owner: "100", rollback: unmanaged},
		"a detached unmanaged disk":      {owner: "20005", then: detach, deletion: unmanaged, rollback: unmanaged},
		"another VM has that disk":       {owner: "20005", then: share("scsi1"), deletion: inUse, rollback: unmanaged},
		"another VM's node is not there": {owner: "20005", then: func(l volumeLab) { l.loseNodeWith("qemu") }, rollback: unmanaged},
		"another VM has a snapshot of it": {then: func(l volumeLab) {
			share("scsi1")(l)
			l.do("POST", "/nodes/pve1/qemu/20009/snapshot", "snapname", "other")
			l.do("PUT", "/nodes/pve1/qemu/20009/config", "delete", "scsi0")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newSnapshotLab(t)
			if test.owner != "" {
				l.useUnmanagedDisk(test.owner)
			}
			taken, err := Snapshot(t.Context(), l.run(), snapshotUser, nil, proxmox.SnapshotRequest{Name: "monday"}, nil)
			pvetest.NoError(t, errors.Join(err, taken.Unrecorded))
			if test.then != nil {
				test.then(l)
			}
			for change, says := range map[SnapshotChange]string{SnapshotDeletion: test.deletion, SnapshotRollback: test.rollback} {
				_, err := CheckSnapshotVolumes(t.Context(), l.run(), l.config(20001), "monday", change)
				wantOutcome(t, err, says)
			}
		})
	}
}

// TestDestroyFindsTheSnapshotsInHeldVolumes checks which snapshots a VM's destroy deletes first.
func TestDestroyFindsTheSnapshotsInHeldVolumes(t *testing.T) {
	t.Parallel()
	byHand := func(l volumeLab) { l.do("POST", userPath+"/snapshot", "snapname", "monday") }
	for name, test := range map[string]struct {
		prepare func(volumeLab)
		isFound bool
	}{
		"no snapshot":            {func(volumeLab) {}, false},
		"an operator's snapshot": {byHand, true},
		"only a recorded name":   {func(l volumeLab) { l.record(snapshotUser.UID, "monday") }, true},
		"another VM's name":      {func(l volumeLab) { l.record(pvetest.UIDA, "monday") }, false},
		"the volume is detached": {func(l volumeLab) {
			byHand(l)
			l.do("PUT", userPath+"/config", "delete", "scsi1")
		}, true},
		"the holder cannot be read": {func(l volumeLab) {
			byHand(l)
			labtest.Inject(l.t, l.Lab, pvelab.Fault{Path: holderPath + "/pending", Status: http.StatusInternalServerError, Text: "not now"})
		}, true},
		"a snapshot of an unmanaged disk": {func(l volumeLab) {
			l.useUnmanagedDisk("20005")
			byHand(l)
		}, false},
		"a snapshot of a disk without an owner": {func(l volumeLab) {
			l.do("POST", "/nodes/pve1/storage/shared-nfs/content", "vmid", "20005", "filename", "vm-20005-disk-0.qcow2", "size", "1G")
			l.do("PUT", userPath+"/config", "scsi1", "shared-nfs:20005/vm-20005-disk-0.qcow2")
			byHand(l)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newSnapshotLab(t)
			test.prepare(l)
			held, err := FindHeldSnapshots(t.Context(), l.run(), l.config(20001))
			if err != nil || held.IsEmpty() == test.isFound {
				t.Fatalf("got %v in %v: %v", held.names, held.volumes, err)
			}
			pvetest.NoError(t, held.Delete(t.Context(), l.run(), snapshotUser))
			l.wantRecorded()
			if left := l.VolumeSnapshots("pve1", l.v.ID()); len(left) > 0 {
				t.Errorf("the volume still contains %v", left)
			}
		})
	}
}

func TestOnlyTheNewestTPMSnapshotOfARunningVMIsRefused(t *testing.T) {
	t.Parallel()
	const file, device = "tank:101/vm-101-disk-1.qcow2", "tank:vm-101-disk-1.qcow2"
	for name, test := range map[string]struct {
		tpm, parent                         string
		hasChains, isAddedLater, isShutDown bool
		isRefused                           bool
	}{
		"a volume chain":           {tpm: file, parent: "monday", hasChains: true, isRefused: true},
		"qcow2 on a block device":  {tpm: device, parent: "monday", isRefused: true},
		"an ordinary qcow2 file":   {tpm: file, parent: "monday"},
		"a raw volume":             {tpm: secondDisk, parent: "monday", hasChains: true},
		"a newer snapshot":         {tpm: device, parent: "tuesday"},
		"a TPM that it lacks":      {tpm: device, parent: "monday", isAddedLater: true},
		"a VM that is not running": {tpm: device, parent: "monday", isShutDown: true},
	} {
		cluster, included := clienttest.NewCluster(), settings{"scsi0": heldDisk, "tpmstate0": test.tpm}
		cluster.Find("/storage", "tank")["snapshot-as-volume-chain"] = test.hasChains
		status := clienttest.Entry{"status": "running", "qmpstatus": "running"}
		if test.isShutDown {
			status = clienttest.Entry{"status": "stopped", "qmpstatus": "stopped"}
		}
		if test.isAddedLater {
			delete(included, "tpmstate0")
		}
		cluster[pvetest.VMPath("pve1", 101, "status", "current")] = status
		cluster[pvetest.VMPath("pve1", 101, "snapshot", "monday", "config")] = included
		for _, change := range []SnapshotChange{SnapshotDeletion, SnapshotRollback} {
			_, err := CheckSnapshotVolumes(t.Context(), cluster.Client(t), holderWith(settings{"tpmstate0": test.tpm, "parent": test.parent}), "monday", change)
			if isRefused := test.isRefused && change == SnapshotDeletion; errors.Is(err, ErrNewestTPMSnapshot) != isRefused || (err != nil) != isRefused {
				t.Errorf("%s, change %d: got %v", name, change, err)
			}
		}
	}
}

// replaceUser gives snapshotUser's VMID to an unmanaged VM.
func (l volumeLab) replaceUser() {
	l.do("DELETE", userPath)
	l.do("POST", "/nodes/pve1/qemu", "vmid", "20001", "scsi0", "shared-nfs:1,format=qcow2")
}

// TestPermissionDoesNotOutlastAnotherSnapshot holds a permission as a resource does while it waits for its turn.
func TestPermissionDoesNotOutlastAnotherSnapshot(t *testing.T) {
	t.Parallel()
	l := newSnapshotLab(t)
	c := l.run()
	held, err := c.Gate.Own(t.Context(), snapshotUser)
	pvetest.NoError(t, err)
	_, err = Snapshot(t.Context(), c, snapshotUser, nil, proxmox.SnapshotRequest{Name: "monday"}, nil)
	pvetest.NoError(t, err)
	l.replaceUser()
	l.wantNoWrite(func() {
		_, err = Snapshot(t.Context(), c, snapshotUser, held, proxmox.SnapshotRequest{Name: "tuesday"}, nil)
		wantOutcome(t, err, "is not the guest that this resource created")
		_, err = DeleteSnapshot(t.Context(), c, snapshotUser, held, "monday", anySnapshot)
		wantOutcome(t, err, "is not the guest that this resource created")
	})
}

func TestNewSnapshotIsReadBackFromItsOwnGuest(t *testing.T) {
	t.Parallel()
	for says, meanwhile := range map[string]func(volumeLab){
		"": func(l volumeLab) { l.do("POST", userPath+"/migrate", "target", "pve2") },
		"is not the guest that this resource created": volumeLab.replaceUser,
	} {
		l := newSnapshotLab(t)
		c := l.runUntil(func(req *http.Request) bool {
			return strings.HasSuffix(req.URL.Path, "/snapshot") && len(l.VolumeSnapshots("pve1", l.v.ID())) > 0
		}, func() { meanwhile(l) })
		_, err := Snapshot(t.Context(), c, snapshotUser, nil, proxmox.SnapshotRequest{Name: "monday"}, nil)
		wantOutcome(t, err, says)
	}
}
