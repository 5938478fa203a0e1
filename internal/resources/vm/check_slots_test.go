package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestSlotsAreCheckedAgainstTheTemplate(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.template(t, 9002, byhand.Params{"scsi0": "local-lvm:1", "sata0": "local-lvm:1", "ide2": "local-lvm:cloudinit", "boot": "order=scsi0"})
	d.checkEdits(t, config(block{"template": 9002}), []checkedEdit{
		{name: "a new disk in the first slot of a bus", edit: block{"disks.virtio0.size_gib": 2}, rejects: "is scsi0, not virtio0"},
		{name: "an inherited disk in the first slot of a bus", edit: block{"disks.sata0.size_gib": 2}},
		{name: "a new disk in slot 10", edit: block{"disks.virtio10.size_gib": 2}},
		{name: "a disk in a drive's slot", edit: block{"disks.ide2.size_gib": 2}, rejects: "Cannot use ide2 for a disk"},
		{
			name: "a disk and a drive in one slot", edit: block{"disks.sata1.size_gib": 1, "cdrom.sata1.volume_id": "none"},
			rejects: "The slot is configured in disks, too",
		},
		{
			name: "a drive in place of the cloud-init drive", edit: block{"cdrom.ide2.volume_id": "none", "cloud_init.user": "ops"},
			rejects: "ide2 is the cloud-init drive",
		},
		{name: "a drive in the slot that the cloud-init drive leaves", edit: block{"cdrom.ide2.volume_id": "none", "cloud_init.drive_slot": "ide0"}},
	})
}

// TestReplacementIsNotBoundByTheOldDevices replaces the VM by changing its vmid.
func TestReplacementIsNotBoundByTheOldDevices(t *testing.T) {
	t.Parallel()
	base := config(block{
		"disks": block{"sata1": block{"size_gib": 2}}, "tpm": block{"version": "v2.0"}, "machine": block{"type": "pc-q35-9.0"},
		"network": block{"net0": block{"bridge": "vmbr0"}, "net1": block{"bridge": "vmbr0"}},
	})
	const pinned = "keeps its pinned machine version"
	d := newCheckedVM(t, base)
	for _, each := range []checkedEdit{
		{name: "a smaller disk", edit: block{"disks.sata1.size_gib": 1}, rejects: "sata1 is larger than configured"},
		{name: "a drive in a disk's slot", edit: block{"disks": nil, "cdrom.sata1.volume_id": "none"}, rejects: "The VM has sata1="},
		{name: "another TPM version", edit: block{"tpm.version": "v1.2"}, rejects: "cannot be changed after the device is created"},
		{name: "a machine without a version", edit: block{"machine.type": "q35"}, warns: pinned},
	} {
		replacement := checkedEdit{name: each.name + " in a replacement", edit: merged(each.edit, block{"vmid": 20001, "replace": "auto"}), omits: pinned}
		d.checkEdits(t, base, []checkedEdit{each, replacement})
	}
}

func TestBootOrderIsCheckedAgainstRemovedDevices(t *testing.T) {
	t.Parallel()
	base := config(block{"template": 9001, "cdrom": block{"ide0": block{"volume_id": "none"}}, "boot_order": []any{"virtio0", "ide0"}})
	d := newCheckedVM(t, base)
	d.template(t, 9002, byhand.Params{"virtio0": "local-lvm:1", "ide0": "none,media=cdrom"})
	d.checkEdits(t, base, []checkedEdit{
		{name: "the drive is removed", edit: block{"cdrom": nil}, rejects: "boot_order names ide0, which this plan removes"},
		{name: "a replacement inherits the drive", edit: block{"cdrom": nil, "template": 9002, "replace": "auto"}},
		{name: "a disk is to take its slot", edit: block{"cdrom": nil, "disks.ide0.size_gib": 1}, rejects: "Cannot use ide0 for a disk"},
	})
}

func TestEmptyBootOrderWarnsOnlyWhenItIsEmptied(t *testing.T) {
	t.Parallel()
	const warning = "A VM without a boot order"
	d, empty := newDevice(t, "9.2"), config(block{"boot_order": []any{}})
	d.checkEdits(t, empty, []checkedEdit{{name: "a new VM", omits: warning}})
	mustRun(t, d.Resource, config(nil))
	mustRun(t, d.Resource, empty).Planning.WantContains(t, warning)
	d.checkEdits(t, empty, []checkedEdit{{name: "a later edit", edit: block{"cpu.cores": 1}, omits: warning}})
}

