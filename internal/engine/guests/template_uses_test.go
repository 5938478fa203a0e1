package guests_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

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
