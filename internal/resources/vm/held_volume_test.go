package vm_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// newHeldVolume creates a proxmox_volume, and returns its ID with the configuration of a VM that attaches it.
func (d *disturbedVM) newHeldVolume(t *testing.T) (volid string, vm block) {
	t.Helper()
	volume := d.lab.Manage(t, "proxmox_volume")
	mustRun(t, volume, block{"name": "data", "storage": "shared-nfs", "size_gib": 1, "node": "pve1"})
	volid = fmt.Sprint(volume.State["volume_id"])
	return volid, config(block{"vmid": 20050, "node": "pve1", "disks": block{"scsi1": block{"volume": volid}}})
}

func TestUnfinishedVMDoesNotStartWithAHeldVolumeThatAnotherHasTaken(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		volid, vm := d.newHeldVolume(t)
		vm["power"] = "running"
		d.reject(t, "POST .*/status/start")
		d.wantFailure(t, vm, "injected")
		d.Tainted = false
		saved := d.savePlan(t, vm)
		d.operate(t, "POST /nodes/pve1/qemu", "vmid=300", "scsi0="+volid)
		d.wantFailureOf(t, saved, "VM 300", "nothing was changed")
		d.operate(t, "DELETE /nodes/pve1/qemu/300")
		d.settle(t, vm)
	})
}

func TestDestroyOfAVMWithAHeldVolumeNeedsToReadIt(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		_, vm := d.newHeldVolume(t)
		mustRun(t, d.Resource, vm)
		saved := d.savePlan(t, nil)
		d.lab.InjectFault(t, pvelab.Fault{Path: ".*/20050/(config|pending)", Status: http.StatusBadRequest, Text: "injected"})
		d.wantFailureOf(t, saved, "injected")
		d.wantNodeOf(t, 20050, "pve1")

		saved = d.savePlan(t, nil)
		d.operate(t, "DELETE /nodes/pve1/qemu/20050")
		wantUndisturbed(t, saved.Apply(t).Errors())
	})
}

func TestReplacementMayTakeAHeldVolumeThatAnotherVMReleasesLater(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		volid, vm := d.newHeldVolume(t)
		mustRun(t, d.Resource, vm.With(t, "disks", nil))
		saved := d.Save(t, protocol.Step{Config: vm, Replace: true})
		d.operate(t, "POST /nodes/pve1/qemu", "vmid=300", "scsi0="+volid)
		d.beforeCall(t, "DELETE .*/qemu/20050", func() { d.operate(t, "DELETE /nodes/pve1/qemu/300") })
		d.lab.Restart(t)
		wantUndisturbed(t, saved.Apply(t).Errors())
		d.WantSettled(t, protocol.Step{Config: vm})
	})
}

func TestVMIsKeptIfTheHeldVolumeOfItsReplacementIsDeletedAfterThePlan(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		volid, vm := d.newHeldVolume(t)
		mustRun(t, d.Resource, vm.With(t, "disks", nil))
		saved := d.Save(t, protocol.Step{Config: vm, Replace: true})
		protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", volid))
		d.lab.Restart(t)
		d.wantFailureOf(t, saved, "its replacement could not attach "+volid)
		d.wantNodeOf(t, 20050, "pve1")
	})
}
