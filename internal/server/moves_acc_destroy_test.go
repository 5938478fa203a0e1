package server_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

const withImage = `
moved {
  from = proxmox_virtual_environment_vm.web
  to   = proxmox_vm.web
}
moved {
  from = proxmox_virtual_environment_download_file.os
  to   = proxmox_image.os
}
resource "proxmox_image" "os" {
  node    = "pve1"
  storage = "local"
  content = "iso"
  url     = "https://images.example.com/os.iso"
}
resource "proxmox_vm" "web" {
  for_each = toset(%s)
  name     = "web-${each.key}"
  template = 9000
  lifecycle { replace_triggered_by = [proxmox_image.os] }
}
`

// TestAccMoveDestroysNoGuest moves an image and two VMs that it would replace. The second is tainted.
func TestAccMoveDestroysNoGuest(t *testing.T) {
	target := acctest.OnlyLab(t, "the old state has fixed VMIDs")
	target.First, target.Last = 100, 899
	unmanagedVM(t, target.Hand, 100, "web-a")
	unmanagedVM(t, target.Hand, 101, "web-b")
	acctest.Must(t, target.Hand.UploadImage(t.Context(), "pve1", "local:iso/os.iso", []byte("an image")))
	workspace := target.Workspace(t)
	withOldState(t, workspace, "image.json")
	write := func(keys string) {
		t.Helper()
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(withImage, keys)))
	}
	wantRejected := func(vmid int, args ...string) string {
		t.Helper()
		output, err := workspace.Run(t.Context(), append([]string{"plan"}, args...)...)
		if err == nil {
			t.Fatalf("the plan passes:\n%s", output)
		}
		acctest.OutputContains(t, output, fmt.Sprintf("Cannot destroy VM %d", vmid), "it is not adopted yet")
		return output
	}
	write(`["a"]`)
	wantRejected(101)
	write(`["a", "b"]`)
	output, tainted, adopted := wantRejected(100, `-replace=proxmox_vm.web["a"]`), `proxmox_virtual_environment_vm.web["b"]`, "2 changed"
	if acctest.IsOpenTofu(t, workspace) { // There a tainted guest looks like one with a removed block, so only the apply can reject it.
		output, _ = workspace.Run(t.Context(), "apply", "-auto-approve")
		tainted, adopted = `proxmox_vm.web["b"]`, "1 changed"
	}
	acctest.OutputContains(t, output, "Cannot destroy VM 101")

	acctest.MustRun(t, workspace, "untaint", tainted)
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "0 added, "+adopted+", 0 destroyed")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "destroy", "-auto-approve"), "3 destroyed")
}
