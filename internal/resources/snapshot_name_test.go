package resources_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestTakenNameIsReported checks new and renamed snapshots of both kinds of guests.
func TestTakenNameIsReported(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	for vmid, snapshots := range map[int]string{20000: snapshotsPath, 20001: "/nodes/pve1/lxc/20001/snapshot"} {
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, snapshots, byhand.Params{"snapname": "before"}))
		renamed := lab.Manage(t, snapshotKind)
		apply(t, lab, renamed, snapshotWith(protocol.Object{"vmid": vmid, "name": "mine"}))
		taken := protocol.Step{Config: snapshotWith(protocol.Object{"vmid": vmid})}
		renamed.Run(t, taken).Planning.Errors().WantContains(t, `already has a snapshot named "before"`, "terraform import")
		added := lab.Manage(t, snapshotKind).Run(t, taken)
		added.Diagnostics().Single(t, `already has a snapshot named "before"`, "terraform import")
	}
}

// TestReplacementKeepsItsName checks that a snapshot's name is free for its own successor.
func TestReplacementKeepsItsName(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	snapshot := lab.Manage(t, snapshotKind)
	apply(t, lab, snapshot, snapshotWith(nil))
	for name, step := range map[string]protocol.Step{"tainted": {}, "-replace": {Replace: true}, "-refresh=false": {Replace: true, NoRefresh: true}} {
		step.Config, snapshot.Tainted = snapshotWith(nil), !step.Replace
		if saved := snapshot.Run(t, step); saved.Verb != protocol.Replace || len(saved.Diagnostics().Errors()) != 0 {
			t.Errorf("%s: want a replacement, got %s: %s", name, saved.Verb, saved.Diagnostics())
		}
	}
}

func TestNamesakeOfADeletedSnapshotIsRejectedInPlan(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	snapshot := lab.Manage(t, snapshotKind)
	apply(t, lab, snapshot, snapshotWith(nil))
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, snapshotsPath+"/before", nil))
	lab.Clock().Skew(time.Minute)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, snapshotsPath, byhand.Params{"snapname": "before"}))
	snapshot.Run(t, protocol.Step{Config: snapshotWith(nil)}).Planning.Errors().Single(t, `already has a snapshot named "before"`)
}

func TestNamesakeKeepsItsDescription(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	snapshot := lab.Manage(t, snapshotKind)
	apply(t, lab, snapshot, snapshotWith(nil))
	saved := snapshot.Save(t, protocol.Step{Config: snapshotWith(protocol.Object{"description": "Ours"})})
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, snapshotsPath+"/before", nil))
	lab.Clock().Skew(time.Minute)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, snapshotsPath, byhand.Params{"snapname": "before"}))
	saved.Apply(t).Single(t, "another one with that name")
}

// The plan cannot tell a new snapshot from a tainted one, so its error has to name the way out for both.
func TestTakenNameIsReportedIfItsSnapshotCannotBeDeleted(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20002, byhand.Params{"scsi0": "local-lvm:1"}))
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/config", byhand.Params{"scsi1": "local-lvm:vm-20002-disk-0"}))
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, snapshotsPath, byhand.Params{"snapname": "before"}))
	snapshot := lab.Manage(t, snapshotKind)
	snapshot.Run(t, protocol.Step{Config: snapshotWith(nil)}).Planning.Errors().
		Single(t, "includes a volume of another guest", `already has a snapshot named "before"`, "choose another name", "terraform import ADDRESS 20000/before")
	apply(t, lab, snapshot, snapshotWith(protocol.Object{"name": "mine"}))
}