func TestAttachAcceptsTheVolumeThatTheSlotHas(t *testing.T) {
	t.Parallel()
	base := config(block{"storage": "local-lvm"})
	d := newCheckedVM(t, base)
	d.byHand(t, byhand.Params{"scsi1": "local-lvm:1"})
	volume := volumeIn(d.real(t)["scsi1"])
	d.checkEdits(t, base, []checkedEdit{
		{name: "the slot's volume", edit: block{"disks.scsi1.attach": volume}},
		{name: "another slot's volume", edit: block{"disks.scsi0.attach": volume}, rejects: "scsi0 already has a volume"},
		{name: "a used volume in a free slot", edit: block{"disks.scsi2.attach": volume}, rejects: "it is not an unused volume"},
		{name: "an unknown volume in a free slot", edit: block{"disks.scsi2.attach": protocol.Unknown}},
	})

	attached := base.With(t, "disks.scsi1.attach", volume)
	moved := attached.With(t, "disks.scsi1.storage", "local-zfs")
	mustRun(t, d.Resource, attached)
	mustRun(t, d.Resource, moved)
	d.checkEdits(t, moved, []checkedEdit{{name: "the volume's name before a move", edit: block{"disks.scsi1.size_gib": 2}}})
}

func TestOwnVolumeInAnUnmanagedDriveIsNotEjected(t *testing.T) {
	t.Parallel()
	const warning = "An ejected volume stays on its storage"
	d := newCheckedVM(t, config(nil))
	volume := byhand.Params{"vmid": 20000, "filename": "vm-20000-disk-7", "size": "4M"}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/storage/local-lvm/content", volume, nil))
	d.byHand(t, byhand.Params{"ide0": "local-lvm:vm-20000-disk-7,media=cdrom"})
	d.checkEdits(t, config(nil), []checkedEdit{
		{name: "the drive is emptied", edit: block{"cdrom.ide0.volume_id": "none"}, warns: warning},
		{name: "the cloud-init drive is displaced", edit: block{"cdrom.ide2.volume_id": "none"}, omits: warning},
		{name: "another drive is added", edit: block{"cdrom.ide1.volume_id": "none"}, omits: warning},
	})
}

func TestInterfaceOfARemovedDeviceIsRejectedOnlyForTheFirst(t *testing.T) {
	t.Parallel()
	nic, dhcp := block{"bridge": "vmbr0"}, block{"ipv4": block{"method": "dhcp"}}
	base := fresh(block{
		"disks": blankDisk, "network": block{"net0": nic, "net1": nic}, "cloud_init": block{"interfaces": block{"net0": dhcp, "net1": dhcp}},
	})
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "the first", edit: block{"network.net0": protocol.Omitted}, rejects: "The VM has no network device net0"},
		{name: "the second", edit: block{"network.net1": protocol.Omitted}},
	})
}

func TestSeedsInterfaceOfARemovedDeviceIsRejected(t *testing.T) {
	t.Parallel()
	nic, dhcp := block{"bridge": "vmbr0"}, block{"ipv4": block{"method": "dhcp"}}
	base := fresh(block{
		"disks": blankDisk, "network": block{"net0": nic, "net1": nic},
		"seed": block{"storage": "local", "interfaces": block{"net0": dhcp, "net1": dhcp}},
	})
	d := newCheckedVM(t, base)
	d.checkEdits(t, base, []checkedEdit{
		{name: "the second", edit: block{"network.net1": protocol.Omitted}, rejects: "remove net1 from seed.interfaces"},
	})

	base["network"] = block{"net0": nic}
	base["seed"] = block{"storage": "local", "interfaces": block{"net0": dhcp}}
	mustRun(t, d.Resource, base)
	d.WantSettled(t, protocol.Step{Config: base})
}

func TestHostDeviceNeedsRootOnlyForItsOptions(t *testing.T) {
	t.Parallel()
	d, base := newDevice(t, "9.2"), config(block{"disks": block{"scsi1": block{"host_device": "/dev/sdb"}}})
	d.lab.LoginAsRoot(t)
	mustRun(t, d.Resource, base)
	id, secret := d.lab.Token("full")
	d.lab.Reconfigure(t, block{"username": nil, "password": nil, "token_id": id, "token_secret": secret})
	d.checkEdits(t, base, []checkedEdit{
		{name: "an option", edit: block{"disks.scsi1.ssd": true}, rejects: "Only root@pam can set"},
		{name: "another disk's option", edit: block{"disks.scsi0.ssd": true}},
		{name: "a setting that is not sent", edit: block{"disks.scsi1.on_removal": "detach"}},
		{name: "a size, which root cannot set either", edit: block{"disks.scsi1.size_gib": 2}, rejects: "does not support size_gib"},
	})
}

func TestSlotThatHasADiskTakesNeitherADriveNorAnImage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := config(nil)
	d.checkEdits(t, base, []checkedEdit{
		{name: "a drive", edit: block{"cdrom.scsi0.volume_id": "none"}, rejects: "scsi0 is a disk"},
	})
	mustRun(t, d.Resource, base)
	d.byHand(t, byhand.Params{"scsi1": "local-lvm:1"})
	d.checkEdits(t, base, []checkedEdit{
		{name: "an image", edit: block{"disks.scsi1.import_from": cloudImage}, warns: "import_from only creates new disks"},
	})
}
