package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// killedAt runs a command and kills the provider at a call, when PVE has done it and
// before its answer. It reports false if the command came to its end before that.
func killedAt(t *testing.T, target *acctest.Target, workspace *cli.Workspace, at proxy.Fault, args ...string) bool {
	t.Helper()
	_, killed := target.StopAt(t, workspace, at, (*cli.Process).KillProvider, args...)
	target.Settle(t)

	return killed
}

// recovers applies again until a VM is in the state: an unfinished one of the
// run that was killed is named, imported and finished.
func recovers(t *testing.T, target *acctest.Target, workspace *cli.Workspace, name string) (output string) {
	t.Helper()
	ctx := context.Background()
	output, err := workspace.Apply(ctx)
	if err == nil {
		return output
	}
	said(t, output, "did not finish", "import", "destroy")
	unfinished := target.One(t, name).VMID
	said(t, output, strconv.Itoa(unfinished))
	acctest.MustRun(t, workspace, "import", address, strconv.Itoa(unfinished))

	return acctest.MustRun(t, workspace, "apply", "-auto-approve")
}

// volumes are the volumes of the test's ids on all storages of all nodes. One on a shared
// storage is there for each node.
func volumes(t *testing.T, target *acctest.Target) map[string]int {
	t.Helper()
	return volumesOn(t, target, target.Nodes(t)...)
}

