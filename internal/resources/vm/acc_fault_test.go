package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

const (
	clonePath      = "/nodes/[^/]+/qemu/[0-9]+/clone"
	taskStatusPath = "/nodes/[^/]+/tasks/[^/]+/status"
	configPath     = "/nodes/[^/]+/qemu/[0-9]+/config"
)

// survived lists faults that a user never notices: one apply creates one VM.
var survived = map[string]proxy.Fault{
	"clone request lost":                {Method: http.MethodPost, Path: clonePath, Drop: pvelab.DropBefore},
	"clone response lost":               {Method: http.MethodPost, Path: clonePath, Drop: pvelab.DropAfter},
	"clone response truncated":          {Method: http.MethodPost, Path: clonePath, Drop: pvelab.DropBody},
	"596 while polling":                 {Path: taskStatusPath, Status: 596, Text: "Connection timed out", Times: 3},
	"500 while polling":                 {Path: taskStatusPath, Status: 500, Text: "unable to open file", Times: 2},
	"EOF while polling":                 {Path: taskStatusPath, Drop: pvelab.DropBefore, Times: 3},
	"lock timeout of the clone request": proxy.LockTimeout(http.MethodPost, clonePath, 9000),
	"lock timeout of the config update": proxy.LockTimeout(http.MethodPut, configPath, 20000),
	"config update response lost":       {Method: http.MethodPut, Path: configPath, Drop: pvelab.DropAfter},
	"start response lost":               {Method: http.MethodPost, Path: "/nodes/[^/]+/qemu/[0-9]+/status/start", Drop: pvelab.DropAfter},
}

func TestAccVM_faultsSurvived(t *testing.T) {
	t.Parallel()
	for name, fault := range survived {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t)
			power := "stopped"
			if strings.HasSuffix(fault.Path, "/start") {
				power = "running"
			}
			survives(t, target, power, target.Proxy.Inject(fault).Hits)
		})
	}
}

// TestAccVM_failedTasksSurvived checks that a task that could not acquire a lock is retried.
func TestAccVM_failedTasksSurvived(t *testing.T) {
	t.Parallel()
	acctest.NeedLab(t, "a task has to fail")
	for name, fault := range map[string]pvelab.TaskFault{
		"the clone": pvelab.TaskLockTimeout("qmclone", "9000", 9000),
		"the start": pvelab.TaskLockTimeout("qmstart", "", 20000),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t)
			id, err := target.Lab.Faults().AddTask(fault)
			acctest.Must(t, err)
			survives(t, target, "running", func() int { return target.Lab.Faults().Hits(id) })
		})
	}
}

// survives creates and destroys a VM, and checks that the fault fired.
func survives(t *testing.T, target *acctest.Target, power string, hits func() int) {
	t.Helper()
	workspace, vm := applied(t, target, target.Provider()+vmBlock("test", target, "acc-fault", fmt.Sprintf("tags = [\"t\"]\npower = %q", power)))
	if hits() == 0 {
		t.Error("the fault did not happen: the test proves nothing")
	}
	one := target.One(t, "acc-fault")
	if one.VMID != vmidOf(vm) {
		t.Errorf("the state has VM %d, but PVE has VM %d", vmidOf(vm), one.VMID)
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	onlyTemplatesLeft(t, target)
}

// onlyTemplatesLeft checks that no guest of any name remains in the test's VMID range.
func onlyTemplatesLeft(t *testing.T, target *acctest.Target) {
	t.Helper()
	guests, err := target.Hand.LiveVMs(context.Background())
	acctest.Must(t, err)
	for _, guest := range guests {
		if guest.VMID >= target.First && guest.VMID <= target.Last {
			t.Errorf("guest %d %q still exists", guest.VMID, guest.Name)
		}
	}
}

// TestAccVM_faultsReported injects faults that fail an apply. The error reports the cause, and the
// next apply recovers without creating a second VM.
func TestAccVM_faultsReported(t *testing.T) {
	t.Parallel()
	acctest.NeedLab(t, "a task has to fail")
	for name, test := range map[string]struct {
		fault pvelab.TaskFault
		want  []string
	}{
		"the clone fails": {
			pvelab.TaskFault{Type: "qmclone", Log: []string{"copying disk", "no space left on device"}, Exit: "clone failed: copy failed"},
			[]string{"clone failed: copy failed", "no space left on device"},
		},
		"the resize fails": {
			pvelab.TaskFault{Type: "resize", Log: []string{"lvextend says no"}, Exit: "volume resize failed"},
			[]string{"volume resize failed", "lvextend says no"},
		},
		"the start fails": {
			pvelab.TaskFault{Type: "qmstart", Log: []string{"kvm: no such device"}, Exit: "start failed: QEMU exited with code 1"},
			[]string{"start failed: QEMU exited with code 1", "kvm: no such device"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t)
			facts := target.Facts(t)
			labtest.InjectTask(t, target.Lab, test.fault)

			workspace := target.Workspace(t)
			acctest.Must(t, workspace.Write(target.Provider()+vmBlock("test", target, "acc-failed",
				fmt.Sprintf("disks = { %s = { size_gib = %d } }", facts.BootDisk, facts.SizeGiB+1))))
			output, err := workspace.Apply(context.Background())
			if err == nil {
				t.Errorf("the apply succeeded:\n%s", output)
			}
			wantInOutput(t, output, test.want...)

			checkRecoversOnApply(t, target, workspace, "acc-failed")
		})
	}
}

