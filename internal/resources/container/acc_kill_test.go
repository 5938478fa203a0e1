package container_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// TestAccContainer_killed kills the CLI and the provider together during each task of a reinstall.
// PVE continues, the data is kept, and the next apply finishes the reinstall.
func TestAccContainer_killed(t *testing.T) {
	t.Parallel()
	for name, task := range map[string]string{
		"while the holder is created":      "vzcreate:SECOND",
		"while the volume moves out":       "move_volume:FIRST-mp0>SECOND-mp0",
		"while the container is destroyed": "vzdestroy:FIRST",
		"while the container is recreated": "vzcreate:FIRST",
		"while the volume moves back":      "move_volume:SECOND-mp0>FIRST-mp0",
		"while the holder is destroyed":    "vzdestroy:SECOND",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := newTarget(t)
			workspace := target.Workspace(t)
			acctest.Must(t, workspace.Write(installed(target)))
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			before := contents(target, target.First)
			killReinstall(t, target, workspace, task)

			// The killed process still holds the state lock.
			acctest.MustRun(t, workspace, "apply", "-auto-approve", "-lock=false")
			checkReinstalled(t, target, target.First, before)
			acctest.EmptyPlan(t, workspace)
		})
	}
}

// killReinstall starts a reinstall, and kills the CLI and the provider when they first poll task.
func killReinstall(t *testing.T, target *acctest.Target, workspace *cli.Workspace, task string) {
	t.Helper()
	acctest.Must(t, workspace.Write(renewed(target)))
	stopAt(t, target, workspace, ids(target, task), (*cli.Process).Kill)
}

// stopAt runs an apply, stops it when it first polls task, and waits for PVE.
func stopAt(t *testing.T, target *acctest.Target, workspace *cli.Workspace, task string, stop func(*cli.Process) error) {
	t.Helper()
	if _, stopped := target.StopAt(t, workspace, proxy.Fault{Path: proxy.Polls(task)}, stop, "apply", "-auto-approve"); !stopped {
		t.Fatalf("the provider never polled the task %s", task)
	}
	target.Settle(t)
}

// TestAccContainer_interrupted interrupts a create with Ctrl-C while PVE unpacks. The container is
// in the state, and the next apply finishes it.
func TestAccContainer_interrupted(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(installed(target)))
	stopAt(t, target, workspace, "vzcreate", (*cli.Process).Interrupt)

	begun := acctest.Resource(t, workspace, address)
	if begun.Tainted || begun.Values["provisioned"] != false {
		t.Errorf("state is %v (tainted: %v), want provisioned = false and not tainted", begun.Values, begun.Tainted)
	}
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if got := acctest.Resource(t, workspace, address); got.Values["provisioned"] != true || got.Values["uid"] != begun.Values["uid"] {
		t.Errorf("state after the next apply is %v, want provisioned = true and the same uid", got.Values)
	}
	only(t, target)
	acctest.EmptyPlan(t, workspace)
}

// TestAccContainer_killedCreating kills a create. Nothing is in the state, and no second container
// is created.
func TestAccContainer_killedCreating(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(installed(target)))
	stopAt(t, target, workspace, "vzcreate", (*cli.Process).Kill)

	output, err := workspace.Run(context.Background(), "apply", "-auto-approve", "-lock=false")
	if err == nil || !strings.Contains(acctest.Unwrap(output+err.Error()), "unfinished") {
		t.Errorf("the next apply does not name the unfinished container: %v\n%s", err, output)
	}
	vmid := only(t, target)
	acctest.MustRun(t, workspace, "import", "-lock=false", address, fmt.Sprint(vmid))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-lock=false")
	only(t, target)
	acctest.EmptyPlan(t, workspace)
}

// TestAccContainer_killedCloning kills the provider after every change of a create that clones and
// migrates a container. Exactly one container exists in the end.
func TestAccContainer_killedCloning(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target, original := newTarget(t, pvelab.Options{Speed: fast}).Narrowed()
	target.NeedNodes(t, 2)
	acctest.Must(t, target.Hand.Task(context.Background(), http.MethodPost, "/nodes/"+target.Node+"/lxc", byhand.Params{
		"vmid": original, "hostname": "original", "ostemplate": target.Translate(oldTemplate), "unprivileged": 1, "rootfs": target.Translate("local-lvm:1"),
	}))
	killDuringCreate(t, target, target.Translate("pve2"), target.Provider()+fmt.Sprintf(`
resource "proxmox_container" "test" {
  hostname   = "acc-cloned"
  clone_from = %d
  node       = "pve2"
}
`, original))
}

