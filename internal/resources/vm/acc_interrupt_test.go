package vm_test

import (
	"context"
	"strconv"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
)

// finishes applies again, and expects the same VM to be finished and the plan to be empty.
func finishes(t *testing.T, target *acctest.Target, workspace *cli.Workspace, name string) {
	t.Helper()
	ctx := context.Background()

	interrupted := acctest.Resource(t, workspace, address)
	if interrupted.Tainted {
		t.Error("the interrupted VM is tainted: the next apply would destroy it")
	}
	output := acctest.MustRun(t, workspace, "apply", "-auto-approve")
	wantInOutput(t, output, "0 destroyed", "1 changed")
	finished := acctest.Resource(t, workspace, address)
	if vmidOf(finished) != vmidOf(interrupted) {
		t.Errorf("the next apply created VM %d, want it to finish VM %d", vmidOf(finished), vmidOf(interrupted))
	}
	if finished.Values["provisioned"] != true {
		t.Error("the VM is not provisioned after the next apply")
	}
	target.One(t, name)
	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("a third plan is not empty: %v\n%s", err, output)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	acctest.Must(t, target.CheckGone(name)(nil))
}

// TestAccVM_interruptClone sends Ctrl-C during the clone. The VM is in the state and not tainted,
// and the next apply finishes it.
func TestAccVM_interruptClone(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(plain(target, "acc-ctrl-c", `description = "kept"`)))

	output, _ := target.StopAt(t, workspace, proxy.Fault{Path: proxy.Polls("qmclone")}, (*cli.Process).Interrupt, applyArgs...)
	wantInOutput(t, output, "warning", "interrupt")

	finishes(t, target, workspace, "acc-ctrl-c")
}

// TestAccVM_interruptWait sends Ctrl-C while the provider waits for a started VM's agent.
func TestAccVM_interruptWait(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+vmBlock("test", target, "acc-ctrl-c-wait", `
  agent    = { enabled = true }
  wait_for = "agent"
`)))

	output, _ := target.StopAt(t, workspace, proxy.Fault{Path: ".*/agent/.*"}, (*cli.Process).Interrupt, applyArgs...)
	wantInOutput(t, output, "warning")

	finishes(t, target, workspace, "acc-ctrl-c-wait")
}

// TestAccVM_killClone kills the CLI and the provider during a clone, as a power failure would.
// Nothing was saved, so the next apply reports the unfinished guest and does not create a second
// one.
func TestAccVM_killClone(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(plain(target, "acc-killed", "")))
	target.StopAt(t, workspace, proxy.Fault{Path: proxy.Polls("qmclone")}, (*cli.Process).Kill, applyArgs...)

	output, err := workspace.Run(ctx, "apply", "-auto-approve", "-lock=false")
	if err == nil {
		t.Fatalf("the apply succeeded, want an error about the unfinished VM:\n%s", output)
	}
	unfinished := target.One(t, "acc-killed")
	wantInOutput(t, output, "did not finish", "import", "destroy")
	wantInOutput(t, output, strconv.Itoa(unfinished.VMID))

	// One of the two remedies: import the VM, and the apply finishes it.
	acctest.MustRun(t, workspace, "import", "-lock=false", address, strconv.Itoa(unfinished.VMID))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-lock=false")
	if target.One(t, "acc-killed").VMID != unfinished.VMID {
		t.Error("the imported VM was replaced")
	}
	if changes, output, err := workspace.Plan(ctx, "-lock=false"); err != nil || changes {
		t.Errorf("the plan after import and apply is not empty: %v\n%s", err, output)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-lock=false")
	acctest.Must(t, target.CheckGone("acc-killed")(nil))
}

// TestAccVM_killProvider kills only the provider during a clone. The CLI reports the crash, and the
// VM is unfinished.
func TestAccVM_killProvider(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(plain(target, "acc-crashed", "")))
	target.StopAt(t, workspace, proxy.Fault{Path: proxy.Polls("qmclone")}, (*cli.Process).KillProvider, applyArgs...)

	output, err := workspace.Apply(context.Background())
	if err == nil {
		t.Fatalf("the apply succeeded, want an error about the unfinished VM:\n%s", output)
	}
	wantInOutput(t, output, "did not finish", strconv.Itoa(target.One(t, "acc-crashed").VMID))
}

// checkRecoversOnApply applies again after a failure. It expects exactly one VM, an empty plan, and a destroy that
// leaves nothing behind.
func checkRecoversOnApply(t *testing.T, target *acctest.Target, workspace *cli.Workspace, name string) {
	t.Helper()
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if one := target.One(t, name); one.VMID != vmidOf(acctest.Resource(t, workspace, address)) {
		t.Errorf("PVE has VM %d, but the state has a different VMID", one.VMID)
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	onlyTemplatesLeft(t, target)
}
