package provider

import (
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestPlansWithoutQuorum: through a node that is cut off, what is there stays, and nothing
// is planned to be made or destroyed.
func TestPlansWithoutQuorum(t *testing.T) {
	t.Parallel()

	file := filepath.Join(t.TempDir(), "tools.iso")
	protocol.Must(t, os.WriteFile(file, []byte("tools"), 0o600))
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
			lab := protocol.NewLab(t, New("test")(), "full", protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"node": "pve1"}})
			protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20000, byhand.Params{"description": "terraform-proxmox-uid=5f0c1f3e-6a7b-4c8d-9e0f-112233445566/20000"}))
			made := lab.Manage(t, kind)
			if said := made.Apply(t, config).Errors(); len(said) != 0 {
				t.Fatal(said)
			}
			protocol.Must(t, lab.Faults().NodeCut("pve1"))
			lab.NextRun(t)

			if said := made.Refresh(t); len(said.Errors()) != 0 || made.State == nil {
				t.Fatalf("it is not kept: %s", said)
			}
			if plan, said := made.Plan(t, config); plan == nil || !plan.Empty() {
				t.Errorf("the plan is not empty: %s", said)
			}
			_, said := made.Plan(t, nil)
			said.Errors().Says(t, "no quorum")
			_, said = lab.Manage(t, kind).Plan(t, config)
			said.Errors().Says(t, "no quorum")
		})
	}
}
