package storage_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// TestReplicationJobOfManagedGuestFailsThePlan expects the plan to reject a job for a managed guest.
func TestReplicationJobOfManagedGuestFailsThePlan(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}})
	vm := lab.Manage(t, "proxmox_vm")
	if diagnostics := vm.Apply(t, protocol.Object{"name": "ours", "node": "pve1", "vmid": 20000, "template": 9000}); len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	_, diagnostics := lab.Manage(t, "proxmox_replication_job").Plan(t, objecttest.With(objecttest.ReplicationCourse.Config, protocol.Object{"id": "20000-0"}))
	diagnostics.Single(t, "use the replication attribute of the guest's resource", "replication = { pve2 = {} }")
}

func TestConflictWithAnotherObjectSuggestsNoImport(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.After(objecttest.UnmanagedZFSGuest[0], objecttest.Creating("/cluster/replication", byhand.Params{"id": "110-1", "type": "local", "target": "pve2"}))(t, lab)
	diagnostics := lab.Manage(t, objecttest.ReplicationCourse.Kind).Apply(t, objecttest.ReplicationCourse.Config)
	diagnostics.Single(t, "conflicts with an existing object or setting", "pve2")
	if diagnostics.Contains("import") {
		t.Error(diagnostics)
	}
}

func TestReplicationJobsSurviveTwoMigrations(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.After(objecttest.UnmanagedZFSGuest...)(t, lab)
	jobs := map[*protocol.Resource]o{
		lab.Manage(t, objecttest.ReplicationCourse.Kind): {"id": "110-0", "target": "pve2"}, lab.Manage(t, objecttest.ReplicationCourse.Kind): {"id": "110-1", "target": "pve3"},
	}
	for job, config := range jobs {
		objecttest.Settle(t, lab, job, config)
	}
	for _, move := range [][2]string{{"pve1", "pve2"}, {"pve2", "pve3"}} {
		objecttest.Creating("/nodes/"+move[0]+"/qemu/110/migrate", byhand.Params{"target": move[1]}).Send(t, lab)
		for job, config := range jobs {
			objecttest.WantSettled(t, lab, job, config)
		}
	}
	if target := objecttest.StoredObject(t, lab, "/cluster/replication/110-1")["target"]; target != "pve2" {
		t.Errorf("the second job has the target %v, want pve2 after the migrations", target)
	}
	for job, config := range jobs {
		if plan, diagnostics := job.Plan(t, objecttest.With(config, o{"target": "pve4"})); plan == nil || len(plan.Replace) != 1 {
			t.Errorf("a target without a replica does not force replacement: %s", diagnostics)
		}
	}
}
