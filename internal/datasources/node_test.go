package datasources_test

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestNode(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := newNodeLab(t, version, "full")
		state := readWithoutDiagnostics(t, lab, "proxmox_node", protocol.Object{"name": "pve1"})
		state.Want(t, protocol.Object{"status": "online", "answers_api": true, "tls_fingerprint": lab.Fingerprint()})
		if got, _ := state["version"].(string); !strings.HasPrefix(got, version) {
			t.Errorf("version %v, want %s", state["version"], version)
		}
		if cpus, _ := state["cpus"].(float64); cpus < 1 {
			t.Errorf("cpus %v, want at least 1", state["cpus"])
		}
		state.At(t, "bridges", "vmbr0").Want(t, protocol.Object{"type": "bridge", "active": true})
		local := state.At(t, "storages", "local")
		local.Want(t, protocol.Object{"type": "dir", "shared": false, "enabled": true, "active": true})
		if kinds := local["content_types"].([]any); !slices.Contains(kinds, any("iso")) {
			t.Errorf("local allows %v, want iso among them", kinds)
		}
		state.At(t, "storages", "shared-nfs").Want(t, protocol.Object{"shared": true})

		other := readWithoutDiagnostics(t, lab, "proxmox_node", protocol.Object{"name": "pve2"})
		other.Want(t, protocol.Object{"answers_api": false, "status": "online"})
	})
}

func TestUnknownNodeIsAnError(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		_, diagnostics := newNodeLab(t, version, "full").ReadDataSource(t, "proxmox_node", protocol.Object{"name": "pve9"})
		if text := diagnostics.String(); !strings.Contains(text, "pve9") || !strings.Contains(text, "pve1, pve2, pve3") {
			t.Errorf("got %s, want an error that names pve9 and the existing nodes", text)
		}
	})
}

// TestNodeValuesAreNullWithoutPrivileges checks that values which the token may not read are null.
func TestNodeValuesAreNullWithoutPrivileges(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		state := readWithoutDiagnostics(t, newNodeLab(t, version, "nothing"), "proxmox_node", protocol.Object{"name": "pve1"})
		if state["status"] != "online" || state["version"] == nil {
			t.Errorf("status %v, version %v, want online and a version: they need no privilege", state["status"], state["version"])
		}
		state.Want(t, protocol.Object{
			"answers_api": nil, "cpus": nil, "memory_bytes": nil, "memory_used_bytes": nil,
			"bridges": protocol.Object{}, "storages": protocol.Object{},
		})
	})
}

func TestNodes(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := newNodeLab(t, version, "full")
		if err := lab.Faults().NodeOffline("pve3"); err != nil {
			t.Fatal(err)
		}
		state := readWithoutDiagnostics(t, lab, "proxmox_nodes", protocol.Object{})
		state.Want(t, protocol.Object{"online": []any{"pve1", "pve2"}})
		if nodes := state.At(t, "nodes"); len(nodes) != 3 {
			t.Errorf("got %d nodes, want 3", len(nodes))
		}
		for name, responses := range map[string]bool{"pve1": true, "pve2": false, "pve3": false} {
			state.At(t, "nodes", name).Want(t, protocol.Object{"name": name, "answers_api": responses})
		}
		state.At(t, "nodes", "pve3").Want(t, protocol.Object{"status": "offline", "version": nil, "bridges": nil, "storages": nil})
		up := state.At(t, "nodes", "pve2")
		for _, known := range []string{"version", "bridges", "storages"} {
			if up[known] == nil {
				t.Errorf("pve2: %s is null", known)
			}
		}
	})
}

func newNodeLab(t *testing.T, version, token string) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 100}, provider.New("test")(), token, nil)
}

func readWithoutDiagnostics(t *testing.T, lab *protocol.Lab, name string, config protocol.Object) protocol.Object {
	t.Helper()

	state, diagnostics := lab.ReadDataSource(t, name, config)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	return state
}
