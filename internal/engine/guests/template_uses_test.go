package guests_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

var ownerOfADisk = protocol.Object{"name": "web", "node": "pve1", "template": 9000, "storage": "local-lvm", "power": "stopped"}

func TestTemplateStaysWhileAnotherGuestHasItsVolume(t *testing.T) {
	t.Parallel()
	const volid = "local-lvm:base-9160-disk-0"
	for resource, config := range map[string]protocol.Object{
		"proxmox_template":  {"name": "base", "disks": protocol.Object{"scsi0": protocol.Object{"size_gib": 1, "storage": "local-lvm"}}},
		"proxmox_container": containerTemplate("local-lvm", 1),
	} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			lab := newMigrationLab(t)
			template := lab.Manage(t, resource)
			settleWith(t, template, config.With(t, "node", "pve1").With(t, "vmid", 9160), protocol.Create)
			protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 700, byhand.Params{"name": "rescue", "scsi1": volid}))
			lab.NextRun(t)
			template.Save(t, protocol.Step{}).Planning.Errors().Single(t, volid+" is in use by VM 700")

			_, err := lab.Do("PUT", "/nodes/pve1/qemu/700/config", map[string]string{"delete": "scsi1"})
			protocol.Must(t, err)
			lab.NextRun(t)
			wantVerb(t, template, protocol.Step{}, protocol.Delete)
		})
	}
}

// The cluster's list shows a new guest as the previous one with its VMID, until pvestatd reports it.
func TestUserOfAVolumeThatIsListedAsATemplateIsFound(t *testing.T) {
	t.Parallel()
	const volid = "local-lvm:vm-20000-disk-0"
	lab := newMigrationLab(t)
	owner := lab.Manage(t, "proxmox_vm")
	settleWith(t, owner, ownerOfADisk, protocol.Create)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 700, byhand.Params{"name": "base", "template": 1}))
	lab.Faults().DelayStatd(true)
	objecttest.Call{Method: http.MethodDelete, Path: "/nodes/pve1/qemu/700"}.Send(t, lab)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 700, byhand.Params{"name": "rescue", "scsi1": volid}))
	lab.NextRun(t)
	owner.Save(t, protocol.Step{}).Planning.Errors().Single(t, volid+" is in use by VM 700")
}

func TestUsersOfVolumesAreReadAgainInALongRun(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const volid = "local-lvm:vm-20000-disk-0"
		lab := newMigrationLab(t)
		owner := lab.Manage(t, "proxmox_vm")
		settleWith(t, owner, ownerOfADisk, protocol.Create)
		plan, _ := owner.Plan(t, nil)
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 700, byhand.Params{"name": "rescue", "scsi1": volid}))
		time.Sleep(3 * time.Minute)
		plan.Apply(t).Errors().Single(t, volid+" is in use by VM 700")
	})
}
