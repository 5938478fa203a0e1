package recovery_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/scripts"
)

// TestAccRecoveryWithBootstrapToken checks that the CLI passes the backup from the plan to the destroy, and
// shows the warning about what the restore drops.
func TestAccRecoveryWithBootstrapToken(t *testing.T) {
	t.Parallel()
	target, pool := acctest.New(t).WithBootstrapToken(t, scripts.Settings{"EXTRA_GUEST_PRIVS": "VM.Backup", "BACKUP_STORAGES": "local"})
	workspace, vmid := target.Workspace(t), target.First+10
	configAt := func(vmid int, more string) string {
		return target.Provider() + fmt.Sprintf(`
variable "backup" { default = null }

resource "proxmox_vm" "db" {
  name         = "db"
  vmid         = %d
  node         = "pve1"
  pool         = %q
  template     = 9000
  power        = "stopped"
  disks        = { scsi1 = { size_gib = 1, backup = false } }
  restore_from = var.backup
  replace      = "auto"

  restore_trigger = var.backup == null ? null : "1"
  %s
}`, vmid, pool, more)
	}
	acctest.Must(t, workspace.Write(configAt(vmid, "")))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=proxmox_vm.db", "-var=backup="+target.BackUp(t, vmid))
	backup := "-var=backup=" + target.BackUp(t, vmid)
	if output := acctest.MustRun(t, workspace, "plan", "-out=saved", backup); !strings.Contains(output, "does not bring back some volumes") {
		t.Errorf("the plan does not name scsi1:\n%s", output)
	}
	acctest.MustRun(t, workspace, "apply", "saved")
	acctest.MustRun(t, workspace, "plan", "-detailed-exitcode", backup)

	// A restore to another VMID must come before the destroy, also for a tainted VM.
	acctest.MustRun(t, workspace, "taint", "proxmox_vm.db")
	acctest.Must(t, workspace.Write(configAt(vmid+1, "")))
	if output, err := workspace.Run(t.Context(), "apply", "-auto-approve", backup); !strings.Contains(output, "guest is kept") {
		t.Fatalf("the VM is not kept: %v\n%s", err, output)
	}
	acctest.Must(t, workspace.Write(configAt(vmid+1, "lifecycle { create_before_destroy = true }")))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", backup)
	acctest.MustRun(t, workspace, "plan", "-detailed-exitcode", backup)
}
