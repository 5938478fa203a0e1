package destroying

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccDestroyDoesNotWarnOfItself fails if the CLI no longer plans a destroy after those of its dependents.
func TestAccDestroyDoesNotWarnOfItself(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "It maps a USB device.")
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`
resource "proxmox_usb_mapping" "stick" {
  name    = "stick"
  devices = [{ node = "pve1", id = "0627:0001" }]
}
resource "proxmox_vm" "home" {
  name     = "home"
  template = 9000
  power    = "stopped"
  disks    = { scsi1 = { size_gib = 1 } }
  usb      = { usb0 = { mapping = proxmox_usb_mapping.stick.name } }
}
resource "proxmox_group" "family" {
  name = "family"
}
resource "proxmox_acl" "family" {
  principal = "@${proxmox_group.family.name}"
  role      = "PVEAuditor"
  path      = "/vms/${proxmox_vm.home.vmid}"
}
`))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	output := acctest.MustRun(t, workspace, "plan", "-destroy", "-parallelism=1")
	acctest.Must(t, workspace.Write(target.Provider()))
	output += acctest.MustRun(t, workspace, "apply", "-auto-approve", "-parallelism=1")
	if strings.Count(output, "4 to destroy") != 2 || strings.Contains(output, "with proxmox_") {
		t.Errorf("want two plans without a resource's warning:\n%s", output)
	}
}
