package objects_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestEntryAddedAfterThePlanIsNotDeleted(t *testing.T) {
	t.Parallel()
	type o = protocol.Object
	for kind, each := range map[string]struct {
		version, attribute string
		config             o
		planned            any
		path               string
		late               byhand.Params
		want               string
	}{
		"proxmox_role": {
			"", "privileges",
			o{"name": "ops", "privileges": []any{"VM.Audit"}},
			[]any{"VM.Audit", "VM.Console"},
			"/access/roles/ops",
			byhand.Params{"privs": "VM.Audit,VM.Backup"},
			"VM.Backup in privileges",
		},
		"proxmox_backup_job": {
			"", "guests",
			o{"id": "nightly", "schedule": "02:30", "storage": "local", "guests": []any{9000}},
			[]any{9000, 9001},
			"/cluster/backup/nightly",
			byhand.Params{"vmid": "110,9000"},
			"110 in guests",
		},
		"proxmox_ha_group": {
			"8.4", "nodes",
			o{"name": "near", "nodes": o{"pve1": 2}},
			o{"pve1": 2, "pve2": 1},
			"/cluster/ha/groups/near",
			byhand.Params{"nodes": "pve1:2,pve3:1"},
			"pve3 in nodes",
		},
		"proxmox_node_settings": {
			"", "dns.servers",
			o{"node": "pve1", "dns": o{"servers": []any{"192.0.2.1"}, "search_domain": "example.com"}},
			[]any{"192.0.2.1", "192.0.2.2"},
			"/nodes/pve1/dns",
			byhand.Params{"search": "example.com", "dns1": "192.0.2.1", "dns2": "192.0.2.9"},
			"192.0.2.9 in dns.servers",
		},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := objecttest.LabOf(t, each.version)
			object := objecttest.Created(t, lab, kind, each.config)
			step := protocol.Step{Config: each.config.With(t, each.attribute, each.planned)}
			saved := object.Save(t, step)
			objecttest.Call{Method: http.MethodPut, Path: each.path, Params: each.late}.Send(t, lab)
			before := fmt.Sprint(objecttest.StoredObject(t, lab, each.path))
			saved.Apply(t).Errors().Single(t, "changed since the plan", each.want)
			if after := fmt.Sprint(objecttest.StoredObject(t, lab, each.path)); after != before {
				t.Errorf("PVE has %s, want %s", after, before)
			}

			if next := object.Run(t, step); len(next.Diagnostics().Errors()) != 0 {
				t.Errorf("the next plan shows the entry, but: %s", next.Diagnostics())
			}
			object.WantSettled(t, step)
		})
	}
}

func TestPlannedEntryThatAlreadyExistsIsNoChangeSinceThePlan(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := protocol.Object{"name": "ops", "privileges": []any{"VM.Audit"}}
	role := objecttest.Created(t, lab, "proxmox_role", config)
	objecttest.Put(t, lab, "/access/roles/ops", byhand.Params{"privs": "VM.Audit,VM.Console"})
	step := protocol.Step{Config: config.With(t, "privileges", []any{"VM.Console", "VM.Backup"}), NoRefresh: true}
	if saved := role.Run(t, step); len(saved.Diagnostics()) != 0 {
		t.Error(saved.Diagnostics())
	}
	role.WantSettled(t, step)
}
