package vm_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var (
	grownOnNFS   = config(block{"node": "pve2", "storage": "shared-nfs", "disks": block{"scsi0": block{"size_gib": 24}}})
	unseenVolume = pvelab.TaskFault{Type: "resize", Exit: "volume 'shared-nfs:20000/vm-20000-disk-0.raw' does not exist"}
)

func TestResizeWaitsForAClonedVolumeToAppear(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		protocol.OnFakeClock(t, func(t *testing.T) {
			d, fault := newDevice(t, version), unseenVolume
			fault.Times = 10
			labtest.InjectTask(t, d.lab.Lab, fault)
			if said := d.run(t, protocol.Step{Config: grownOnNFS}).Applying; len(said) != 0 {
				t.Error(said)
			}
			if disk := d.real(t)["scsi0"]; !strings.Contains(disk, "size=24G") {
				t.Errorf("scsi0 is %s, want 24 GiB", disk)
			}
		})
	})
}

func TestResizeGivesUpOnAVolumeThatDoesNotAppear(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		d, fault := newDevice(t, labtest.Version()), unseenVolume
		fault.Times = -1
		injected, err := d.lab.Faults().AddTask(fault)
		protocol.Must(t, err)
		failed := d.Run(t, protocol.Step{Config: grownOnNFS}).Applying.Errors()
		failed.WantContains(t, "the node does not see the volume", "apply again")
		if failed.Contains("depends_on") {
			t.Errorf("the provider has created the volume itself: %s", failed)
		}
		d.lab.Faults().Remove(injected)
		d.run(t, protocol.Step{Config: grownOnNFS})
	})
}
