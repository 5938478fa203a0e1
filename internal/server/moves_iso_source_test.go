package server_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestImageInISOServesOnlyDisksThatExist covers the disks that bpg imported over SSH.
func TestImageInISOServesOnlyDisksThatExist(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{"name": "web", "scsi0": "local-lvm:1", "net0": "virtio=" + macOf(100) + ",bridge=vmbr0"}))
	lab.Restart(t)
	disk := object{"import_from": "local:iso/noble.img", "storage": "local-lvm"}
	r, _ := lab.Move(t, bpg+"vm", "proxmox_vm", bpgVM)
	step := protocol.Step{Config: object{"name": "web", "disks": object{"scsi0": disk}}}
	wantNoErrors(t, r.Run(t, step).Diagnostics())
	r.WantSettled(t, step)

	saved := r.Run(t, protocol.Step{Config: object{"name": "web", "disks": object{"scsi0": disk, "scsi1": disk}}})
	if failed := saved.Planning.Errors(); len(failed) != 1 || !failed.Contains("content type iso cannot be imported") {
		t.Errorf("the plan of a new disk has %s", saved.Planning)
	}
}
