package actions_test

import (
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
	uid       = "5f0c1f3e-6a7b-4c8d-9e0f-112233445566"
	vm        = 20000
	container = 20001
)

// newGuestLab returns a lab with a managed VM, a managed container, and the unmanaged guest 20002.
func newGuestLab(t *testing.T, version string) *protocol.Lab {
	t.Helper()

	lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 500}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099},
	})
	ctx, marker := t.Context(), "terraform-proxmox-uid="+uid
	protocol.Must(t, lab.Hand.CreateVM(ctx, "pve1", vm, byhand.Params{"description": marker + "/20000", "scsi0": "shared-nfs:1,format=qcow2", "cores": 1}))
	protocol.Must(t, lab.Hand.CreateVM(ctx, "pve1", 20002, byhand.Params{}))
	protocol.Must(t, lab.Hand.Task(ctx, http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
		"vmid": container, "ostemplate": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "rootfs": "local-lvm:1", "description": marker + "/20001",
	}))
	return lab
}

// mustInvoke invokes an action that must succeed, and returns its last progress message.
func mustInvoke(t *testing.T, lab *protocol.Lab, name string, config protocol.Object) string {
	t.Helper()

	if d := lab.PlanAction(t, name, config).Without("erases all newer data"); len(d) != 0 {
		t.Fatalf("plan of %s: %s", name, d)
	}
	progress, d := lab.InvokeAction(t, name, config)
	if len(d.Without("erases all newer data")) != 0 || len(progress) == 0 {
		t.Fatalf("%s: %q %s", name, progress, d)
	}
	return progress[len(progress)-1]
}

func TestBackup(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := newGuestLab(t, version)
		for vmid, file := range map[int]string{vm: "vzdump-qemu-20000-", container: "vzdump-lxc-20001-"} {
			config := protocol.Object{"vmid": vmid, "uid": uid, "storage": "local", "notes": "of {{vmid}}\nby hand", "keep": protocol.Object{"last": 1}}
			said := mustInvoke(t, lab, "proxmox_backup", config)
			if !strings.Contains(said, "is backed up: local:backup/"+file) || !strings.HasSuffix(said, ".zst") {
				t.Errorf("last progress message is %q, want the volume ID of a .zst backup", said)
			}
		}
		// A lost response does not cause a second backup.
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/vzdump", Drop: pvelab.DropAfter})
		mustInvoke(t, lab, "proxmox_backup", protocol.Object{"vmid": vm, "storage": "local", "protected": true})
		if made := lab.Counters().Snapshot().Requests["POST /nodes/{node}/vzdump"]; made != 3 {
			t.Errorf("got %d backup requests, want 3", made)
		}
	})
}

func TestRollback(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := newGuestLab(t, version)
		ctx := t.Context()
		for vmid, path := range map[int]string{vm: "/nodes/pve1/qemu/20000", container: "/nodes/pve1/lxc/20001"} {
			protocol.Must(t, lab.Hand.Task(ctx, http.MethodPost, path+"/snapshot", byhand.Params{"snapname": "before"}))
			protocol.Must(t, lab.Hand.Call(ctx, http.MethodPut, path+"/config", byhand.Params{"cores": 2}, nil))
			protocol.Must(t, lab.Hand.Task(ctx, http.MethodPost, path+"/status/start", nil))
			lab.PlanAction(t, "proxmox_rollback", protocol.Object{"vmid": vmid, "snapshot": "before"}).Single(t, "erases all newer data", "is stopped for that")
			mustInvoke(t, lab, "proxmox_rollback", protocol.Object{"vmid": vmid, "snapshot": "before"})
			var config struct{ Cores int }
			var status struct{ Status string }
			protocol.Must(t, lab.Hand.Call(ctx, http.MethodGet, path+"/config", nil, &config))
			protocol.Must(t, lab.Hand.Call(ctx, http.MethodGet, path+"/status/current", nil, &status))
			if config.Cores == 2 || status.Status != "running" {
				t.Errorf("guest %d has %d cores and is %s, want the snapshot's cores and running", vmid, config.Cores, status.Status)
			}
		}
		if _, d := lab.InvokeAction(t, "proxmox_rollback", protocol.Object{"vmid": vm, "snapshot": "none"}); len(d.Errors()) != 1 {
			t.Errorf("rollback to a missing snapshot: want one error, got: %s", d)
		}
	})
}

func TestMigrate(t *testing.T) {
	t.Parallel()
	lab := newGuestLab(t, "9.2")
	for _, vmid := range []int{vm, container} {
		mustInvoke(t, lab, "proxmox_migrate", protocol.Object{"vmid": vmid, "node": "pve2"})
		if node, err := lab.Hand.Node(t.Context(), vmid); err != nil || node != "pve2" {
			t.Errorf("guest %d is on %s, want pve2: %v", vmid, node, err)
		}
	}
}

// TestInvalidActionsAreRejectedAtPlan checks that impossible actions are rejected at plan time, and that unmanaged guests
// are left alone.
func TestInvalidActionsAreRejectedAtPlan(t *testing.T) {
	t.Parallel()
	lab := newGuestLab(t, "9.2")
	for name, test := range map[string]struct {
		action string
		config protocol.Object
		says   string
	}{
		"VMID out of range":       {"proxmox_backup", protocol.Object{"vmid": 9000, "storage": "local"}, "outside the range"},
		"unmanaged guest":         {"proxmox_backup", protocol.Object{"vmid": 20002, "storage": "local"}, "is an unmanaged guest"},
		"another uid":             {"proxmox_migrate", protocol.Object{"vmid": vm, "uid": "5f0c1f3e-6a7b-4c8d-9e0f-000000000000", "node": "pve2"}, "another guest's marker"},
		"storage without backups": {"proxmox_backup", protocol.Object{"vmid": vm, "storage": "local-lvm"}, "local-lvm"},
		"unknown node":            {"proxmox_migrate", protocol.Object{"vmid": vm, "node": "nowhere"}, "nowhere"},
		"unknown storage":         {"proxmox_backup", protocol.Object{"vmid": container, "storage": "none"}, "none"},
	} {
		if d := lab.PlanAction(t, test.action, test.config); len(d) != 1 || !strings.Contains(d.String(), test.says) {
			t.Errorf("%s: %s", name, d)
		}
	}
	if d := lab.PlanAction(t, "proxmox_rollback", protocol.Object{"vmid": vm, "snapshot": "later"}); len(d) != 0 {
		t.Errorf("snapshot that does not exist yet: want no diagnostics, got: %s", d)
	}
}
