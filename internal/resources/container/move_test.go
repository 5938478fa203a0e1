package container_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// Changing the storage moves a volume with its data. PVE cannot move volumes of a running
// container, so the same apply stops it.
func TestVolumeMoves(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(power any, root, storage string) object {
		return placed(object{
			"node": "pve1", "power": power, "root_volume": object{"storage": root, "size_gib": 1.0},
			"mount_points": object{"mp0": data(object{"storage": storage})},
		})
	}
	apply(t, guest, with("running", "local-lvm", "local-lvm"))
	before := lab.Contents(20000)
	wantRefused(t, guest, with("running", "local-lvm", "shared-nfs"), "mount_points.mp0.storage", "mp0 cannot move while the container runs")

	plan, diagnostics := guest.Plan(t, with("stopped", "shared-nfs", "shared-nfs"))
	if plan == nil || strings.Contains(diagnostics.String(), "restarted") {
		t.Fatalf("want a plan without a restart, got: %s", diagnostics)
	}
	if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	real := configOf(t, lab, 20000)
	for _, slot := range []string{"rootfs", "mp0"} {
		if !strings.HasPrefix(real[slot], "shared-nfs:") || lab.Contents(20000)[slot] != before[slot] {
			t.Errorf("%s is %s with data %s, want it on shared-nfs with data %s", slot, real[slot], lab.Contents(20000)[slot], before[slot])
		}
	}
	if real["unused0"] != "" {
		t.Errorf("the source volume was not deleted: %s", real["unused0"])
	}
	if volume := guest.State.At(t, "mount_points", "mp0")["volume"]; !strings.HasPrefix(real["mp0"], volume.(string)+",") {
		t.Errorf("the state has volume %s, want the moved volume", volume)
	}
	wantEmpty(t, lab, guest, with("stopped", "shared-nfs", "shared-nfs"))
}

// With reboot = "auto" the container is stopped for the move and started again, even if the move
// fails.
func TestVolumeMoveRestartsRunningContainer(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(storage string) object {
		return placed(object{"node": "pve1", "reboot": "auto", "mount_points": object{"mp0": data(object{"storage": storage})}})
	}
	apply(t, guest, with("local-lvm"))
	before := lab.Contents(20000)["mp0"]
	finished := func(storage string) {
		t.Helper()
		real := configOf(t, lab, 20000)
		if !strings.HasPrefix(real["mp0"], storage+":") || lab.Contents(20000)["mp0"] != before || strings.Contains(real["description"], "creating") {
			t.Errorf("mp0 is %s, the description %q; want the same data on the expected storage and a finished marker", real["mp0"], real["description"])
		}
		var now struct {
			Status string `json:"status"`
		}
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/lxc/20000/status/current", nil, &now))
		if now.Status != "running" || guest.State["status"] != now.Status {
			t.Errorf("status is %s, and %v in the state, want running", now.Status, guest.State["status"])
		}
	}

	lab.Faults().FillStorage("shared-nfs", true)
	if diagnostics := guest.Apply(t, with("shared-nfs")).Errors(); len(diagnostics) == 0 {
		t.Error("the move to a full storage succeeded, want an error")
	}
	finished("local-lvm")
	lab.Faults().FillStorage("shared-nfs", false)

	lab.NextRun(t)
	if diagnostics := guest.Refresh(t).Errors(); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	plan, diagnostics := guest.Plan(t, with("shared-nfs"))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	diagnostics.Warnings().WantContains(t, `Container 20000 "db" is restarted by this apply`, "while its volumes move")
	if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	finished("shared-nfs")
	wantEmpty(t, lab, guest, with("shared-nfs"))
}

// A volume that is configured by its ID is neither moved nor exchanged.
func TestVolumeByIDCannotChange(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(mount object) object {
		return placed(object{"node": "pve1", "power": "stopped", "mount_points": object{"mp0": data(mount)}})
	}
	apply(t, guest, with(nil))
	wantRefused(t, guest, with(object{"volume": "local-lvm:vm-20000-disk-7", "size_gib": nil}), "mount_points.mp0.volume", "mp0 already has another volume")
	wantRefused(t, guest, with(object{"volume": "local-lvm:vm-20000-disk-1", "storage": "shared-nfs", "size_gib": nil}),
		"mount_points.mp0.storage", "mp0 cannot move to another storage while its volume attribute is set")
}

// When a mount point changes its slot, the data stays in the old volume. The plan fails for that, and only
// warns if the new mount point has another path.
func TestMountPointInAnotherSlot(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(slot, removal string) object {
		return placed(object{"node": "pve1", "power": "stopped", "mount_points": object{slot: data(object{"on_removal": removal})}})
	}
	apply(t, guest, with("mp0", "destroy"))
	wantRefused(t, guest, with("mp1", "destroy"), "mount_points.mp1", "mp1 would be a new, empty volume, and mp0 would be destroyed")
	apply(t, guest, with("mp0", "detach"))
	wantRefused(t, guest, with("mp1", "detach"), "mount_points.mp1", "the data of mp0 would be left unused")
	_, diagnostics := guest.Plan(t, with("mp1", "detach").With(t, "mount_points.mp1.path", "/other"))
	diagnostics.Warnings().WantContains(t, "mp1 will be new", "mp0 (local-lvm:vm-20000-disk-1) is detached and keeps its data")
}

// A root volume that is no longer configured is left unchanged.
func TestRootVolumeStays(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"storage": "local-lvm"})
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, placed(object{"node": "pve1", "power": "stopped"}))
	before := configOf(t, lab, 20000)["rootfs"]
	without := placed(object{"node": "pve1", "power": "stopped", "root_volume": nil, "tags": []any{"a"}})
	apply(t, guest, without)
	if after := configOf(t, lab, 20000)["rootfs"]; after != before {
		t.Errorf("rootfs is %s, want %s", after, before)
	}
	wantEmpty(t, lab, guest, without)
}

// A container is not migrated to a node that lacks its bridge.
func TestMoveWithoutBridge(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(node string) object {
		return placed(object{"node": node, "power": "stopped", "network": object{"net0": object{"bridge": "vmbr1"}}})
	}
	apply(t, guest, with("pve1"))
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/nodes/pve2/network/vmbr1", nil, nil))
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve2/network", nil, nil))
	lab.NextRun(t)
	wantRefused(t, guest, with("pve2"), "node", `There is no bridge "vmbr1" on node pve2`)
}
