package resources_test

import (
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

const (
	snapshotKind  = "proxmox_snapshot"
	marker        = "terraform-proxmox-uid=5f0c1f3e-6a7b-4c8d-9e0f-112233445566"
	snapshotsPath = "/nodes/pve1/qemu/20000/snapshot"
)

// newSnapshotLab returns a lab with the managed VM 20000 and container 20001.
func newSnapshotLab(t *testing.T, version string) *protocol.Lab {
	t.Helper()

	lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 500}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099},
	})
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20000, byhand.Params{"description": marker + "/20000", "scsi0": "shared-nfs:1,format=qcow2"}))
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
		"vmid": 20001, "ostemplate": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "rootfs": "local-lvm:1", "description": marker + "/20001",
	}))
	return lab
}

func snapshotWith(extra protocol.Object) protocol.Object {
	config := protocol.Object{"vmid": 20000, "name": "before"}
	maps.Copy(config, extra)
	return config
}

func apply(t *testing.T, lab *protocol.Lab, r *protocol.Resource, config protocol.Object) {
	t.Helper()

	if d := r.Apply(t, config); len(d) != 0 {
		t.Fatal(d)
	}
	lab.NextRun(t)
	r.HandTo(lab.Server)
	if d := r.Refresh(t); len(d) != 0 {
		t.Fatal(d)
	}
	if plan, d := r.Plan(t, config); len(d) != 0 || !plan.Empty() {
		t.Fatalf("the next plan changes %v: %s", plan.Changes(t), d)
	}
}

// TestCreateUpdateImportDelete creates, updates, imports and deletes snapshots of both kinds of guests.
func TestCreateUpdateImportDelete(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := newSnapshotLab(t, version)
		for _, vmid := range []int{20000, 20001} {
			snapshot := lab.Manage(t, snapshotKind)
			apply(t, lab, snapshot, snapshotWith(protocol.Object{"vmid": vmid, "description": "first\n"}))
			apply(t, lab, snapshot, snapshotWith(protocol.Object{"vmid": vmid, "description": "second"}))
			apply(t, lab, snapshot, snapshotWith(protocol.Object{"vmid": vmid}))
			id := "20000/before"
			if vmid == 20001 {
				id = "20001/before"
			}
			imported, d := lab.Import(t, snapshotKind, id, nil)
			if len(d) != 0 {
				t.Fatal(d)
			}
			apply(t, lab, imported, snapshotWith(protocol.Object{"vmid": vmid}))
			if d := imported.Apply(t, nil); len(d) != 0 {
				t.Fatal(d)
			}
			if d := snapshot.Apply(t, nil); len(d) != 0 {
				t.Errorf("deleting a snapshot that no longer exists: want no diagnostics, got: %s", d)
			}
		}
	})
}

// TestIncludeRAMSavesMemory checks that include_ram saves the memory of a running VM.
func TestIncludeRAMSavesMemory(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	protocol.Must(t, lab.Hand.Power(t.Context(), 20000, "start"))
	snapshot := lab.Manage(t, snapshotKind)
	apply(t, lab, snapshot, snapshotWith(protocol.Object{"include_ram": true}))
	var all []struct {
		Name    string
		VMState int
	}
	protocol.Must(t, lab.Hand.List(t.Context(), snapshotsPath, nil, &all))
	if len(all) != 2 || all[0].VMState != 1 {
		t.Errorf("snapshots are %v, want one with vmstate, and current", all)
	}
}

// TestUnmanagedSnapshotIsLeftAlone checks that an unmanaged snapshot is neither adopted nor deleted.
func TestUnmanagedSnapshotIsLeftAlone(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	ctx := t.Context()
	protocol.Must(t, lab.Hand.Task(ctx, http.MethodPost, snapshotsPath, byhand.Params{"snapname": "before"}))
	lab.Manage(t, snapshotKind).Apply(t, snapshotWith(nil)).WantContains(t, "already has a snapshot named \"before\"", "terraform import")

	snapshot := lab.Manage(t, snapshotKind)
	apply(t, lab, snapshot, snapshotWith(protocol.Object{"name": "mine"}))
	protocol.Must(t, lab.Hand.Task(ctx, http.MethodDelete, snapshotsPath+"/mine", nil))
	lab.Clock().Skew(1e12)
	protocol.Must(t, lab.Hand.Task(ctx, http.MethodPost, snapshotsPath, byhand.Params{"snapname": "mine"}))
	if d := snapshot.Apply(t, nil); len(d.Errors()) != 0 || len(d.Warnings()) != 1 {
		t.Errorf("another snapshot has the name: want one warning and no error, got: %s", d)
	}
	var all []struct{ Name string }
	protocol.Must(t, lab.Hand.List(ctx, snapshotsPath, nil, &all))
	if len(all) != 3 {
		t.Errorf("remaining snapshots are %v, want before, mine and current", all)
	}
}

