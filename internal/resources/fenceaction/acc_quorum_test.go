package fenceaction_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

// TestAccWithoutQuorum partitions the first endpoint, which keeps responding while guests are
// created, moved and started on the other nodes.
func TestAccWithoutQuorum(t *testing.T) {
	t.Parallel()

	ctx := context.Background()
	target := acctest.OnlyLab(t, "a node has to be cut off", pvelab.Options{Speed: 200})
	faults, quorate, cut := target.Lab.Faults(), target.Endpoint, target.Lab.NodeURL("pve3")
	acctest.Must(t, target.Hand.CreateVM(ctx, "pve3", unmanagedVMID, nil))
	acctest.Must(t, target.Hand.Power(ctx, unmanagedVMID, "start"))
	workspace := target.Workspace(t)
	write := func(endpoint, fallback string, vms int, more string) {
		t.Helper()
		target.Endpoint = endpoint
		acctest.Must(t, workspace.Write(target.Provider("fence_scope = { vmids = [101, 102] }", fallback)+fmt.Sprintf(`
resource "proxmox_vm" "web" {
  count    = %d
  name     = "web-${count.index}"
  template = %d
  power    = "stopped"
}

resource "proxmox_fence_action" "test" {
  action  = "vm.stop"
  vmid    = 101
  node    = "pve3"
  foreign = true
}
%s`, vms, target.Template, more)))
	}
	wantFence := func(want string) {
		t.Helper()
		if got := acctest.Resource(t, workspace, address).Values["state"]; got != want {
			t.Errorf("the fence is %v, want %s", got, want)
		}
	}

	write(quorate, "", 1, "")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	wantFence("fenced")
	acctest.Must(t, faults.NodeCut("pve3"))
	acctest.Must(t, faults.MoveGuestConfig(unmanagedVMID, "pve1"))
	acctest.Must(t, target.Hand.Power(ctx, unmanagedVMID, "start"))
	acctest.Must(t, target.Hand.CreateVM(ctx, "pve1", 102, byhand.Params{}))
	write(quorate, "", 2, "")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	// With only the partitioned node, nothing is dropped from the state and nothing is verified.
	write(cut, "", 2, "")
	output := acctest.MustRun(t, workspace, "apply", "-refresh-only", "-auto-approve")
	if n := strings.Count(acctest.Unwrap(output), "Refresh skipped"); n != 1 {
		t.Errorf("got %d warnings about the skipped refresh, want 1:\n%s", n, output)
	}
	wantFence("unknown")
	for _, vm := range []string{"proxmox_vm.web[0]", "proxmox_vm.web[1]"} {
		acctest.Resource(t, workspace, vm)
	}
	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the plan without quorum is not empty: %v\n%s", err, output)
	}

	// Any change is rejected at plan time.
	for what, more := range map[string]string{
		"a new VM": "", "a new fence": "resource \"proxmox_fence_action\" \"new\" {\n action = \"vm.stop\"\n vmid = 102\n node = \"pve1\"\n foreign = true\n}",
	} {
		vms := 2
		if more == "" {
			vms = 3
		}
		write(cut, "", vms, more)
		if _, output, err := workspace.Plan(ctx); err == nil || !strings.Contains(acctest.Unwrap(output), "has no quorum") {
			t.Errorf("planning %s: got %v, want a quorum error\n%s", what, err, output)
		}
	}

	// With a fallback endpoint, everything works.
	write(cut, fmt.Sprintf("fallback_endpoints = [%q]", quorate), 3, "")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	wantFence("lapsed")
	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the plan with a fallback endpoint is not empty: %v\n%s", err, output)
	}
}
