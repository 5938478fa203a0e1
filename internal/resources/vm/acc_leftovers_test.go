package vm_test

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// TestAccVM_parallelRunsLeaveNoVolume creates and destroys ten VMs at once, which compete for the
// storage's lock.
func TestAccVM_parallelRunsLeaveNoVolume(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: 100})
	if target.Lab != nil {
		target.Lab.Faults().ContendStorage("local-lvm", 6*time.Second)
	}
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`
resource "proxmox_vm" "many" {
  count      = 10
  name       = "acc-locks-${count.index}"
  storage    = "local-lvm"
  power      = "stopped"
  boot_order = ["scsi0"]
  cloud_init = { user = "ops" }
  disks      = { scsi0 = { size_gib = 1 }, scsi1 = { size_gib = 1 } }
}`))
	older := len(target.Volumes(t, "local-lvm"))
	for _, step := range []struct {
		command string
		volumes int
	}{{"apply", 30}, {"destroy", 0}} {
		output := acctest.MustRun(t, workspace, step.command, "-auto-approve")
		if got := target.Volumes(t, "local-lvm"); len(got) != older+step.volumes {
			t.Errorf("after the %s the storage has %v, want %d volumes\n%s", step.command, got, older+step.volumes, output)
		}
	}
}
