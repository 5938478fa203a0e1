package datasources_test

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

func TestStorage(t *testing.T) {
	t.Parallel()

	lab := newLab(t, "full")
	state := readStorage(t, lab, protocol.Object{"name": "local", "node": "pve1"})
	state.Want(t, protocol.Object{"type": "dir", "enabled": true, "active": true, "shared": false})
	if kinds := state["content_types"].([]any); !slices.Contains(kinds, any("iso")) || slices.Contains(kinds, any("images")) {
		t.Errorf("content_types is %v, want iso but not images", kinds)
	}
	total, used, available := number(t, state["total_bytes"]), number(t, state["used_bytes"]), number(t, state["available_bytes"])
	if total <= 0 || used > total || available > total {
		t.Errorf("total %.0f, used %.0f, available %.0f", total, used, available)
	}
}

func TestStorageVolumes(t *testing.T) {
	t.Parallel()

	// The lab's template is on pve1, which is set as the provider's default node.
	const node = "pve1"
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{"defaults": protocol.Object{"node": node}})
	template, err := lab.Hand.Config(t.Context(), 9000)
	if err != nil {
		t.Fatal(err)
	}
	volume, _, _ := strings.Cut(template["scsi0"], ",")
	storage, _, _ := strings.Cut(volume, ":")

	state := readStorage(t, lab, protocol.Object{"name": storage, "content": "images"})
	state.Want(t, protocol.Object{"node": node})
	var ids []string
	for _, v := range state["volumes"].([]any) {
		each := v.(protocol.Object)
		ids = append(ids, each["id"].(string))
		if each["content"] != "images" {
			t.Errorf("%v has content %v, want images", each["id"], each["content"])
		}
		if each["id"] == volume && (each["vmid"] != float64(9000) || number(t, each["size_bytes"]) <= 0) {
			t.Errorf("the template's disk is %v, want VMID 9000 and a size", each)
		}
	}
	if !slices.Contains(ids, volume) || !slices.IsSorted(ids) {
		t.Errorf("volumes are %v, want them sorted, and %s among them", ids, volume)
	}
}

func TestStorageReportsErrors(t *testing.T) {
	t.Parallel()

	lab := newLab(t, "full")
	lab.WantDataSourceError(t, "proxmox_storage", protocol.Object{"name": "nope", "node": "pve1"}, "no such storage", "nope")
	lab.WantDataSourceError(t, "proxmox_storage", protocol.Object{"name": "local"}, "No node is configured", "PROXMOX_NODE")
	lab.WantDataSourceError(t, "proxmox_storage", protocol.Object{"name": "local", "node": "pve1", "content": "films"}, "films")
	newLab(t, "nothing").WantDataSourceError(t, "proxmox_storage", protocol.Object{"name": "local", "node": "pve1"}, "lacks Datastore.Audit or Datastore.AllocateSpace on /storage/local")
}

func TestStorageOfANodeThatIsDown(t *testing.T) {
	t.Parallel()

	lab := newLab(t, "full")
	if err := lab.Faults().NodeOffline("pve3"); err != nil {
		t.Fatal(err)
	}
	lab.WantDataSourceError(t, "proxmox_storage", protocol.Object{"name": "local", "node": "pve3"}, "cannot be reached")
}

func newLab(t *testing.T, token string) *protocol.Lab {
	t.Helper()
	return protocol.NewLab(t, provider.New("test")(), token, nil)
}

func readStorage(t *testing.T, lab *protocol.Lab, config protocol.Object) protocol.Object {
	t.Helper()

	state, diagnostics := lab.ReadDataSource(t, "proxmox_storage", config)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	return state
}

func number(t *testing.T, value any) float64 {
	t.Helper()

	n, ok := value.(float64)
	if !ok {
		t.Fatalf("%v is not a number", value)
	}
	return n
}
