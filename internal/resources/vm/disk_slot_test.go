package vm_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const bootDiskStays = "The boot disk stays"

// onlyDisk is a VM's only disk, which moves from one slot to another.
type onlyDisk struct {
	template any
	from, to string
	entry    block
}

var onlyDisks = map[string]onlyDisk{
	"imported":  {from: "sata0", to: "scsi0", entry: block{"import_from": image, "storage": "local-lvm"}},
	"blank":     {from: "scsi0", to: "virtio0", entry: block{"size_gib": 1, "storage": "local-lvm"}},
	"inherited": {template: 9000, from: "scsi0", to: "sata0", entry: block{"size_gib": 20}},
}

// vm returns the configuration of a running VM.
func (o onlyDisk) vm(disks block, boot string) block {
	return config(block{
		"template": o.template, "node": "pve1", "power": "running", "reinstall": block{"trigger": "1"},
		"network": block{"net0": block{"bridge": "vmbr0"}}, "disks": disks, "boot_order": []any{boot},
	})
}

// contentsIn returns the data of the disk in a slot.
func (d *device) contentsIn(t *testing.T, slot string) pvelab.VolumeContents {
	t.Helper()
	volid := volumeIn(d.real(t)[slot])
	for _, volume := range d.lab.Volumes() {
		if volume.ID == volid {
			return volume.Contents
		}
	}
	t.Fatalf("%s has no volume: %v", slot, d.real(t))
	return pvelab.VolumeContents{}
}

// workOn writes to the disk in a slot, and returns its volume and its data.
func (d *device) workOn(t *testing.T, slot string) (string, pvelab.VolumeContents) {
	t.Helper()
	volid := volumeIn(d.real(t)[slot])
	protocol.Must(t, d.lab.WriteVolume("pve1", volid))
	return volid, d.contentsIn(t, slot)
}

func TestDestroyDeletesADiskThatStillHasAttach(t *testing.T) {
	t.Parallel()
	d, disk := newDevice(t, labtest.Version()), onlyDisks["inherited"]
	volumesWithoutVM := len(d.lab.Volumes())
	stopped := block{"power": "stopped"}
	mustRun(t, d.Resource, merged(disk.vm(block{disk.from: block{}}, "net0"), stopped))
	volid, _ := d.workOn(t, disk.from)
	attached := disk.vm(block{disk.to: block{"attach": volid}}, disk.to)
	d.wantPlanError(t, attached, "The volume is in "+disk.from, "replace attach with moved_from")
	mustRun(t, d.Resource, merged(disk.vm(block{}, "net0"), stopped))
	mustRun(t, d.Resource, attached)
	d.wantPlanError(t, attached.With(t, "reinstall.trigger", "2"), "Remove attach from "+disk.to)
	d.Save(t, protocol.Step{Config: attached, Replace: true}).Planning.Errors().WantContains(t, "A new VM cannot attach")
	mustRun(t, d.Resource, nil)
	if left := d.lab.Volumes(); len(left) != volumesWithoutVM {
		t.Errorf("the destroy has left a volume: %v", left)
	}
}

func TestRenamedBootSlotFailsThePlan(t *testing.T) {
	t.Parallel()
	for _, disk := range onlyDisks {
		d := newDevice(t, labtest.Version())
		mustRun(t, d.Resource, disk.vm(block{disk.from: disk.entry}, disk.from))
		renamed := disk.vm(block{disk.to: disk.entry}, disk.to).With(t, "reboot", "auto")
		for _, config := range []block{renamed, merged(renamed, block{"boot_order": nil})} {
			d.Save(t, protocol.Step{Config: config}).Planning.Errors().WantContains(t, fmt.Sprintf("add moved_from = %q to %s", disk.from, disk.to))
		}
		remedy := "name the entry " + disk.from // A reinstall moves no disk.
		if renamed["template"] == nil {
			remedy = "its system disk has no source"
		}
		d.wantPlanError(t, renamed.With(t, "reinstall.trigger", "2"), remedy)
		mustRun(t, d.Resource, disk.vm(block{disk.from: disk.entry, disk.to: disk.entry}, disk.from))
	}
}

func TestOnlyDiskStaysUnlessAConfiguredOrderInEffectLeavesItOut(t *testing.T) {
	t.Parallel()
	network, system := []any{"net0"}, []any{"scsi0"}
	for name, test := range map[string]struct {
		before, after block
		// running is applied between the two, without a reboot.
		running block
		byHand  byhand.Params
	}{
		"an operator's order":               {byHand: byhand.Params{"boot": "order=net0"}},
		"no order":                          {byHand: byhand.Params{"delete": "boot"}, after: block{"boot_order": network}},
		"the order changes with the entry":  {before: block{"boot_order": system}, after: block{"boot_order": network}},
		"the new order names the disk":      {before: block{"boot_order": network}, after: block{"boot_order": system}},
		"the order is removed":              {before: block{"boot_order": network}},
		"the disk would be deleted":         {before: block{"boot_order": network, "disks": block{"scsi0": block{"size_gib": 1, "on_removal": "destroy"}}}, after: block{"boot_order": network}},
		"the order is pending for a reboot": {before: block{"power": "running"}, running: block{"boot_order": network}, after: block{"power": "running", "boot_order": network}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, labtest.Version())
			base := fresh(block{"storage": "local-lvm", "network": block{"net0": block{"bridge": "vmbr0"}}})
			before := merged(base.With(t, "disks", blankDisk), test.before)
			mustRun(t, d.Resource, before)
			mustRun(t, d.Resource, merged(before, test.running))
			if test.byHand != nil {
				d.byHand(t, test.byHand)
			}
			_, data := d.workOn(t, "scsi0")
			d.run(t, protocol.Step{Config: merged(base, test.after)}).Planning.WantContains(t, bootDiskStays, "moved_from")
			if d.contentsIn(t, "scsi0") != data {
				t.Errorf("scsi0 has other data: %v", d.real(t))
			}
		})
	}
}

func TestAdviceForAnOnlyDiskThatStaysEnds(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d, disk := newDevice(t, version), onlyDisks["blank"]
		with := func(disks block, boot string) block { return disk.vm(disks, boot).With(t, "reboot", "auto") }
		mustRun(t, d.Resource, with(block{"scsi0": merged(disk.entry, block{"on_removal": "destroy"})}, "scsi0"))
		volid, _ := d.workOn(t, "scsi0")
		volumes := d.lab.Volumes()
		d.Save(t, protocol.Step{Config: with(block{}, "scsi0")}).Planning.WantContains(t, bootDiskStays, `such as "net0"`, "also remove its on_removal")

		mustRun(t, d.Resource, with(block{"scsi0": disk.entry}, "net0"))
		said := d.run(t, protocol.Step{Config: with(block{}, "net0"), Unknown: []string{"boot_order"}}).Planning
		said.WantContains(t, "as an unused disk")
		d.has(t, map[string]string{"scsi0": "", "unused0": volid})
		if lost := d.lab.LostSince(volumes); len(lost) > 0 || said.Contains(bootDiskStays) {
			t.Errorf("the lost volumes are %v, and the plan warns: %s", lost, said)
		}
	})
}
