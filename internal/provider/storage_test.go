package provider

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestPlansReportWhyStorageIsNotEnabled checks that a plan with a storage that its node cannot use reports
// whether it is disabled or limited to other nodes, with one API call for all plans.
func TestPlansReportWhyStorageIsNotEnabled(t *testing.T) {
	t.Parallel()

	lab := protocol.NewLab(t, New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"node": "pve1", "pool": "terraform"},
	})
	for _, storage := range []byhand.Params{
		{"storage": "off", "type": "dir", "path": "/srv/off", "content": "images,rootdir,iso", "disable": 1},
		{"storage": "away", "type": "dir", "path": "/srv/away", "content": "images,rootdir,iso", "nodes": "pve2,pve3"},
	} {
		if err := lab.Hand.Call(t.Context(), http.MethodPost, "/storage", storage, nil); err != nil {
			t.Fatal(err)
		}
	}
	before := lab.Counters().Snapshot().Requests["GET /storage"]
	for storage, want := range map[string]string{"off": "It is disabled. ", "away": "It is limited to other nodes: pve2, pve3. "} {
		for resource, block := range map[string]protocol.Object{
			"proxmox_vm": {"name": "web", "template": 9000, "storage": storage},
			"proxmox_container": {
				"hostname": "db", "template": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst",
				"root_volume": protocol.Object{"size_gib": 4, "storage": storage},
			},
			"proxmox_seed_iso": {"storage": storage, "user_data": "#cloud-config\n"},
		} {
			_, diagnostics := lab.Manage(t, resource).Plan(t, block)
			if text := diagnostics.Errors().String(); len(diagnostics.Errors()) != 1 || !strings.Contains(text, want) {
				t.Errorf("%s on %q: the plan does not report %q: %s", resource, storage, want, text)
			}
		}
	}
	if n := lab.Counters().Snapshot().Requests["GET /storage"] - before; n != 1 {
		t.Errorf("the storages' configuration was read %d times, want once", n)
	}
}
