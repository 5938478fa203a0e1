package destroying

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// TestAccConfiguredVMIDAndRefusals applies a saved plan in which a holder is created before the VM
// whose vmid is the next free one. It then tries to replace that VM with a disk added manually.
func TestAccConfiguredVMIDAndRefusals(t *testing.T) {
	target := acctest.New(t)
	workspace := target.Workspace(t)
	workspace.StayOnOneMachine() // Only a note keeps the holder from the configured VMID.
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_volume" "data" {
  name     = "data"
  storage  = "local-lvm"
  node     = "pve1"
  size_gib = 1
}
resource "proxmox_vm" "db" {
  name     = "acc-db"
  vmid     = %d
  template = %d
  power    = "stopped"
  disks    = { scsi1 = { volume = proxmox_volume.data.volume_id } }
}`, target.First, target.Template)))
	acctest.MustRun(t, workspace, "plan", "-out=saved")
	acctest.MustRun(t, workspace, "apply", "saved")

	target.ConfigureByHand(t, "acc-db", byhand.Params{"scsi5": target.Translate("local-lvm:1")})
	wantRefused := func(args ...string) {
		t.Helper()
		output, err := workspace.Run(t.Context(), append([]string{"plan"}, args...)...)
		if err == nil {
			t.Fatalf("the plan %v passes:\n%s", args, output)
		}
		acctest.OutputContains(t, output, fmt.Sprintf("Cannot destroy VM %d", target.First), "scsi5")
	}
	wantRefused("-replace=proxmox_vm.db")
	acctest.MustRun(t, workspace, "taint", "proxmox_vm.db")
	wantRefused()

	target.ConfigureByHand(t, "acc-db", byhand.Params{"delete": "scsi5"})
	target.ConfigureByHand(t, "acc-db", byhand.Params{"delete": "unused0"})
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
