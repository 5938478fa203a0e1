package server_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

func TestAccEachWarningIsPrintedOnce(t *testing.T) {
	t.Parallel()
	const ofProvider, ofPlan = "Unknown keys have no effect", "Another VM has the same name"
	target := acctest.New(t)
	workspace := target.Workspace(t)
	write := func(more string) {
		acctest.Must(t, workspace.Write(target.Provider()+`
locals {
  memory = { mib = 512, colour = "red" }
}
resource "proxmox_vm" "web" {
  name     = "`+target.Own("acc-web")+`"
  template = 9000
  power    = "stopped"
  memory   = local.memory
  `+more+`
}`))
	}
	run := func(plans int, args ...string) {
		t.Helper()
		output := acctest.Unwrap(acctest.MustRun(t, workspace, args...))
		if strings.Count(output, ofProvider) != 1 || strings.Count(output, ofPlan) != plans || strings.Contains(output, "more similar warning") {
			t.Errorf("%v: want the provider's warning once, and %d of the plan:\n%s", args, plans, output)
		}
	}
	write("")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "state", "rm", "proxmox_vm.web")
	acctest.Eventually(t, "the cluster lists the VM's name", func() bool { return strings.Contains(acctest.MustRun(t, workspace, "plan"), ofPlan) })

	workspace.RunAsPlugin()
	run(1, "plan", "-refresh=false")
	run(1, "apply", "-auto-approve")
	write("lifecycle { create_before_destroy = true }")
	run(0, "plan", "-replace=proxmox_vm.web", "-out=saved")
	run(0, "apply", "saved")
	run(0, "apply", "-auto-approve", "-replace=proxmox_vm.web")
	run(0, "destroy", "-auto-approve")
}

// The plan that the apply repeats knows nothing of the old guests, so it must not find other words or other warnings.
func TestAccReplacementRepeatsNoWarning(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "the bridge has to be VLAN-aware on only one node")
	acctest.Must(t, target.Lab.Faults().MakeVLANAware("pve1"))
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`
variable "build" { default = 1 }

resource "proxmox_container" "small" {
  hostname      = "small"
  template      = "local:vztmpl/debian-13-standard_13.1-${var.build}_amd64.tar.zst"
  replace       = "auto"
  root_volume   = { storage = "local-lvm" }
  memory        = { mib = 48 }
  network       = { net0 = { bridge = "vmbr0", trunks = ["10"] } }
  allowed_nodes = ["pve1", "pve2"]
  placement     = "spread"
}`))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	workspace.RunAsPlugin()
	output := acctest.Unwrap(acctest.MustRun(t, workspace, "apply", "-auto-approve", "-var", "build=2"))
	isPlacementShownOnce := strings.Count(output, "Placement skips") == 1 && !strings.Contains(output, "more similar warning")
	if !isPlacementShownOnce || strings.Contains(output, "too little memory") {
		t.Errorf("want one warning about the placement, and none about the memory that the old container ran with:\n%s", output)
	}
}
