package vm_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// plain configures the smallest useful VM. It is stopped, so that tests are also fast on a real
// node. body adds attributes.
func plain(target *acctest.Target, name, body string) string {
	return target.Provider() + vmBlock("test", target, name, "power = \"stopped\"\n"+body)
}

func vmBlock(label string, target *acctest.Target, name, body string) string {
	return fmt.Sprintf(`
resource "proxmox_vm" %q {
  name     = %q
  template = %d
  %s
}
`, label, name, target.Template, body)
}

// applied applies the configuration in a new workspace, and returns the workspace and the VM.
func applied(t *testing.T, target *acctest.Target, config string) (*cli.Workspace, cli.Resource) {
	t.Helper()
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(config))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	return workspace, acctest.Resource(t, workspace, address)
}

func vmidOf(vm cli.Resource) int {
	number, _ := vm.Values["vmid"].(float64)

	return int(number)
}

// untouched returns a check that a guest's configuration and power state have not changed since
// this call.
func untouched(t *testing.T, target *acctest.Target, vmid int) func() {
	t.Helper()
	ctx := context.Background()
	before, err := target.Hand.Config(ctx, vmid)
	acctest.Must(t, err)
	power, err := target.Hand.Status(ctx, vmid)
	acctest.Must(t, err)

	return func() {
		t.Helper()
		after, err := target.Hand.Config(ctx, vmid)
		if err != nil {
			t.Errorf("cannot read guest %d, which must stay untouched: %v", vmid, err)
			return
		}
		if before["digest"] != after["digest"] {
			t.Errorf("guest %d was changed: got %v, want %v", vmid, after, before)
		}
		if now, err := target.Hand.Status(ctx, vmid); err != nil || now != power {
			t.Errorf("guest %d is %s (%v), want it still %s", vmid, now, err, power)
		}
	}
}

func planFails(t *testing.T, workspace *cli.Workspace, want ...string) {
	t.Helper()
	_, output, err := workspace.Plan(context.Background())
	if err == nil {
		t.Fatalf("the plan succeeded:\n%s", output)
	}
	wantInOutput(t, output, want...)
}

// cliEcho matches the lines in which the CLI repeats its input, and so any invalid value.
var cliEcho = regexp.MustCompile(`(?m)^.*(Importing from ID|^[│ ]*\d+: ).*$`)

func wantInOutput(t *testing.T, output string, want ...string) {
	t.Helper()
	flat := strings.ToLower(acctest.Unwrap(cliEcho.ReplaceAllString(output, "")))
	for _, part := range want {
		if !strings.Contains(flat, strings.ToLower(part)) {
			t.Errorf("the output does not contain %q:\n%s", part, output)
		}
	}
}

// TestAccVM_copyOfMarker manually clones a managed VM. The copy has the marker, but with a VMID
// other than its own, so it is unmanaged.
func TestAccVM_copyOfMarker(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	workspace, vm := applied(t, target, plain(target, "acc-original", ""))

	copied := target.UnmanagedVMID(0)
	acctest.Must(t, target.Hand.Clone(ctx, vmidOf(vm), copied, "acc-copy", nil))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, copied)) })
	check := untouched(t, target, copied)

	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the plan is not empty: %v\n%s", err, output)
	}
	other := target.Workspace(t)
	acctest.Must(t, other.Write(plain(target, "acc-copy", "")))
	if output, err := other.Run(ctx, "import", address, fmt.Sprint(copied)); err == nil {
		t.Errorf("the copy could be imported:\n%s", output)
	}

	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	check()
}

// TestAccVM_markerDeleted manually removes the marker. The VM is still recognized by its SMBIOS
// UUID and creation time: it stays in the state, is not changed, and is not created again.
func TestAccVM_markerDeleted(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	workspace, vm := applied(t, target, plain(target, "acc-damaged", `description = "ours"`))
	original, err := target.Hand.Config(ctx, vmidOf(vm))
	acctest.Must(t, err)
	acctest.Must(t, target.Hand.Configure(ctx, vmidOf(vm), byhand.Params{"description": "ours"}))
	check := untouched(t, target, vmidOf(vm))

	_, output, err := workspace.Plan(ctx)
	acctest.Must(t, err)
	wantInOutput(t, output, "warning", "marker")

	acctest.Must(t, workspace.Write(plain(target, "acc-damaged", `description = "changed"`)))
	output, err = workspace.Apply(ctx)
	if err == nil {
		t.Errorf("a VM without marker was changed:\n%s", output)
	}
	wantInOutput(t, output, "marker")
	if output, err = workspace.Destroy(ctx); err == nil {
		t.Errorf("a VM without marker was destroyed:\n%s", output)
	}
	check()
	target.One(t, "acc-damaged")

	// Restoring the marker manually makes the VM manageable again.
	acctest.Must(t, target.Hand.Configure(ctx, vmidOf(vm), byhand.Params{"description": original["description"]}))
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	acctest.Must(t, target.CheckGone("acc-damaged")(nil))
}

