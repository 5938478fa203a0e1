package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// killedAt runs a command and kills the provider at a call, after PVE has executed it and before
// the response. It returns false if the command finished before that call.
func killedAt(t *testing.T, target *acctest.Target, workspace *cli.Workspace, at proxy.Fault, args ...string) bool {
	t.Helper()
	_, killed := target.StopAt(t, workspace, at, (*cli.Process).KillProvider, args...)
	target.Settle(t)

	return killed
}

// recovers applies until a VM is in the state. An unfinished VM from the killed run is reported,
// imported and finished.
func recovers(t *testing.T, target *acctest.Target, workspace *cli.Workspace, name string) (output string) {
	t.Helper()
	ctx := context.Background()
	output, err := workspace.Apply(ctx)
	if err == nil {
		return output
	}
	wantInOutput(t, output, "did not finish", "import", "destroy")
	unfinished := target.One(t, name).VMID
	wantInOutput(t, output, strconv.Itoa(unfinished))
	acctest.MustRun(t, workspace, "import", address, strconv.Itoa(unfinished))

	return acctest.MustRun(t, workspace, "apply", "-auto-approve")
}

// volumes returns the volumes in the test's VMID range on all storages of all nodes. A volume on a
// shared storage appears once per node.
func volumes(t *testing.T, target *acctest.Target) map[string]int {
	t.Helper()
	return volumesOn(t, target, target.Nodes(t)...)
}

// volumesOn is like volumes, for the given nodes.
func volumesOn(t *testing.T, target *acctest.Target, nodes ...string) map[string]int {
	t.Helper()
	ctx := context.Background()
	found := map[string]int{}
	for _, node := range nodes {
		for storage := range strings.FieldsSeq(target.Translate("local-lvm local-zfs shared-nfs")) {
			var content []struct {
				VolID string `json:"volid"`
				VMID  int    `json:"vmid"`
			}
			path := fmt.Sprintf("/nodes/%s/storage/%s/content", node, storage)
			acctest.Must(t, target.Hand.List(ctx, path, byhand.Params{"content": "images"}, &content))
			for _, volume := range content {
				if volume.VMID >= target.First && volume.VMID <= target.Last {
					found[node+" "+volume.VolID] = volume.VMID
				}
			}
		}
	}

	return found
}

// checkNoOrphanedVolumes checks that every volume belongs to an existing guest.
func checkNoOrphanedVolumes(t *testing.T, target *acctest.Target, guests ...int) {
	t.Helper()
	for volume, vmid := range volumes(t, target) {
		owned := false
		for _, guest := range guests {
			owned = owned || guest == vmid
		}
		if !owned {
			t.Errorf("the volume %s is orphaned", volume)
		}
	}
}

// killable configures a VM that causes every kind of call: it is resized, started and waited for.
func killable(target *acctest.Target, facts acctest.Facts, name string, change int) string {
	return target.Provider() + vmBlock("test", target, name, fmt.Sprintf(`
  cpu        = { cores = %d }
  disks      = { %s = { size_gib = %d } }
  agent      = { enabled = true }
  cloud_init = { user = "ops" }
  wait_for   = "agent"
  reboot     = "auto"
`, coresAt(change), facts.BootDisk, facts.SizeGiB+1+change))
}

// wantKills fails the test if the provider was killed fewer times than the operation has steps.
func wantKills(t *testing.T, kills, least int) {
	t.Helper()
	if kills < least {
		t.Errorf("the provider was killed %d times, want at least %d", kills, least)
	}
}

// coresAt alternates between 1 and 2, because a VM cannot have more processors than its node.
func coresAt(change int) int { return 1 + change%2 }

// bystander creates an unmanaged VM in the test's VMID range, and returns a check that it is
// untouched.
func bystander(t *testing.T, target *acctest.Target) (vmid int, check func()) {
	t.Helper()
	vmid = target.UnmanagedVMID(0)
	acctest.Must(t, target.Hand.CreateVM(context.Background(), target.Node, vmid, byhand.Params{"name": "acc-bystander", "scsi0": target.Translate("local-lvm:1")}))

	return vmid, untouched(t, target, vmid)
}

// TestAccVM_killedInCreate kills the provider after each change of a create. In the end there is
// one VM, or the run has reported the others.
func TestAccVM_killedInCreate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	facts := target.Facts(t)
	unmanaged, check := bystander(t, target)
	calls, more := 0, true
	for ; more; calls++ {
		name := fmt.Sprintf("acc-killed-%d", calls)
		more, _ = killedCreate(t, target, name, killable(target, facts, name, 0), proxy.Fault{Changes: true, Skip: calls})
		checkNoOrphanedVolumes(t, target, unmanaged)
		check()
	}
	wantKills(t, calls-1, 5) // clone, resize, configure, start, mark as provisioned

	// The number of preceding polls varies, so the last call cannot be selected by its index.
	if _, lost := killedCreate(t, target, "acc-killed-last", killable(target, facts, "acc-killed-last", 0), lastCall); !lost {
		t.Error("a create killed at its last call left no finished VM outside the state, want one")
	}
	checkNoOrphanedVolumes(t, target, unmanaged)
	check()
}

