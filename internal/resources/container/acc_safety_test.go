package container_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// oneStopped applies a stopped container, and returns the workspace and its VMID.
func oneStopped(t *testing.T, target *acctest.Target) (*cli.Workspace, int) {
	t.Helper()
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(block(target, oldTemplate, `power = "stopped"`)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	return workspace, only(t, target)
}

// TestAccContainer_becameVM gives a container's VMID to a VM. The VM is not touched, and a new
// container is created.
func TestAccContainer_becameVM(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	ctx := context.Background()
	workspace, vmid := oneStopped(t, target)
	destroyByHand(t, target, vmid)
	acctest.Must(t, target.Hand.CreateVM(ctx, target.Node, vmid, byhand.Params{"name": "stranger"}))
	before, err := target.Hand.Config(ctx, vmid)
	acctest.Must(t, err)

	plan := acctest.Unwrap(acctest.MustRun(t, workspace, "plan"))
	for _, part := range []string{"the VMID now belongs to a VM", "1 to add"} {
		if !strings.Contains(plan, part) {
			t.Errorf("the plan does not contain %q:\n%s", part, plan)
		}
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	after, err := target.Hand.Config(ctx, vmid)
	acctest.Must(t, err)
	if fmt.Sprint(before) != fmt.Sprint(after) {
		t.Errorf("the VM was changed: %v, before %v", after, before)
	}
}

// TestAccContainer_becameContainer gives a VM's VMID to a container, which proxmox_vm does not
// touch.
func TestAccContainer_becameContainer(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	ctx := context.Background()
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "test" {
  name     = "acc-vm"
  template = %d
  power    = "stopped"
}
`, target.Template)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.Must(t, target.Hand.Destroy(ctx, target.First))
	createAtFirstVMID(t, target)
	before := config(t, target, target.First)

	plan := acctest.Unwrap(acctest.MustRun(t, workspace, "plan"))
	if !strings.Contains(plan, "the VMID now belongs to a container") {
		t.Errorf("the plan does not report that a container has the VMID:\n%s", plan)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if after := config(t, target, target.First); fmt.Sprint(before) != fmt.Sprint(after) {
		t.Errorf("the container was changed: %v, before %v", after, before)
	}
}

// TestAccContainer_markerLost checks that a container that has lost its marker is reported and not
// changed.
func TestAccContainer_markerLost(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	workspace := target.Workspace(t)
	network := `
  network = { net0 = { bridge = "vmbr0" } }
  power   = "stopped"
  cpu     = { cores = %d }`
	acctest.Must(t, workspace.Write(block(target, oldTemplate, fmt.Sprintf(network, 1))))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	vmid := only(t, target)
	byHand(t, target, vmid, byhand.Params{"description": "mine now"})
	acctest.Must(t, workspace.Write(block(target, oldTemplate, fmt.Sprintf(network, 2))))
	output, err := workspace.Run(context.Background(), "apply", "-auto-approve")
	if err == nil || !strings.Contains(acctest.Unwrap(output+err.Error()), "it has lost its marker") {
		t.Errorf("got %v, want an error about the lost marker\n%s", err, output)
	}
	if got := config(t, target, vmid)["cores"]; got != "1" {
		t.Errorf("cores is %s, want 1", got)
	}
}

// TestAccContainer_import imports by each form of ID, and expects an empty plan.
func TestAccContainer_import(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	first := target.Workspace(t)
	acctest.Must(t, first.Write(block(target, oldTemplate, lifecycleImported)))
	acctest.MustRun(t, first, "apply", "-auto-approve")
	made := acctest.Resource(t, first, address)
	vmid, uid := fmt.Sprint(made.Values["vmid"]), fmt.Sprint(made.Values["uid"])
	for _, id := range []string{uid, vmid, target.Node + "/" + vmid} {
		second := target.Workspace(t)
		acctest.Must(t, second.Write(block(target, oldTemplate, lifecycleImported)))
		acctest.MustRun(t, second, "import", address, id)
		acctest.RecordsOnly(t, second, address, "template")
	}
	third := target.Workspace(t)
	acctest.Must(t, third.Write(block(target, oldTemplate, "")))
	for id, want := range map[string]string{"adopt:" + vmid: "marker", fmt.Sprint(target.Template): "range", "x/y/z": "not a valid import ID"} {
		if output, err := third.Run(t.Context(), "import", address, id); err == nil || !strings.Contains(acctest.Unwrap(output+err.Error()), want) {
			t.Errorf("import of %q: %v, want %q", id, err, want)
		}
	}
	acctest.MustRun(t, first, "destroy", "-auto-approve")
}

const lifecycleImported = `
  memory       = { mib = 256 }
  mount_points = { mp0 = { storage = "local-lvm", size_gib = 2, path = "/data", backup = true } }
  network      = { net0 = { bridge = "vmbr0", ipv4 = { method = "dhcp" } } }
  features     = { nesting = true }
`

// createAtFirstVMID manually creates a container with the first VMID.
func createAtFirstVMID(t *testing.T, target *acctest.Target) {
	t.Helper()
	params := byhand.Params{"vmid": target.First, "ostemplate": target.Translate(oldTemplate), "rootfs": target.Translate("local-lvm:1"), "hostname": "stranger"}
	acctest.Must(t, target.Hand.Task(context.Background(), http.MethodPost, "/nodes/"+target.Node+"/lxc", params))
}

func destroyByHand(t *testing.T, target *acctest.Target, vmid int) {
	t.Helper()
	acctest.Must(t, target.Hand.Task(context.Background(), http.MethodDelete, fmt.Sprintf("/nodes/%s/lxc/%d", target.Node, vmid), nil))
}

// TestAccContainer_unknownVolumes checks that a manually added volume blocks a destroy at plan
// time, until on_destroy allows it.
func TestAccContainer_unknownVolumes(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	ctx := context.Background()
	workspace, vmid := oneStopped(t, target)
	byHand(t, target, vmid, byhand.Params{"mp7": target.Translate("local-lvm:1,mp=/by-hand")})

	output, err := workspace.Run(ctx, "destroy", "-auto-approve")
	if err == nil || !strings.Contains(acctest.Unwrap(output+err.Error()), target.Translate("mp7=local-lvm:")) {
		t.Errorf("want the destroy to fail and name mp7, got: %v\n%s", err, output)
	}
	if got := only(t, target); got != vmid {
		t.Fatalf("container %d is gone", vmid)
	}
	acctest.Must(t, workspace.Write(block(target, oldTemplate, "power = \"stopped\"\n  on_destroy = { unknown_disks = \"destroy\" }")))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	if left := containers(t, target); len(left) > 0 {
		t.Errorf("containers are left: %v", left)
	}
}
