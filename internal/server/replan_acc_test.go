package server_test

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
	target := acctest.NewOn(t, 3)
	target.NeedSharedStorage(t)
	workspace := target.Workspace(t)
	const guests = `
resource "proxmox_vm" "respelled" {
  name     = "acc-respelled"
  template = %[3]d
  power    = "stopped"
  tags     = [%[1]q, ["blue"][local.i]]
}
resource "proxmox_vm" "moved" {
  name          = "acc-moved"
  template      = %[3]d
  storage       = "shared-nfs"
  power         = "stopped"
  node          = "pve1"
  allowed_nodes = [["pve1", %[2]q]][local.i]
}
`
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(guests, "Web", "pve2", target.Template)+"locals { i = 0 }"))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	migrate := fmt.Sprintf("/nodes/%s/qemu/%d/migrate", target.Node, target.One(t, "acc-moved").VMID)
	acctest.Must(t, target.Hand.Task(t.Context(), http.MethodPost, migrate, byhand.Params{"target": target.Translate("pve2")}))
	acctest.Must(t, target.Hand.Clone(t.Context(), target.Template, target.Last, "acc-adopted", byhand.Params{}))
	target.ConfigureByHand(t, "acc-adopted", byhand.Params{"net1": "virtio,bridge=vmbr0"})
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(guests, "web", "pve3", target.Template)+fmt.Sprintf(`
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
	if node := target.One(t, "acc-moved").Node; node != target.Node {
		t.Errorf("the guest is on %s, want %s", node, target.Node)
	}
	acctest.EmptyPlan(t, workspace)
}

func TestAccTaintedObjectWithoutRefresh(t *testing.T) {
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+target.Own(`resource "proxmox_pool" "it" { name = "acc-tainted" }`)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "taint", "proxmox_pool.it")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "plan", "-refresh=false"), "must be replaced")
}