// killDuringCreate kills the provider after each change while it creates a container on node.
func killDuringCreate(t *testing.T, target *acctest.Target, node, configuration string) {
	t.Helper()
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(configuration))
	calls, more := 0, true
	for ; more; calls++ {
		acctest.MustRun(t, workspace, "plan", "-out", "create.plan")
		_, more = target.StopAt(t, workspace, proxy.Fault{Changes: true, Skip: calls}, (*cli.Process).KillProvider, "apply", "create.plan")
		target.Settle(t)
		finishCreate(t, target, workspace, node)
		acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	}
	t.Logf("killed after each of %d changes", calls-1)
}

// finishCreate applies until the container that a killed run started creating is in the state,
// provisioned, and the only one.
func finishCreate(t *testing.T, target *acctest.Target, workspace *cli.Workspace, want string) {
	t.Helper()
	output, err := workspace.Run(context.Background(), "apply", "-auto-approve")
	if err != nil {
		if !strings.Contains(acctest.Unwrap(output+err.Error()), "did not finish") {
			t.Fatalf("%v\n%s", err, output)
		}
		acctest.MustRun(t, workspace, "import", address, fmt.Sprint(only(t, target)))
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}
	made, err := target.Hand.LiveGuests(context.Background())
	acctest.Must(t, err)
	made = slices.DeleteFunc(made, func(guest byhand.Guest) bool { return !target.InRange(guest.VMID) })
	if node, err := target.Hand.Node(context.Background(), vmidIn(t, workspace)); err != nil || node != want {
		t.Errorf("the container is on %s (%v), want %s", node, err, want)
	}
	if len(made) != 1 && !strings.Contains(output, "has the same name") {
		t.Errorf("got guests %v, want one container", made)
	}
	for _, guest := range made {
		if guest.VMID != vmidIn(t, workspace) { // It was finished, but the run was killed before saving the state.
			acctest.Must(t, target.Hand.Destroy(context.Background(), guest.VMID))
		}
	}
	acctest.EmptyPlan(t, workspace)
}

// vmidIn returns the VMID of the test's container in a workspace's state.
func vmidIn(t *testing.T, workspace *cli.Workspace) int {
	t.Helper()
	vmid, _ := acctest.Resource(t, workspace, address).Values["vmid"].(float64)
	return int(vmid)
}

// TestAccContainer_killedKeepsPowerState kills a reinstall when only the holder remains to be destroyed,
// and fails the last write of the next run. A container whose power is not configured ends in its
// previous state, running or stopped.
func TestAccContainer_killedKeepsPowerState(t *testing.T) {
	t.Parallel()
	for _, status := range []string{"running", "stopped"} {
		t.Run(status, func(t *testing.T) {
			t.Parallel()
			target := newTarget(t)
			workspace := target.Workspace(t)
			acctest.Must(t, workspace.Write(installed(target)))
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			if status == "stopped" {
				acctest.Must(t, target.Hand.Task(context.Background(), http.MethodPost, fmt.Sprintf("/nodes/%s/lxc/%d/status/stop", target.Node, target.First), nil))
			}
			before := contents(target, target.First)
			killReinstall(t, target, workspace, "vzdestroy:SECOND")
			target.Proxy.Inject(proxy.Fault{Method: http.MethodPut, Path: "/nodes/[^/]+/lxc/[0-9]+/config", Status: 500, Text: "the node has a bad day"})
			for range 2 {
				acctest.MustRun(t, workspace, "apply", "-auto-approve", "-lock=false")
				if got := acctest.Resource(t, workspace, address).Values["status"]; got != status {
					t.Errorf("status changed from %s to %v", status, got)
				}
			}
			checkReinstalled(t, target, target.First, before)
			acctest.EmptyPlan(t, workspace)
		})
	}
}
