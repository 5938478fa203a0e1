package replan_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// TestAccSavedPlanAppliesElsewhere shows that the CLI accepts plans that leave configured values
// unknown. Like every workspace, this one loses its local files before the apply.
func TestAccSavedPlanAppliesElsewhere(t *testing.T) {
	target := acctest.OnlyLab(t, "needs three nodes")
	workspace := target.Workspace(t)
	const guests = `
resource "proxmox_vm" "respelled" {
  name     = "acc-respelled"
  template = 9000
  power    = "stopped"
  tags     = [%q, ["blue"][local.i]]
}
resource "proxmox_vm" "moved" {
  name          = "acc-moved"
  template      = 9000
  storage       = "shared-nfs"
  power         = "stopped"
  node          = "pve1"
  allowed_nodes = [["pve1", %q]][local.i]
}
`
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(guests, "Web", "pve2")+"locals { i = 0 }"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	migrate := fmt.Sprintf("/nodes/pve1/qemu/%d/migrate", target.One(t, "acc-moved").VMID)
	acctest.Must(t, target.Hand.Task(t.Context(), http.MethodPost, migrate, byhand.Params{"target": "pve2"}))
	acctest.Must(t, target.Hand.Clone(t.Context(), target.Template, target.Last, "acc-adopted", byhand.Params{}))
	target.ConfigureByHand(t, "acc-adopted", byhand.Params{"net1": "virtio,bridge=vmbr0"})
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(guests, "web", "pve3")+fmt.Sprintf(`
resource "terraform_data" "later" { input = 0 }
locals { i = terraform_data.later.output }
import {
  to = proxmox_vm.adopted
  id = "adopt:%d"
}
resource "proxmox_vm" "adopted" {
  name    = "acc-adopted"
  network = { net0 = { bridge = ["vmbr0"][local.i] } }
}`, target.Last)))
	acctest.MustRun(t, workspace, "plan", "-out=saved")
	acctest.MustRun(t, workspace, "apply", "saved")
	if node := target.One(t, "acc-moved").Node; node != "pve1" {
		t.Errorf("the guest is on %s, want pve1", node)
	}
	acctest.EmptyPlan(t, workspace)
}

func TestAccTaintedObjectWithoutRefresh(t *testing.T) {
	target := acctest.OnlyLab(t, "leaves its pool")
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`resource "proxmox_pool" "it" { name = "acc-tainted" }`))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "taint", "proxmox_pool.it")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "plan", "-refresh=false"), "must be replaced")
}