// TestAccVM_taskWarnings checks that a task's warnings are shown and the apply continues.
func TestAccVM_taskWarnings(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "a task has to warn")
	labtest.InjectTask(t, target.Lab, pvelab.TaskFault{Type: "qmclone", Warnings: []string{"the thin pool is nearly full"}})

	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(plain(target, "acc-warned", "")))
	output := acctest.MustRun(t, workspace, "apply", "-auto-approve")
	wantInOutput(t, output, "warning", "the thin pool is nearly full")
	checkRecoversOnApply(t, target, workspace, "acc-warned")
}

// TestAccVM_nodeLostMidTask takes the node offline during a clone. PVE's worker dies with it, and
// the partial VM stays locked forever. No token can remove that lock, so the provider reports who
// can, changes nothing, and continues once the lock is removed.
func TestAccVM_nodeLostMidTask(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "a node has to die in the middle of a task")
	ctx := context.Background()
	faults := target.Lab.Faults()
	held, err := faults.AddTask(pvelab.TaskFault{Type: "qmclone", Hold: true})
	acctest.Must(t, err)
	workspace := target.Workspace(t)
	// The API is served by a node other than the one that fails.
	elsewhere := *target
	elsewhere.Endpoint = target.Lab.NodeURL("pve3")
	acctest.Must(t, workspace.Write(elsewhere.Provider()+vmBlock("test", target, "acc-away", `power = "stopped"`)))

	process, err := workspace.Start(ctx, "apply", "-auto-approve")
	acctest.Must(t, err)
	acctest.Must(t, faults.Reached(ctx, held))
	asksAfter := func(what string) {
		before := target.Lab.Counters().Snapshot()
		acctest.Eventually(t, "the provider polls "+what, func() bool {
			return target.Lab.Counters().Snapshot().Sub(before).Requests["GET /nodes/{node}/tasks/{upid}/status"] > 0
		})
	}
	asksAfter("the task") // By then the response to the clone has arrived.
	acctest.Must(t, faults.NodeOffline("pve1"))
	asksAfter("the task on the offline node")
	acctest.Must(t, faults.NodeOnline("pve1"))
	faults.Release(held)
	if output, err := process.Wait(); err == nil {
		t.Fatalf("the apply succeeded although the clone task was lost:\n%s", output)
	}

	left := acctest.Resource(t, workspace, address)
	output, err := workspace.Apply(ctx)
	if err == nil {
		t.Errorf("a locked partial clone was treated as managed, want an error:\n%s", output)
	}
	wantInOutput(t, output, fmt.Sprintf("qm unlock %d", vmidOf(left)))

	root, err := byhand.Login(ctx, target.Lab.URL(), "root@pam", target.Lab.RootPassword(), target.Lab.CAPEM())
	acctest.Must(t, err)
	acctest.Must(t, root.Task(ctx, http.MethodDelete, fmt.Sprintf("/nodes/pve1/qemu/%d", vmidOf(left)), byhand.Params{"skiplock": 1}))
	checkRecoversOnApply(t, target, workspace, "acc-away")
}

// TestAccVM_offlineNodeKeepsState checks that a VM on an offline node stays in the state: no plan
// recreates it, and nothing changes until the node is back.
func TestAccVM_offlineNodeKeepsState(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "a node has to be offline")
	ctx := context.Background()
	config := func(tag string) string {
		return target.Provider() + vmBlock("test", target, "acc-offline",
			fmt.Sprintf("node = \"pve2\"\nstorage = \"shared-nfs\"\npower = \"stopped\"\ntags = [%q]", tag))
	}
	workspace, vm := applied(t, target, config("one"))
	acctest.Must(t, target.Lab.Faults().NodeOffline("pve2"))

	changes, output, err := workspace.Plan(ctx)
	acctest.Must(t, err)
	if changes {
		t.Errorf("the plan for a VM on an offline node is not empty:\n%s", output)
	}
	wantInOutput(t, output, "warning", "pve2")
	acctest.Must(t, workspace.Write(config("two")))
	if output, err := workspace.Apply(ctx); err == nil {
		t.Errorf("updating a VM on an offline node succeeded, want an error:\n%s", output)
	}

	acctest.Must(t, target.Lab.Faults().NodeOnline("pve2"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if after := acctest.Resource(t, workspace, address); vmidOf(after) != vmidOf(vm) {
		t.Errorf("the VMID changed from %d to %d", vmidOf(vm), vmidOf(after))
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
