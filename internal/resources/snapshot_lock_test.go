package resources_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const deletions = "DELETE /nodes/{node}/qemu/{vmid}/snapshot/{snapname}"

// lockedByDeletion returns a snapshot of VM 20000, which has the lock of a deletion and no task.
func lockedByDeletion(t *testing.T) (*protocol.Lab, *protocol.Resource) {
	t.Helper()
	lab := newSnapshotLab(t, "9.2")
	snapshot := lab.Manage(t, snapshotKind)
	apply(t, lab, snapshot, snapshotWith(nil))
	_, err := lab.Do(http.MethodPut, "/nodes/pve1/qemu/20000/config", map[string]string{"lock": "snapshot-delete"})
	protocol.Must(t, err)
	lab.NextRun(t)
	return lab, snapshot
}

func TestStaleSnapshotLockFailsWithoutATask(t *testing.T) {
	t.Parallel()
	lab, snapshot := lockedByDeletion(t)
	want := []string{"stale lock", "snapshot-delete", "qm unlock 20000"}
	before := lab.Counters().Snapshot()
	snapshot.Apply(t, nil).Errors().Single(t, want...)
	lab.Manage(t, snapshotKind).Apply(t, snapshotWith(protocol.Object{"name": "other"})).Errors().Single(t, want...)
	_, d := lab.InvokeAction(t, "proxmox_rollback", protocol.Object{"vmid": 20000, "snapshot": "before"})
	d.Errors().Single(t, want...)
	if sent := lab.Counters().Snapshot().Sub(before).Requests[deletions]; sent != 0 {
		t.Errorf("%d deletions were sent, want none", sent)
	}
	lab.Faults().Unlock(20000)
	if d := snapshot.Apply(t, nil); len(d) != 0 {
		t.Error(d)
	}
}

func TestStaleSnapshotLockFailsADestroy(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	vm := lab.Manage(t, "proxmox_vm")
	if d := vm.Apply(t, protocol.Object{"name": "one", "vmid": 20005, "template": 9000, "node": "pve1", "power": "stopped"}).Errors(); len(d) != 0 {
		t.Fatal(d)
	}
	_, err := lab.Do(http.MethodPut, "/nodes/pve1/qemu/20005/config", map[string]string{"lock": "snapshot-delete"})
	protocol.Must(t, err)
	vm.Apply(t, nil).Errors().Single(t, "stale lock", "qm unlock 20005")
}

// TestSnapshotLockIsAwaitedUnlessProvenStale releases the lock after more checks than a stale lock gets.
func TestSnapshotLockIsAwaitedUnlessProvenStale(t *testing.T) {
	t.Parallel()
	for name, seesTasks := range map[string]bool{"a running task": true, "hidden tasks": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newSnapshotLab(t, "9.2")
			snapshot := lab.Manage(t, snapshotKind)
			apply(t, lab, snapshot, snapshotWith(nil))
			if !seesTasks {
				lab.Restrict(t, map[string]string{"/vms": "VM.Audit VM.Snapshot"})
			}
			deletion := snapshot.Save(t, protocol.Step{})
			hold := lab.Hold(t, pvelab.TaskFault{Type: "qmsnapshot"})
			go func() { _, _ = lab.Do(http.MethodPost, snapshotsPath, map[string]string{"snapname": "other"}) }()
			protocol.Must(t, lab.Faults().Reached(t.Context(), hold))
			reads, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/qemu/20000/(config|pending)", Skip: 4, Delay: 1})
			protocol.Must(t, err)
			go func() {
				for lab.Faults().Hits(reads) == 0 && t.Context().Err() == nil {
					time.Sleep(time.Millisecond)
				}
				lab.Faults().Release(hold)
			}()
			before := lab.Counters().Snapshot()
			if d := deletion.Apply(t).Errors(); len(d) != 0 || lab.Faults().Hits(reads) == 0 {
				t.Errorf("the deletion did not wait for the lock: %s", d)
			}
			if sent := lab.Counters().Snapshot().Sub(before).Requests[deletions]; sent != 1 {
				t.Errorf("%d deletions were sent, want one", sent)
			}
		})
	}
}