// lastCall matches the last call of a create: the write that marks the VM as finished.
var lastCall = proxy.Fault{Method: http.MethodPut, Path: configPath, Skip: 1}

// killedCreate kills the provider at a call of a create, recovers, and destroys. It reports whether
// that call was reached, and whether the VM was then finished but not in the state.
func killedCreate(t *testing.T, target *acctest.Target, name, configuration string, at proxy.Fault) (hit, unsaved bool) {
	t.Helper()
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(configuration))
	acctest.MustRun(t, workspace, "plan", "-out", "create.plan")
	hit = killedAt(t, target, workspace, at, "apply", "create.plan")
	lost := finishedButUnsaved(t, target, workspace, name)
	output := recovers(t, target, workspace, name)
	if lost != 0 {
		wantInOutput(t, output, "warning", "has the same name", strconv.Itoa(lost))
		acctest.Must(t, target.Hand.Destroy(context.Background(), lost))
	}
	one := target.One(t, name).VMID
	if vmidOf(acctest.Resource(t, workspace, address)) != one {
		t.Errorf("%s: PVE has VM %d, but the state has a different VMID", name, one)
	}
	checkNoOrphanedVolumes(t, target, target.UnmanagedVMID(0), one)
	if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
		t.Errorf("%s: the plan is not empty: %v\n%s", name, err, output)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")

	return hit, lost != 0
}

// TestAccVM_finishedMarkerIsLastCall checks that no call follows the write that marks the VM as finished. A kill
// can then leave a finished VM outside the state only until the CLI has saved the provider's
// result.
func TestAccVM_finishedMarkerIsLastCall(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	var before proxy.Count
	at := lastCall
	at.Then = func() { before = target.Proxy.Count() }
	last := target.Proxy.Inject(at)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(killable(target, target.Facts(t), "acc-last", 0)))
	wantInOutput(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "1 added")
	if after := target.Proxy.Count().Since(before); last.Hits() != 1 || after.Total > 0 {
		t.Errorf("want the marker write exactly once and as the last call; calls after it: %v", after.Requests)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// finishedButUnsaved finds a VM that is marked as finished but is not in the state.
func finishedButUnsaved(t *testing.T, target *acctest.Target, workspace *cli.Workspace, name string) int {
	t.Helper()
	ctx := context.Background()
	state, err := workspace.State()
	acctest.Must(t, err)
	found := target.Named(t, name)
	if _, saved := state.Resource(address); saved || len(found) == 0 {
		return 0
	}
	config, err := target.Hand.Config(ctx, found[0].VMID)
	acctest.Must(t, err)
	if !strings.Contains(config["description"], "terraform-proxmox-uid=") || strings.Contains(config["description"], " creating") {
		return 0
	}
	// For up to ten seconds, the cluster lists a reused VMID with its former name, which hides the VM from the plan.
	acctest.Eventually(t, "the cluster no longer lists a former name", func() bool {
		listed, err := target.Hand.Guests(ctx)
		return err == nil && !slices.ContainsFunc(listed, func(guest byhand.Guest) bool {
			return guest.VMID == found[0].VMID && guest.Name != "" && guest.Name != name
		})
	})

	return found[0].VMID
}

// TestAccVM_killedInUpdate kills the provider after each change of an update that grows a disk,
// changes the processors and restarts the VM.
func TestAccVM_killedInUpdate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	facts := target.Facts(t)
	unmanaged, check := bystander(t, target)
	ctx := context.Background()
	const name = "acc-killed-update"
	workspace, vm := applied(t, target, killable(target, facts, name, 0))
	for skip, more := 0, true; more; skip++ {
		cores := coresAt(skip + 1)
		acctest.Must(t, workspace.Write(killable(target, facts, name, skip+1)))
		acctest.MustRun(t, workspace, "plan", "-out", "update.plan")
		if more = killedAt(t, target, workspace, proxy.Fault{Changes: true, Skip: skip}, "apply", "update.plan"); !more {
			wantKills(t, skip, 2) // resize, configure
		}
		acctest.MustRun(t, workspace, "apply", "-auto-approve")
		if one := target.One(t, name).VMID; one != vmidOf(vm) {
			t.Errorf("call %d: the VMID changed from %d to %d", skip, vmidOf(vm), one)
		}
		config, err := target.Hand.Config(ctx, vmidOf(vm))
		acctest.Must(t, err)
		if config["cores"] != strconv.Itoa(cores) {
			t.Errorf("call %d: cores is %s, want %d", skip, config["cores"], cores)
		}
		if changes, output, err := workspace.Plan(ctx); err != nil || changes {
			t.Errorf("call %d: the plan is not empty: %v\n%s", skip, err, output)
		}
		// After a kill during the restart the VM is still booting, and would miss the next restart.
		acctest.Eventually(t, "the agent responds", func() bool {
			return target.Hand.Call(ctx, http.MethodPost, fmt.Sprintf("/nodes/%s/qemu/%d/agent/ping", target.Node, vmidOf(vm)), nil, nil) == nil
		})
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	checkNoOrphanedVolumes(t, target, unmanaged)
	check()
}
