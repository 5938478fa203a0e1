package container_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// labWithVersion returns a lab with a VMID range for containers.
func labWithVersion(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: fast}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 29999},
	})
}

// protocolLab is like place, with provider defaults.
func protocolLab(t *testing.T, defaults protocol.Object) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: fast}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 29999}, "defaults": defaults,
	})
}

func placed(extra protocol.Object) protocol.Object {
	config := protocol.Object{
		"hostname": "db", "template": oldTemplate, "root_volume": protocol.Object{"storage": "local-lvm", "size_gib": 1.0},
		"network": protocol.Object{"net0": protocol.Object{"bridge": "vmbr0"}},
	}
	maps.Copy(config, extra)
	return config
}

// Changing node migrates the container, and restarts it if it is running. One that was migrated to
// another allowed node stays there.
func TestMoveToAnotherNode(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := labWithVersion(t, version)
		guest := lab.Manage(t, "proxmox_container")
		apply(t, guest, placed(protocol.Object{"node": "pve1"}))
		uid, content := guest.State["uid"], lab.Contents(20000)["rootfs"]
		plan, diagnostics := guest.Plan(t, placed(protocol.Object{"node": "pve2"}))
		if plan == nil || !strings.Contains(diagnostics.String(), "is migrated with downtime by this apply") || !strings.Contains(diagnostics.String(), "from pve1 to pve2") {
			t.Fatalf("the plan does not announce the migration: %s", diagnostics)
		}
		if diagnostics := plan.Apply(t); len(diagnostics.Errors()) != 0 {
			t.Fatal(diagnostics)
		}
		if guest.State["node"] != "pve2" || guest.State["uid"] != uid || lab.Contents(20000)["rootfs"] != content {
			t.Errorf("state is %v, want node pve2 with the same uid and data", guest.State)
		}
		var status struct{ Status string }
		if err := lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve2/lxc/20000/status/current", nil, &status); err != nil || status.Status != "running" {
			t.Errorf("status is %s, want running: %v", status.Status, err)
		}
		empty, diagnostics := guest.Plan(t, placed(protocol.Object{"node": "pve1", "allowed_nodes": []any{"pve1", "pve2"}}))
		if empty == nil || guest.State["node"] != "pve2" || strings.Contains(diagnostics.String(), "is migrated") {
			t.Errorf("a container on an allowed node is planned to move: %s", diagnostics)
		}
	})
}

// An unmarked container is imported, and only its marker is written. Until then, it is identified
// by its MAC addresses.
func TestAdoptWritesOnlyMarker(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	for vmid, extra := range map[int]byhand.Params{20005: {"net0": "name=eth0,bridge=vmbr0"}, 20006: {}} {
		params := byhand.Params{"vmid": vmid, "ostemplate": oldTemplate, "rootfs": "local-lvm:1", "hostname": "db", "description": "theirs", "unprivileged": 1}
		maps.Copy(params, extra)
		if err := lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", params); err != nil {
			t.Fatal(err)
		}
	}
	if _, diagnostics := lab.Import(t, "proxmox_container", "adopt:20006", nil); !strings.Contains(diagnostics.String(), "a network interface with a MAC address") {
		t.Errorf("adopting a container without MAC addresses: want an error, got: %s", diagnostics)
	}
	guest, diagnostics := lab.Import(t, "proxmox_container", "adopt:20005", nil)
	if guest == nil || len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	if diagnostics := guest.Refresh(t); len(diagnostics.Errors()) != 0 || guest.State["uid"] != nil || guest.State["marked"] != false {
		t.Fatalf("state is %v, want no uid, marked = false and no error: %s", guest.State, diagnostics)
	}
	apply(t, guest, placed(protocol.Object{"node": "pve1", "description": "theirs"}))
	var config struct{ Description string }
	if err := lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/lxc/20005/config", nil, &config); err != nil {
		t.Fatal(err)
	}
	if want := fmt.Sprintf("theirs\n\nterraform-proxmox-uid=%s/20005", guest.State["uid"]); strings.TrimSpace(config.Description) != want {
		t.Errorf("the description is %q, want %q", config.Description, want)
	}
}

// A holder cannot be imported as a resource.
func TestHolderCannotBeImported(t *testing.T) {
	t.Parallel()
	const uid = "5f0c1f3e-6a7b-4c8d-9e0f-112233445566"
	lab := labWithVersion(t, "9.2")
	if err := lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
		"vmid": 20001, "ostemplate": oldTemplate, "rootfs": "local-lvm:1", "hostname": "keeps-20000",
		"description": "terraform-proxmox-keeps=7d9c1f6e-0000-4000-8000-000000000001/20000 running\n\nterraform-proxmox-uid=" + uid + "/20001",
	}); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"20001", uid} {
		if _, diagnostics := lab.Import(t, "proxmox_container", id, nil); !strings.Contains(diagnostics.String(), "holds volumes of container 20000") {
			t.Errorf("import of %s: want an error that it is a holder, got: %s", id, diagnostics)
		}
	}
	state, diagnostics := lab.ReadDataSource(t, "proxmox_guests", protocol.Object{"marked": true})
	if found := state["guests"].([]any); len(found) != 0 || len(diagnostics) != 0 {
		t.Errorf("the holder is listed as marked: %v, %s", found, diagnostics)
	}
}

// Snapshots would be lost, and volumes that have them cannot be moved.
func TestReinstallRefusesSnapshots(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	config := protocol.Object{"node": "pve1", "power": "stopped", "reinstall": protocol.Object{"trigger": "1"}}
	apply(t, guest, placed(config))
	before := lab.Contents(20000)["rootfs"]
	if err := lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc/20000/snapshot", byhand.Params{"snapname": "monday"}); err != nil {
		t.Fatal(err)
	}
	config["reinstall"] = protocol.Object{"trigger": "2"}
	_, diagnostics := guest.Plan(t, placed(config))
	if !strings.Contains(diagnostics.String(), "Cannot reinstall the container: it has snapshots") || !strings.Contains(diagnostics.String(), "monday") {
		t.Errorf("want an error that names the snapshot, got: %s", diagnostics)
	}
	if lab.Contents(20000)["rootfs"] != before {
		t.Error("the root volume was changed")
	}
}

func apply(t *testing.T, guest *protocol.Resource, config protocol.Object) {
	t.Helper()
	if diagnostics := guest.Apply(t, config); len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
}

// Apart from Sys.Modify, a privileged container requires no more privileges than any other: none on
// bridges, and none for settings that are not configured.
func TestPrivilegedWithoutBridges(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "8.4")
	config := placed(protocol.Object{"node": "pve1", "unprivileged": false, "network": nil})
	lab.Restrict(t, map[string]string{"/": "VM.Allocate VM.Audit VM.PowerMgmt VM.Config.Options VM.Config.Network VM.Config.Disk Datastore.Audit Datastore.AllocateSpace Sys.Audit"})
	if plan, diagnostics := lab.Manage(t, "proxmox_container").Plan(t, config); plan != nil || !strings.Contains(diagnostics.String(), "Sys.Modify on /, to create a privileged container") {
		t.Errorf("planned without Sys.Modify: %s", diagnostics)
	}
	lab.Restrict(t, map[string]string{"/": "VM.Allocate VM.Audit VM.PowerMgmt VM.Config.Options VM.Config.Network VM.Config.Disk Datastore.Audit Datastore.AllocateSpace Sys.Audit Sys.Modify"})
	if plan, diagnostics := lab.Manage(t, "proxmox_container").Plan(t, config); plan == nil {
		t.Error(diagnostics)
	}
}
