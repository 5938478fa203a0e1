package provider

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The cluster's stale list shows a new VM as the template that had its VMID before, and a new
// template as a plain VM. Both must be recognized correctly.
func TestStaleGuestListEntriesAreCorrected(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, New("test")(), "full", protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}})
	ctx := t.Context()
	const uid = "5f0c1f3e-6a7b-4c8d-9e0f-000000000001"
	protocol.Must(t, lab.Hand.CreateVM(ctx, "pve1", 20000, byhand.Params{"name": "golden", "template": 1}))
	protocol.Must(t, lab.Hand.CreateVM(ctx, "pve1", 9100, byhand.Params{"name": "nightly", "template": 1}))
	lab.Faults().DelayStatd(true)
	protocol.Must(t, lab.Hand.Task(ctx, http.MethodDelete, "/nodes/pve1/qemu/20000", nil))
	protocol.Must(t, lab.Hand.CreateVM(ctx, "pve1", 20000, byhand.Params{"name": "web", "description": "terraform-proxmox-uid=" + uid + "/20000"}))
	protocol.Must(t, lab.Hand.CreateVM(ctx, "pve1", 20001, byhand.Params{"name": "golden", "template": 1, "description": "terraform-proxmox-uid=" + uid + "/20001"}))
	protocol.Must(t, lab.Hand.CreateVM(ctx, "pve1", 9101, byhand.Params{"name": "nightly", "template": 1}))

	for _, filter := range []protocol.Object{{}, {"name": "w*"}} {
		if found, diagnostics := lab.List(t, "proxmox_vm", filter, 10, false); len(found) != 1 || found[0].Identity["vmid"] != 20000.0 {
			t.Errorf("%v lists %v: %s", filter, found, diagnostics)
		}
	}
	if vm, diagnostics := lab.ReadDataSource(t, "proxmox_vm", protocol.Object{"uid": uid}); vm["vmid"] != 20000.0 {
		t.Errorf("the uid finds VM %v, want 20000: %s", vm["vmid"], diagnostics)
	}
	_, twins := lab.ReadDataSource(t, "proxmox_template", protocol.Object{"name": "nightly"})
	twins.WantContains(t, "2 templates")
	for vmid, asked := range map[float64]protocol.Object{20001: {"name": "golden"}, 9101: {"name": "nightly", "most_recent": true}} {
		if template, diagnostics := lab.ReadDataSource(t, "proxmox_template", asked); template["vmid"] != vmid {
			t.Errorf("%v finds %v: %s", asked, template["vmid"], diagnostics)
		}
	}
}
