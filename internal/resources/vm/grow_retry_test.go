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

var slowResize = pvelab.TaskFault{Type: "resize", Exit: "command '/usr/bin/qemu-img resize '--preallocation=metadata' -f qcow2 /mnt/a.qcow2 25769803776' failed: got timeout"}

func TestResizeIsRepeatedAfterATimeout(t *testing.T) {
	t.Parallel()
	for _, hasWorked := range []bool{false, true} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			d, fault := newDevice(t, labtest.Version()), slowResize
			fault.After = hasWorked
			labtest.InjectTask(t, d.lab.Lab, fault)
			if said := d.run(t, protocol.Step{Config: grownOnNFS}).Applying; len(said) != 0 {
				t.Error(said)
			}
			if disk := d.real(t)["scsi0"]; !strings.Contains(disk, "size=24G") {
				t.Errorf("scsi0 is %s, want 24 GiB", disk)
			}
		})
	}
}

func TestResizeThatKeepsTimingOutTaintsNoVM(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		d, fault := newDevice(t, labtest.Version()), slowResize
		fault.Times = -1
		injected, err := d.lab.Faults().AddTask(fault)
		protocol.Must(t, err)
		step := protocol.Step{Config: grownOnNFS}
		d.Run(t, step).Applying.Warnings().Single(t, "not fully provisioned", `preallocation = "off"`, `format = "raw"`)
		d.lab.Faults().Remove(injected)
		if verb := d.run(t, step).Verb; verb != protocol.Update {
			t.Errorf("the next plan is %s, want an update", verb)
		}

		labtest.InjectTask(t, d.lab.Lab, fault)
		step.Config = step.Config.With(t, "disks.scsi0.size_gib", 48)
		d.Run(t, step).Applying.Errors().Single(t, "keeps timing out", `preallocation = "off"`)
	})
}
