package datasources_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestHA(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 100}, provider.New("test")(), "full", nil)
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:9000", "state": "ignored"}, nil))
		state, diagnostics := lab.ReadDataSource(t, "proxmox_ha", protocol.Object{})
		if len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		state.Want(t, protocol.Object{"quorate": true})
		guests, _ := state["guests"].(protocol.Object)
		one, _ := guests["9000"].(protocol.Object)
		one.Want(t, protocol.Object{"vmid": 9000.0, "type": "vm", "node": "pve1", "requested_state": "ignored", "state": "ignored"})
	})
}

// There is no manager until HA has a guest, and then only that guest's node is active.
func TestManagerStartsWithFirstGuest(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", nil)
	read := func() protocol.Object {
		lab.NextRun(t)
		state, diagnostics := lab.ReadDataSource(t, "proxmox_ha", protocol.Object{})
		if len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		return state
	}
	state := read()
	state.Want(t, protocol.Object{"master": nil})

	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 500, byhand.Params{}))
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:500", "state": "started"}, nil))
	var nodes protocol.Object
	for round := 0; round < 1000 && nodes["pve2"] != "active"; round++ {
		protocol.Must(t, lab.Clock().Sleep(t.Context(), 10*time.Second))
		state = read()
		nodes, _ = state["nodes"].(protocol.Object)
	}
	nodes.Want(t, protocol.Object{"pve1": "idle", "pve2": "active", "pve3": "idle"})
	if master, _ := state["master"].(string); nodes[master] == nil {
		t.Errorf("master is %q, want one of the nodes", master)
	}
}

func TestHARequiresSysAudit(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", nil)
	lab.Restrict(t, map[string]string{"/vms": "VM.Audit"})
	lab.WantDataSourceError(t, "proxmox_ha", protocol.Object{}, "read the HA status", "Sys.Audit")
}
