package recovery_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestAccRecoveryWithBootstrapToken checks that the CLI passes the backup from the plan to the destroy, and
// shows the warning about what the restore drops.
func TestAccRecoveryWithBootstrapToken(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "it needs the bootstrap script's token")
	target.TokenID, target.TokenSecret = target.Lab.Token("least")
	lab, workspace := withBackupGrants(t, &protocol.Lab{Lab: target.Lab}), target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`
variable "backup" { default = null }

resource "proxmox_vm" "db" {
  name         = "db"
  vmid         = 20010
  node         = "pve1"
  pool         = "terraform"
  template     = 9000
  power        = "stopped"
  disks        = { scsi1 = { size_gib = 1, backup = false } }
  restore_from = var.backup
}`))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	backup := "-var=backup=" + backUp(t, lab)
	if output := acctest.MustRun(t, workspace, "plan", "-out=saved", backup); !strings.Contains(output, "does not bring back some volumes") {
		t.Errorf("the plan does not name scsi1:\n%s", output)
	}
	acctest.MustRun(t, workspace, "apply", "saved")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=proxmox_vm.db", backup)
	acctest.MustRun(t, workspace, "plan", "-detailed-exitcode")
}
