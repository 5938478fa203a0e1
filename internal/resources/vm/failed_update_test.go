package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/pvelab"
)

func TestRevertRemovesWhatAFailedUpdateAdded(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	before := config(block{"power": "stopped", "disks": block{"scsi1": block{"size_gib": 1}}})
	d.apply(t, before)
	had := d.real(t)
	d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/status/start", Status: http.StatusBadRequest})
	d.Apply(t, config(block{
		"power": "running", "cpu": block{"units": 50},
		"disks": block{"scsi1": block{"size_gib": 1, "backup": false}, "scsi2": block{"size_gib": 1, "on_removal": "destroy"}},
	})).Errors().Single(t, "Cannot update")
	d.has(t, map[string]string{"cpuunits": "50"})
	d.refreshed(t)
	d.apply(t, before)
	d.wantChanged(t, had)
}
