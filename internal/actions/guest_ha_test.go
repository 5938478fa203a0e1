package actions_test

import (
	"fmt"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

type params = map[string]string

func post(t *testing.T, lab *protocol.Lab, path string, p params) {
	t.Helper()
	_, err := lab.Do("POST", path, p)
	protocol.Must(t, err)
}

// await waits until a path's response has a value under a key.
func await(t *testing.T, lab *protocol.Lab, path, key, want string) {
	t.Helper()
	for range 20000 {
		data, _ := lab.Do("GET", path, nil)
		if fields, _ := data.(map[string]any); fmt.Sprint(fields[key]) == want {
			return
		}
		time.Sleep(2 * time.Millisecond)
	}
	t.Fatalf("timed out waiting for %s of %s to be %s", key, path, want)
}

// underHA puts a guest under HA, and waits for the manager. path is the guest's API path.
func underHA(t *testing.T, lab *protocol.Lab, sid, path, state string) {
	t.Helper()
	post(t, lab, "/cluster/ha/resources", params{"sid": sid, "state": state})
	await(t, lab, path+"/status/current", "ha", "map[managed:1 state:"+state+"]")
}

func wantNode(t *testing.T, lab *protocol.Lab, vmid int, want string) {
	t.Helper()
	if node, err := lab.Hand.Node(t.Context(), vmid); node != want {
		t.Errorf("guest %d is on %q (%v), want %s", vmid, node, err, want)
	}
}

// manageVM creates VM 20003, which HA keeps in the given state.
func manageVM(t *testing.T, lab *protocol.Lab, state string) (*protocol.Resource, protocol.Object) {
	t.Helper()
	r := lab.Manage(t, "proxmox_vm")
	config := protocol.Object{"name": "web", "vmid": 20003, "node": "pve1", "ha": protocol.Object{"state": state}}
	if saved := r.Run(t, protocol.Step{Config: config}); len(saved.Diagnostics().Errors()) != 0 {
		t.Fatal(saved.Diagnostics())
	}
	await(t, lab, "/nodes/pve1/qemu/20003/status/current", "ha", "map[managed:1 state:"+state+"]")
	return r, config
}

func TestAffinityTakesOnlyManagedGuestsAlong(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newGuestLab(t, "9.2")
		web, config := manageVM(t, lab, "stopped")
		moved := protocol.Step{Config: config.With(t, "node", "pve2")}
		underHA(t, lab, "ct:20001", "/nodes/pve1/lxc/20001", "stopped")
		underHA(t, lab, "vm:20002", "/nodes/pve1/qemu/20002", "stopped")
		post(t, lab, "/cluster/ha/rules", params{"rule": "pair", "type": "resource-affinity", "affinity": "positive", "resources": "vm:20003,ct:20001"})
		lab.NextRun(t)
		saved := web.Save(t, moved)
		saved.Planning.Warnings().WantContains(t, "HA migrates other guests too", "container 20001")

		post(t, lab, "/cluster/ha/rules", params{"rule": "third", "type": "resource-affinity", "affinity": "positive", "resources": "ct:20001,vm:20002"})
		lab.NextRun(t)
		saved.Apply(t).Errors().WantContains(t, "unmanaged", "VM 20002")
		web.Run(t, moved).Planning.Errors().WantContains(t, "unmanaged", "VM 20002")
		lab.PlanAction(t, "proxmox_migrate", protocol.Object{"vmid": container, "node": "pve2"}).Errors().WantContains(t, "unmanaged", "VM 20002")

		_, err := lab.Do("DELETE", "/cluster/ha/rules/third", nil)
		protocol.Must(t, err)
		if errs := web.Run(t, moved).Diagnostics().Errors(); len(errs) != 0 {
			t.Fatal(errs)
		}
		wantNode(t, lab, container, "pve2")
		wantNode(t, lab, 20002, "pve1")

		post(t, lab, "/cluster/ha/rules", params{"rule": "apart", "type": "resource-affinity", "affinity": "negative", "resources": "ct:20001,vm:20002"})
		lab.NextRun(t)
		lab.PlanAction(t, "proxmox_migrate", protocol.Object{"vmid": container, "node": "pve1"}).Errors().WantContains(t, "keeps it apart from vm:20002")
	})
}

func TestFailbackRefusesAMigration(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newGuestLab(t, "9.2")
		web, config := manageVM(t, lab, "started")
		post(t, lab, "/cluster/ha/rules", params{"rule": "home", "type": "node-affinity", "nodes": "pve1:2,pve2:1", "strict": "1", "resources": "vm:20003"})
		web.Run(t, protocol.Step{Config: config.With(t, "node", "pve2")}).Planning.Errors().WantContains(t, "HA prefers pve1 (home)")
		config = config.With(t, "ha.failback", false)
		for _, step := range []protocol.Step{{Config: config}, {Config: config.With(t, "node", "pve2")}} {
			if errs := web.Run(t, step).Diagnostics().Errors(); len(errs) != 0 {
				t.Fatal(errs)
			}
			web.WantSettled(t, step)
		}
	})
}

func TestStartOnAnotherNodeByHA(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		for want, allowed := range map[string]any{"pve1": nil, "pve2": []any{"pve1", "pve2"}} {
			lab := newGuestLab(t, "9.2")
			underHA(t, lab, "vm:20002", "/nodes/pve1/qemu/20002", "started")
			web, config := manageVM(t, lab, "stopped")
			_, err := lab.Do("PUT", "/cluster/options", params{"crs": "ha-rebalance-on-start=1"})
			protocol.Must(t, err)
			step := protocol.Step{Config: config.With(t, "ha.state", "started").With(t, "allowed_nodes", allowed)}
			if errs := web.Run(t, step).Diagnostics().Errors(); len(errs) != 0 {
				t.Fatal(errs)
			}
			web.WantSettled(t, step)
			wantNode(t, lab, 20003, want)
		}
	})
}

func TestSnapshotsInVolumeChainsPreventAMigration(t *testing.T) {
	t.Parallel()
	lab := newGuestLab(t, "9.2")
	post(t, lab, "/storage", params{"storage": "chain", "type": "dir", "path": "/srv/chain", "content": "images", "snapshot-as-volume-chain": "1"})
	r := lab.Manage(t, "proxmox_vm")
	config := protocol.Object{
		"name": "web", "vmid": 20003, "node": "pve1", "power": "stopped",
		"disks": protocol.Object{"scsi0": protocol.Object{"storage": "chain", "size_gib": 1.0, "format": "qcow2"}},
	}
	r.Run(t, protocol.Step{Config: config})
	post(t, lab, "/nodes/pve1/qemu/20003/snapshot", params{"snapname": "old"})
	r.Run(t, protocol.Step{Config: config.With(t, "node", "pve2")}).Planning.Errors().WantContains(t, "cannot copy the snapshots of chain:")
}