// TestAccVM_reusedVMIDIsNotDestroyed manually destroys a managed VM, and creates an unmanaged one with its VMID.
func TestAccVM_reusedVMIDIsNotDestroyed(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	workspace, vm := applied(t, target, plain(target, "acc-ours", `tags = ["ours"]`))
	acctest.Must(t, target.Hand.Destroy(ctx, vmidOf(vm)))
	acctest.Must(t, target.Hand.Clone(ctx, target.Template, vmidOf(vm), "acc-stranger", byhand.Params{"description": "mine"}))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, vmidOf(vm))) })
	acctest.Must(t, target.Hand.Power(ctx, vmidOf(vm), "start"))
	check := untouched(t, target, vmidOf(vm))

	changes, output, err := workspace.Plan(ctx)
	acctest.Must(t, err)
	if !changes {
		t.Errorf("the plan is empty:\n%s", output)
	}
	wantInOutput(t, output, fmt.Sprint(vmidOf(vm)), "will be created")

	// Destroy without a refresh, from a state that still has the VMID.
	output, err = workspace.Destroy(ctx, "-refresh=false")
	if err != nil {
		t.Errorf("destroying an already deleted VM failed: %v\n%s", err, output)
	}
	wantInOutput(t, output, "was already deleted", "left alone", "it has no marker")
	check()
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	check()
	if ours := target.One(t, "acc-ours"); ours.VMID == vmidOf(vm) {
		t.Errorf("the new VM has the unmanaged guest's VMID, %d", ours.VMID)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	check()
}

// TestAccVM_reusedVMIDIsNotUpdated checks that an update from a stale state does not touch an unmanaged VM
// that reuses the VMID.
func TestAccVM_reusedVMIDIsNotUpdated(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	workspace, vm := applied(t, target, plain(target, "acc-ours-2", ""))
	acctest.Must(t, target.Hand.Destroy(ctx, vmidOf(vm)))
	acctest.Must(t, target.Hand.Clone(ctx, target.Template, vmidOf(vm), "acc-stranger-2", nil))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, vmidOf(vm))) })
	check := untouched(t, target, vmidOf(vm))

	acctest.Must(t, workspace.Write(plain(target, "acc-ours-2", "cpu = { cores = 2 }\ntags = [\"ours\"]")))
	output, err := workspace.Apply(ctx, "-refresh=false")
	if err == nil {
		t.Errorf("the unmanaged guest was treated as managed, want an error:\n%s", output)
	}
	wantInOutput(t, output, fmt.Sprint(vmidOf(vm)), "not managed by this provider", "it has no marker")
	check()
}

// TestAccVM_sameNameIsUntouched checks that an unmanaged VM with the same name is untouched.
func TestAccVM_sameNameIsUntouched(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	unmanaged := target.UnmanagedVMID(0)
	acctest.Must(t, target.Hand.CreateVM(ctx, target.Node, unmanaged, byhand.Params{"name": "acc-twin"}))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, unmanaged)) })
	check := untouched(t, target, unmanaged)

	config := target.Provider() + vmBlock("test", target, "acc-twin", "vmid = "+fmt.Sprint(target.First)+"\npower = \"stopped\"")
	workspace, vm := applied(t, target, config)
	if vmidOf(vm) != target.First {
		t.Errorf("vmid is %d, want %d", vmidOf(vm), target.First)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
	check()
}

// TestAccVM_vmidTaken requests the VMID of an unmanaged VM, both when that exists at plan time and
// when it appears between plan and apply.
func TestAccVM_vmidTaken(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	vmid := target.First + 5
	config := target.Provider() + vmBlock("test", target, "acc-taken", "vmid = "+fmt.Sprint(vmid))
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(config))
	acctest.MustRun(t, workspace, "plan", "-out", "saved.plan")

	acctest.Must(t, target.Hand.CreateVM(ctx, target.Node, vmid, byhand.Params{"name": "acc-first-come"}))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, vmid)) })
	check := untouched(t, target, vmid)

	output, err := workspace.Run(ctx, "apply", "saved.plan")
	if _, ok := errors.AsType[*cli.ExitError](err); !ok {
		t.Errorf("the apply with an unmanaged guest's VMID returned %v, want an exit error", err)
	}
	wantInOutput(t, output, fmt.Sprint(vmid), "taken")
	if output, err := workspace.Run(ctx, "state", "list"); err == nil && strings.Contains(output, "proxmox_vm") {
		t.Errorf("the unmanaged guest is in the state:\n%s", output)
	}
	planFails(t, workspace, fmt.Sprint(vmid), "taken")
	check()
}