// TestLostResponseIsRecovered checks that create and delete succeed when their responses are lost.
func TestLostResponseIsRecovered(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	for _, method := range []string{http.MethodPost, http.MethodDelete} {
		lab.InjectFault(t, pvelab.Fault{Method: method, Path: snapshotsPath + ".*", Drop: pvelab.DropAfter})
	}
	snapshot := lab.Manage(t, snapshotKind)
	apply(t, lab, snapshot, snapshotWith(nil))
	if d := snapshot.Apply(t, nil); len(d) != 0 {
		t.Fatal(d)
	}
}

// TestImpossibleSnapshotIsRejectedInPlan checks that the plan rejects snapshots that PVE would reject.
func TestImpossibleSnapshotIsRejectedInPlan(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20002, byhand.Params{"description": marker + "/20002", "scsi0": "shared-nfs:1,format=raw"}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20003, byhand.Params{}))
	for name, test := range map[string]struct {
		config protocol.Object
		says   string
	}{
		"a container's memory": {protocol.Object{"vmid": 20001, "include_ram": true}, "Cannot include RAM in the snapshot of a container"},
		"a raw file":           {protocol.Object{"vmid": 20002}, "its storage does not support snapshots"},
		"an unmanaged guest":   {protocol.Object{"vmid": 20003}, "is an unmanaged guest"},
		"a reserved name":      {protocol.Object{"name": "current"}, "none of"},
		"a short name":         {protocol.Object{"name": "x"}, "at least two characters"},
	} {
		if _, d := lab.Manage(t, snapshotKind).Plan(t, snapshotWith(test.config)); len(d.Errors()) == 0 || !strings.Contains(d.String(), test.says) {
			t.Errorf("%s: want an error with %q, got: %s", name, test.says, d)
		}
	}
}

// TestSnapshotOfGuestCreatedInSameRun checks that a snapshot can be planned for a guest with a fixed VMID that does
// not exist yet.
func TestSnapshotOfGuestCreatedInSameRun(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	planned, d := lab.Manage(t, snapshotKind).Plan(t, snapshotWith(protocol.Object{"vmid": 20004}))
	if planned == nil || len(d) != 0 {
		t.Fatal(d)
	}
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20004, byhand.Params{"description": marker + "/20004", "scsi0": "shared-nfs:1,format=qcow2"}))
	if d := planned.Apply(t); len(d) != 0 {
		t.Error(d)
	}
}

// TestRefreshDropsOnlyDeletedSnapshots checks that a snapshot is removed from the state only if it is confirmed to be gone.
func TestRefreshDropsOnlyDeletedSnapshots(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	snapshots := map[string]*protocol.Resource{}
	for _, name := range []string{"deleted", "replaced", "last"} {
		snapshots[name] = lab.Manage(t, snapshotKind)
		apply(t, lab, snapshots[name], snapshotWith(protocol.Object{"name": name}))
	}
	refresh := func(name string, kept bool, want string) {
		t.Helper()
		lab.NextRun(t)
		if d := snapshots[name].Refresh(t); !d.Contains(want) || want == "" && len(d) > 0 || (snapshots[name].State != nil) != kept {
			t.Errorf("%s: state is %v, want kept: %t and a diagnostic with %q, got: %s", name, snapshots[name].State, kept, want, d)
		}
	}

	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, snapshotsPath+"/deleted", nil))
	removeFault := lab.InjectFault(t, pvelab.Fault{Path: snapshotsPath, Times: -1, Status: http.StatusForbidden, Text: "Permission check failed"})
	refresh("deleted", true, "read the snapshot deleted")
	removeFault()
	refresh("deleted", false, "")

	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, snapshotsPath+"/replaced", nil))
	lab.Clock().Skew(1e12)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, snapshotsPath, byhand.Params{"snapname": "replaced"}))
	refresh("replaced", false, "was replaced outside Terraform")

	protocol.Must(t, lab.Hand.Destroy(t.Context(), 20000))
	refresh("last", false, "")
}

// TestImport checks import by identity, and the errors for invalid IDs.
func TestImport(t *testing.T) {
	t.Parallel()
	lab := newSnapshotLab(t, "9.2")
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, snapshotsPath, byhand.Params{"snapname": "before"}))
	for id, want := range map[string]string{"20000": "Invalid import id", "web/before": "Invalid import id", "20000/after": "has no snapshot of that name"} {
		_, d := lab.Import(t, snapshotKind, id, nil)
		d.WantContains(t, want)
	}
	imported, d := lab.Import(t, snapshotKind, "", snapshotWith(nil))
	if len(d) != 0 {
		t.Fatal(d)
	}
	imported.WantEmpty(t, snapshotWith(nil))
}
