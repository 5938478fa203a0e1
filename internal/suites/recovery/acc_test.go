package recovery_test

import (
	"strings"
	"testing"
	"time"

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
	config := target.Provider() + `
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
  replace      = "auto"

  restore_trigger = var.backup == null ? null : "1"
}`
	acctest.Must(t, workspace.Write(config))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=proxmox_vm.db", "-var=backup="+backUp(t, lab))
	time.Sleep(time.Second) // A backup is named after its second.
	backup := "-var=backup=" + backUp(t, lab)
	if output := acctest.MustRun(t, workspace, "plan", "-out=saved", backup); !strings.Contains(output, "does not bring back some volumes") {
		t.Errorf("the plan does not name scsi1:\n%s", output)
	}
	acctest.MustRun(t, workspace, "apply", "saved")
	acctest.MustRun(t, workspace, "plan", "-detailed-exitcode", backup)

	// A restore to another VMID must come before the destroy, also for a tainted VM.
	acctest.MustRun(t, workspace, "taint", "proxmox_vm.db")
	acctest.Must(t, workspace.Write(strings.Replace(config, "20010", "20011", 1)))
	if output, err := workspace.Run(t.Context(), "apply", "-auto-approve", backup); !strings.Contains(output, "guest is kept") {
		t.Fatalf("the VM is not kept: %v\n%s", err, output)
	}
	acctest.Must(t, workspace.Write(strings.Replace(config, "20010", "20011\n  lifecycle { create_before_destroy = true }", 1)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", backup)
	acctest.MustRun(t, workspace, "plan", "-detailed-exitcode", backup)
}
