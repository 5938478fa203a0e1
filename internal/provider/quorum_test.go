package provider

import (
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestPlansWithoutQuorum checks that, through an isolated node, existing resources stay in the
// state and no create or destroy is planned.
func TestPlansWithoutQuorum(t *testing.T) {
	t.Parallel()

	file := isoFile(t)
	for kind, config := range map[string]protocol.Object{
		"proxmox_vm":        {"name": "web", "template": 9000},
		"proxmox_pool":      {"name": "web"},
		"proxmox_snapshot":  {"vmid": 20000, "name": "before"},
		"proxmox_firewall":  {"scope": protocol.Object{"vm": 20000}},
		"proxmox_seed_iso":  {"storage": "seeds", "user_data": "#!/bin/sh\n"},
		"proxmox_image":     {"storage": "local", "content": "iso", "source_file": file},
		"proxmox_sdn_apply": {},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := labWithVM(t)
			made := lab.Manage(t, kind)
			if said := made.Apply(t, config).Errors(); len(said) != 0 {
				t.Fatal(said)
			}
			protocol.Must(t, lab.Faults().NodeCut("pve1"))
			lab.NextRun(t)

			if said := made.Refresh(t); len(said.Errors()) != 0 || made.State == nil {
				t.Fatalf("the refresh failed or removed the resource from the state: %s", said)
			}
			if plan, said := made.Plan(t, config); plan == nil || !plan.Empty() {
				t.Errorf("the plan is not empty: %s", said)
			}
			_, said := made.Plan(t, nil)
			said.Errors().WantContains(t, "no quorum")
			_, said = lab.Manage(t, kind).Plan(t, config)
			said.Errors().WantContains(t, "no quorum")
		})
	}
}

// A node without corosync lists no node as offline and lacks everything that the other nodes have
// created since. None of that may be treated as deleted.
func TestObjectsMissingOnStaleNodeStayInState(t *testing.T) {
	t.Parallel()

	for kind, config := range map[string]protocol.Object{
		"proxmox_vm":       {"name": "web", "template": 9000, "node": "pve2", "storage": "shared-nfs", "power": "stopped"},
		"proxmox_pool":     {"name": "web"},
		"proxmox_snapshot": {"vmid": 20001, "name": "before"},
		"proxmox_firewall": {"scope": protocol.Object{"security_group": "web"}, "foreign": true},
		"proxmox_image":    {"node": "pve2", "storage": "late", "content": "iso", "source_file": isoFile(t)},
	} {
		for how, lose := range map[string]func(*pvelab.Faults, string) error{
			"stopped": (*pvelab.Faults).StopCorosync, "booted without": (*pvelab.Faults).BootWithoutCorosync,
		} {
			t.Run(kind+"/"+how, func(t *testing.T) {
				t.Parallel()
				lab := labWithVM(t)
				protocol.Must(t, lose(lab.Faults(), "pve1"))
				protocol.Must(t, lab.Faults().MoveGuestConfig(9000, "pve2"))
				lab.Through(t, "pve2")
				if kind == "proxmox_snapshot" {
					container := protocol.Object{
						"hostname": "db", "node": "pve2", "power": "stopped", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst",
						"root_volume": protocol.Object{"storage": "local-lvm", "size_gib": 1},
					}
					if said := lab.Manage(t, "proxmox_container").Apply(t, container).Errors(); len(said) != 0 {
						t.Fatal(said)
					}
				}
				storage := protocol.Object{"name": "late", "content": []any{"iso"}, "dir": protocol.Object{"path": "/srv/late"}}
				made := lab.Manage(t, kind)
				if said := append(lab.Manage(t, "proxmox_storage").Apply(t, storage), made.Apply(t, config)...).Errors(); len(said) != 0 {
					t.Fatal(said)
				}
				if kind == "proxmox_vm" {
					protocol.Must(t, lab.Faults().MoveGuestConfig(20001, "pve3"))
				}

				lab.Through(t, "pve1")
				if said := made.Refresh(t); len(said.Errors()) != 0 || made.State == nil {
					t.Fatalf("the refresh failed or removed the resource from the state: %s", said)
				}
				lab.Through(t, "pve1", "pve2")
				if said := made.Refresh(t); len(said) != 0 || made.State == nil {
					t.Fatalf("the resource is not found through another endpoint: %s", said)
				}
			})
		}
	}
}

func isoFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "tools.iso")
	protocol.Must(t, os.WriteFile(file, []byte("tools"), 0o600))
	return file
}

// labWithVM returns a lab with the managed VM 20000 on pve1.
func labWithVM(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := protocol.NewLab(t, New("test")(), "full", protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"node": "pve1"}})
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20000, byhand.Params{"description": "terraform-proxmox-uid=5f0c1f3e-6a7b-4c8d-9e0f-112233445566/20000"}))
	return lab
}
