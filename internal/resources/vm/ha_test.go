package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestHAAndReplication covers both without a CLI: they are created with the VM, updated, corrected
// after drift, read, and deleted with the VM.
func TestHAAndReplication(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		protocol.OnFakeClock(t, func(t *testing.T) {
			d := newDevice(t, version)
			with := func(ha, replication any) block {
				return config(block{"node": "pve1", "storage": "local-zfs", "power": nil, "stop": block{"force": true}, "ha": ha, "replication": replication})
			}
			d.converge(t, with(block{"max_restart": 3}, block{"pve2": block{"schedule": "*/5"}}))
			d.lab.NextRun(t)
			read, said := d.lab.ReadDataSource(t, "proxmox_vm", block{"vmid": 20000})
			if len(said) != 0 {
				t.Fatal(said)
			}
			read.At(t, "ha").Want(t, protocol.Object{"state": "started", "max_restart": 3.0, "max_relocate": 1.0})
			read.At(t, "replication", "pve2").Want(t, protocol.Object{"schedule": "*/5", "enabled": true, "comment": nil})

			protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/ha/resources/vm:20000", byhand.Params{"max_restart": 7}, nil))
			protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/replication/20000-0", byhand.Params{"schedule": "*/30"}, nil))
			d.lab.NextRun(t)
			if said := d.Refresh(t); len(said) != 0 {
				t.Fatal(said)
			}
			d.State.At(t, "ha").Want(t, protocol.Object{"max_restart": 7.0, "state": nil})
			d.State.At(t, "replication", "pve2").Want(t, protocol.Object{"schedule": "*/30"})
			stopped := with(block{"state": "stopped"}, block{"pve2": block{"enabled": false}, "pve3": block{}})
			plan, said := d.Plan(t, stopped)
			said.Warnings().WantContains(t, "is shut down by this apply", "The HA manager stops it")
			if said := plan.Apply(t).Errors(); len(said) != 0 {
				t.Fatal(said)
			}
			d.apply(t, stopped)
			if d.State["status"] != "stopped" {
				t.Errorf("status is %v, want stopped", d.State["status"])
			}
			d.wantPlanError(t, with(block{"state": "stopped"}, block{"pve1": block{}}), "Cannot replicate the VM to its own node, pve1")
			d.apply(t, with(nil, nil))
			d.converge(t, with(block{}, block{"pve3": block{}}))
			if said := destroy(t, d.Resource).Errors(); len(said) != 0 {
				t.Error(said)
			}
		})
	})
}

// TestHAGroup checks that the plan names the node that an HA group selects. Groups decide HA
// placement before PVE 9.
func TestHAGroup(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "8.4")
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/ha/groups", byhand.Params{"group": "second", "nodes": "pve1,pve2:2"}, nil))
	with := func(ha any) block {
		return config(block{"node": "pve1", "allowed_nodes": []any{"pve1", "pve2"}, "storage": "shared-nfs", "power": nil, "ha": ha})
	}
	d.apply(t, with(nil))
	grouped := with(block{"group": "second"})
	plan, said := d.Plan(t, grouped)
	said.Warnings().WantContains(t, "The HA manager moves the VM to pve2")
	if said := plan.Apply(t).Errors(); len(said) != 0 {
		t.Fatal(said)
	}
	var resource struct {
		Group string `json:"group"`
	}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, "/cluster/ha/resources/vm:20000", nil, &resource))
	if resource.Group != "second" {
		t.Errorf("the HA group is %q, want second", resource.Group)
	}
	awaitListed(t, d.lab, "device", "pve2", 2048<<20)
	d.apply(t, grouped)
	if said := destroy(t, d.Resource).Errors(); len(said) != 0 {
		t.Error(said)
	}
}
