package server_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccDecoys writes other providers' names, with their types, through the real CLI.
func TestAccDecoys(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	write := func(rule string) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "web" {
  name     = "acc-decoys"
  template = 9000
  power    = "stopped"
  network = {
    net0 = { bridge = "vmbr0", firewall = true, vlan_id = 20 }
    net1 = { bridge = "vmbr0", firewall = true, disconnected = true, tag = "30" }
  }
  disks     = { scsi0 = { size = "10G" }, scsi1 = { size_gib = 1, size = 2, storage = "local-lvm" } }
  reinstall = { keep_disks = ["scsi1"], keep_volumes = true }
}

resource "proxmox_firewall" "web" {
  scope   = { vm = proxmox_vm.web.vmid }
  options = { enabled = true, policy_in = "DROP", output_policy = "DROP" }
  rules   = [{ direction = "in", action = "ACCEPT", %s }]
}

output "whole" { value = [proxmox_vm.web.network, proxmox_vm.web.reinstall, proxmox_firewall.web] }
`, rule)))
	}
	write(`proto = "tcp", dport = 22`)
	output, err := workspace.Apply(t.Context())
	if err == nil || len(target.Named(t, "acc-decoys")) != 0 {
		t.Fatalf("a rule that lost its conditions is applied: %s", output)
	}
	acctest.OutputContains(t, output, "use protocol instead", "use destination_port instead")

	write(`protocol = "tcp", destination_port = 22`)
	if output, err = workspace.Apply(t.Context()); err == nil || len(target.Named(t, "acc-decoys")) != 0 {
		t.Fatalf("a VM that lost its VLAN is created: %s", output)
	}
	acctest.OutputContains(t, output, rejected, "check_keys = false")

	workspace.Setenv("PROXMOX_CHECK_KEYS", "false")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "An unsupported attribute has no effect")
	workspace.Setenv("PROXMOX_CHECK_KEYS", "true")
	acctest.EmptyPlan(t, workspace)
	if output := acctest.MustRun(t, workspace, "plan", "-json"); !strings.Contains(output, "use vlan instead") || !strings.Contains(output, "use keep instead") {
		t.Errorf("the next plan does not warn: %s", output)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
