package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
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

func TestRevertKeepsDevicesThatAFailedUpdateOnlyListed(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	before := config(block{"power": "stopped"})
	d.apply(t, before)
	_, err := d.lab.Do(http.MethodPut, "/nodes/pve1/qemu/20000/config", map[string]string{"scsi1": "local-lvm:1"})
	protocol.Must(t, err)
	d.refreshed(t)
	had := d.real(t)
	d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/status/start", Status: http.StatusBadRequest})
	d.Apply(t, config(block{
		"power": "running", "network": block{"net0": block{}}, "disks": block{"scsi0": block{}, "scsi1": block{"on_removal": "destroy"}},
	})).Errors().Single(t, "Cannot update")
	d.refreshed(t)
	d.run(t, protocol.Step{Config: before})
	d.wantChanged(t, had)
	d.Save(t, protocol.Step{}).Planning.Errors().Single(t, "disks that are not configured", "scsi1")
}

func TestRevertRemovesWhatAPartlyFailedWriteAdded(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	before := config(block{"power": "running", "network": block{"net0": block{"model": "virtio"}}})
	d.apply(t, before)
	had := d.real(t)
	d.lab.Faults().RefuseUnplug(20000, true)
	d.Apply(t, config(block{
		"power": "running", "network": block{"net0": block{"model": "e1000"}}, "tags": []any{"new"}, "cpu": block{"units": 50, "cores": 2},
		"disks": block{"scsi1": block{"size_gib": 1, "on_removal": "destroy"}},
	})).Errors().Single(t, "Cannot update")
	d.has(t, map[string]string{"tags": "new", "cpuunits": "50"})
	d.lab.Faults().RefuseUnplug(20000, false)
	d.refreshed(t)
	d.apply(t, before)
	d.wantChanged(t, had)
}
