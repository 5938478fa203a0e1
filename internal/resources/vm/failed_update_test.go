package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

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

func TestOptionThatAFailedUpdateGaveAnInheritedDeviceCanBeRemoved(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"power": "stopped"}))
	had := d.real(t)
	d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/status/start", Status: http.StatusBadRequest})
	d.Apply(t, config(block{"power": "running", "network": block{"net0": block{"mtu": 1400}}})).Errors().Single(t, "Cannot update")
	d.run(t, protocol.Step{Config: config(block{"power": "stopped", "network": block{"net0": block{}}})})
	d.wantChanged(t, had)
}

func TestDiskThatAFailedUpdateGaveAnUnfinishedVMIsKnown(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/status/start", Status: http.StatusBadRequest})
	d.Apply(t, config(block{"power": "running"})).Errors().Single(t, "Cannot create")
	d.refreshed(t)
	d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/resize", Status: http.StatusBadRequest})
	disk := block{"import_from": "local:import/debian-13-genericcloud-amd64.qcow2", "size_gib": 30}
	d.Apply(t, config(block{"power": "running", "disks": block{"scsi1": disk}})).Errors().Single(t, "Cannot update", "scsi1")
	if refused := d.Save(t, protocol.Step{}).Planning.Errors(); len(refused) > 0 {
		t.Error(refused)
	}
}
