package firewall_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// fixedVM returns a VM with a fixed VMID on ZFS.
func fixedVM(attributes object) object {
	config := object{
		"vmid": 20000, "name": "web", "node": "pve1", "template": 9000, "storage": "local-zfs", "power": "stopped", "on_destroy": object{"purge": true},
	}
	maps.Copy(config, attributes)
	return config
}

func mustApply(t *testing.T, r *protocol.Resource, config object) {
	t.Helper()
	if said := r.Apply(t, config).Errors(); len(said) > 0 {
		t.Fatal(said)
	}
}

// TestReplacementRestoresImports checks that an imported replication job and imported rules still
// exist after a tainted VM is replaced.
func TestReplacementRestoresImports(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	const path = "/nodes/pve1/qemu/20000/firewall"
	vm := lab.Manage(t, "proxmox_vm")
	mustApply(t, vm, fixedVM(nil))
	byHand(t, lab.Hand, http.MethodPost, "/cluster/replication", byhand.Params{"id": "20000-0", "type": "local", "target": "pve2"})
	byHand(t, lab.Hand, http.MethodPost, path+"/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1})
	dependants := map[*protocol.Resource]object{}
	for _, each := range []struct {
		kind, id string
		config   object
	}{
		{"proxmox_replication_job", "20000-0", object{"id": "20000-0", "target": "pve2"}},
		{"proxmox_firewall", "vm/20000", of(20000, nil)},
	} {
		imported, said := lab.Import(t, each.kind, each.id, nil)
		if imported == nil {
			t.Fatal(said)
		}
		wantEmpty(t, lab, imported, each.config)
		dependants[imported] = each.config
	}

	job, _ := lab.Import(t, "proxmox_replication_job", "20000-0", nil)

	lab.NextRun(t)
	vm.Refresh(t)
	planned(t, lab.Manage(t, "proxmox_vm"), fixedVM(nil)).WantContains(t, "firewall vm/20000 (rules: 1)")
	for dependant, config := range dependants {
		if plan, said := dependant.Plan(t, config); plan == nil || !slices.Equal(plan.Changes(t), []string{"reapply"}) {
			t.Fatalf("want a plan that changes only reapply for %v: %s", config, said)
		}
	}
	_, said := job.Plan(t, object{"id": protocol.Unknown, "target": "pve2"})
	said.Errors().WantContains(t, "use the replication attribute of the guest's resource") // With an automatic VMID, this fails before anything is destroyed.
	lab.NextRun(t)
	mustApply(t, vm, nil)
	mustApply(t, vm, fixedVM(nil))
	for dependant, config := range dependants {
		mustApply(t, dependant, config)
	}
	wantRules(t, lab.Hand, path, "in DROP")
	if !lists(t, lab.Hand, "/cluster/replication", map[string]string{"id": "20000-0", "target": "pve2"}) {
		t.Error("the replication job is gone")
	}
	for dependant, config := range dependants {
		wantEmpty(t, lab, dependant, config)
	}
}

// TestReplacementNamesOwnDataDisks checks that the data loss warning omits the boot disk and other
// guests' volumes.
func TestReplacementNamesOwnDataDisks(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	disks := object{"scsi1": object{"size_gib": 1}}
	vm := lab.Manage(t, "proxmox_vm")
	mustApply(t, vm, fixedVM(object{"disks": disks}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 500, byhand.Params{"scsi0": "local-zfs:1"}))
	protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi2": "local-zfs:vm-500-disk-0"}))
	lab.NextRun(t)
	vm.Refresh(t)
	said := planned(t, vm, fixedVM(object{"disks": disks, "template": 9001, "replace": "auto"}))
	said.Single(t, "has data disks", `VM 20000 "web"`, "scsi1: local-zfs:vm-20000-")
	if said.Contains("scsi0") || said.Contains("scsi2") {
		t.Errorf("the replacement warns of other disks: %s", said)
	}
	if said := planned(t, vm, nil); len(said) > 0 {
		t.Errorf("a destroy warns of a configured disk: %s", said)
	}
}

func TestDestroyWarnsOfRulesUnlessTheirOnlyOwnerIsDestroyedToo(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		ownership object
		warns     bool
	}{
		"exclusive": {object{}, false},
		"tagged":    {object{"ownership": "tagged", "tag": "web"}, true},
	} {
		lab := newLab(t)
		vm, wall := lab.Manage(t, "proxmox_vm"), lab.Manage(t, "proxmox_firewall")
		mustApply(t, vm, fixedVM(object{"network": object{"net0": object{"bridge": "vmbr0", "firewall": true}}}))
		byHand(t, lab.Hand, http.MethodPost, "/nodes/pve1/qemu/20000/firewall/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1})
		mustApply(t, wall, of(20000, test.ownership.With(t, "rules", []any{port("22", nil)})))
		lab.NextRun(t)
		planned(t, wall, nil)
		if said := planned(t, vm, nil); said.Contains("rules: ") != test.warns {
			t.Errorf("%s: want a warning: %t, got %s", name, test.warns, said)
		}
	}
}
