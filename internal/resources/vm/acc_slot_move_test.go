package vm_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/pvelab"
)

// TestAccVM_movedDisk moves the boot disk of a running linked clone and that of its template, and reverts both.
func TestAccVM_movedDisk(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	with := func(disks string) string {
		return golden(t, target, "acc-slots", "") + fmt.Sprintf(`
resource "proxmox_vm" "test" {
  name         = "acc-moved"
  template     = proxmox_template.test.vmid
  linked_clone = true
  reboot       = "auto"
  wait_for     = "agent"
  disks        = { %s }
}
`, disks)
	}
	before := with(`scsi0 = { discard = true }`)
	after := strings.Replace(with(`virtio0 = { discard = true, moved_from = "scsi0" }`), "scsi0 = { import_from", `scsi1 = { moved_from = "scsi0", import_from`, 1)
	workspace, vm := applied(t, target, before)
	disk := vm.Values["devices"].(map[string]any)["scsi0"]
	for _, step := range []struct{ config, slot string }{{after, "virtio0"}, {before, "scsi0"}} {
		wantInOutput(t, apply(t, workspace, step.config), "0 added, 2 changed, 0 destroyed")
		acctest.EmptyPlan(t, workspace)
		vm = acctest.Resource(t, workspace, "proxmox_vm.test")
		if devices := vm.Values["devices"].(map[string]any); devices[step.slot] != disk || devices["unused0"] != nil || vm.Values["status"] != "running" {
			t.Errorf("want a running VM with %v in %s, got %v with %v", disk, step.slot, vm.Values["status"], devices)
		}
	}
	acctest.MustRun(t, workspace, destroyArgs...)
	checkNoOrphanedVolumes(t, target)
}