// volumesOn are those of some nodes.
func volumesOn(t *testing.T, target *acctest.Target, nodes ...string) map[string]int {
	t.Helper()
	ctx := context.Background()
	found := map[string]int{}
	for _, node := range nodes {
		for _, storage := range strings.Fields(target.Here("local-lvm local-zfs shared-nfs")) {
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

// accounted wants every volume to belong to a guest that there is.
func accounted(t *testing.T, target *acctest.Target, guests ...int) {
	t.Helper()
	for volume, vmid := range volumes(t, target) {
		owned := false
		for _, guest := range guests {
			owned = owned || guest == vmid
		}
		if !owned {
			t.Errorf("the volume %s belongs to nobody", volume)
		}
	}
}

// killable is a VM whose life makes every kind of call: it is grown, started
// and waited for.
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

// wantKills fails a test that killed the provider less often than the operation has steps.
func wantKills(t *testing.T, kills, least int) {
	t.Helper()
	if kills < least {
		t.Errorf("the provider was killed %d times, want at least %d", kills, least)
	}
}

// coresAt alternates, as no VM has more processors than its node.
func coresAt(change int) int { return 1 + change%2 }

// bystander is a stranger's VM in the test's ids, and the check that it was left
// alone.
func bystander(t *testing.T, target *acctest.Target) (vmid int, check func()) {
	t.Helper()
	vmid = target.Foreign(0)
	acctest.Must(t, target.Hand.CreateVM(context.Background(), target.Node, vmid, byhand.Params{"name": "acc-bystander", "scsi0": target.Here("local-lvm:1")}))

	return vmid, untouched(t, target, vmid)
}

// TestAccVM_killedInCreate kills the provider after every change that a create
// makes. One VM is there in the end, or the run has said which are.
func TestAccVM_killedInCreate(t *testing.T) {
	acctest.Long(t, "creates a VM for every change that a create makes")
	target := acctest.New(t, pvelab.Options{Speed: fast})
	facts := target.Facts(t)
	stranger, check := bystander(t, target)
	calls, more := 0, true
	for ; more; calls++ {
		name := fmt.Sprintf("acc-killed-%d", calls)
		more, _ = killedCreate(t, target, name, killable(target, facts, name, 0), proxy.Fault{Changes: true, Skip: calls})
		accounted(t, target, stranger)
		check()
	}
	wantKills(t, calls-1, 5) // clone, resize, configure, start, mark as provisioned

	// How many polls come before it differs, so that no number tells the last call.
	if _, lost := killedCreate(t, target, "acc-killed-last", killable(target, facts, "acc-killed-last", 0), lastCall); !lost {
		t.Error("killed at its last call a create leaves no finished VM outside the state")
	}
	accounted(t, target, stranger)
	check()
}

// TestAccVM_killedElsewhere kills the provider after every change of a create whose clone is
// made beside its template, and migrated.
func TestAccVM_killedElsewhere(t *testing.T) {
	acctest.Long(t, "creates a VM for every change that a create makes")
	target := acctest.OnlyLab(t, "it takes a template on a storage that is not shared", pvelab.Options{Speed: fast})
	target.Template = 9001
	stranger, check := bystander(t, target)
	calls, more := 0, true
	for ; more; calls++ {
		name := fmt.Sprintf("acc-elsewhere-%d", calls)
		config := target.Provider() + vmBlock("test", target, name, "node = \"pve2\"\nstorage = \"local-zfs\"")
		more, _ = killedCreate(t, target, name, config, proxy.Fault{Changes: true, Skip: calls})
		accounted(t, target, stranger)
		check()
	}
	wantKills(t, calls-1, 4) // clone, migrate, start, mark as provisioned
}

// lastCall is the last one of a create: the write that says that the VM is finished.
var lastCall = proxy.Fault{Method: http.MethodPut, Path: configPath, Skip: 1}

// killedCreate kills the provider at a call of a create, recovers, and destroys. It
// reports whether it came to that call, and whether the VM was finished and in no
// state then.
func killedCreate(t *testing.T, target *acctest.Target, name, configuration string, at proxy.Fault) (hit, unsaved bool) {
	t.Helper()
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(configuration))
	acctest.MustRun(t, workspace, "plan", "-out", "create.plan")
	hit = killedAt(t, target, workspace, at, "apply", "create.plan")
	lost := finishedButUnsaved(t, target, workspace, name)
	output := recovers(t, target, workspace, name)
	if lost != 0 {
		said(t, output, "warning", "has the name of VM", strconv.Itoa(lost))
		acctest.Must(t, target.Hand.Destroy(context.Background(), lost))
	}
	one := target.One(t, name).VMID
	if vmidOf(acctest.Resource(t, workspace, address)) != one {
		t.Errorf("%s: PVE has VM %d, the state another", name, one)
	}
	accounted(t, target, target.Foreign(0), one)
	if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
		t.Errorf("%s: the plan is not empty: %v\n%s", name, err, output)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")

	return hit, lost != 0
}

// TestAccVM_lastCall: nothing follows the write that says that the VM is
// finished. So there is one moment only, until the CLI has saved what the
// provider returns, in which a kill leaves a finished VM in no state.
func TestAccVM_lastCall(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	var before proxy.Count
	at := lastCall
	at.Then = func() { before = target.Proxy.Count() }
	last := target.Proxy.Break(at)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(killable(target, target.Facts(t), "acc-last", 0)))
	said(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "1 added")
	if after := target.Proxy.Count().Since(before); last.Hits() != 1 || after.Total > 0 {
		t.Errorf("these follow the last write: %v", after.Requests)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// finishedButUnsaved finds a VM that is finished by its marker and in no state.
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

	return found[0].VMID
}

// TestAccVM_killedInUpdate kills the provider after every change that is made by an
// update that grows a disk, changes the processors and restarts the VM.
func TestAccVM_killedInUpdate(t *testing.T) {
	acctest.Long(t, "updates a VM for every change that an update makes")
	target := acctest.New(t, pvelab.Options{Speed: fast})
	facts := target.Facts(t)
	stranger, check := bystander(t, target)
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
			t.Errorf("call %d: VM %d became %d", skip, vmidOf(vm), one)
		}
		config, err := target.Hand.Config(ctx, vmidOf(vm))
		acctest.Must(t, err)
		if config["cores"] != strconv.Itoa(cores) {
			t.Errorf("call %d: cores are %s, not %d", skip, config["cores"], cores)
		}
		if changes, output, err := workspace.Plan(ctx); err != nil || changes {
			t.Errorf("call %d: the plan is not empty: %v\n%s", skip, err, output)
		}
		// After a kill in the restart the VM still boots, and would not hear the next one.
		eventually(t, "the agent answers", func() bool {
			return target.Hand.Call(ctx, http.MethodPost, fmt.Sprintf("/nodes/%s/qemu/%d/agent/ping", target.Node, vmidOf(vm)), nil, nil) == nil
		})
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	accounted(t, target, stranger)
	check()
}

// TestAccVM_killedInDelete kills the provider after every change in the
// destruction of a running VM.
func TestAccVM_killedInDelete(t *testing.T) {
	acctest.Long(t, "destroys a VM for every change that a destroy makes")
	target := acctest.New(t, pvelab.Options{Speed: fast})
	facts := target.Facts(t)
	stranger, check := bystander(t, target)
	for skip, more := 0, true; more; skip++ {
		name := fmt.Sprintf("acc-killed-delete-%d", skip)
		workspace, _ := applied(t, target, killable(target, facts, name, 0))
		acctest.MustRun(t, workspace, "plan", "-destroy", "-out", "destroy.plan")
		if more = killedAt(t, target, workspace, proxy.Fault{Changes: true, Skip: skip}, "apply", "destroy.plan"); !more {
			wantKills(t, skip, 2) // stop, destroy
		}
		acctest.MustRun(t, workspace, "destroy", "-auto-approve")
		acctest.Must(t, target.CheckGone(name)(nil))
		accounted(t, target, stranger)
		check()
	}
}
