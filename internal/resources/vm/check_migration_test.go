package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestMappedDeviceMigratesOnlyWithAStoppedVM(t *testing.T) {
	t.Parallel()
	const remedy = "A mapped device can follow only a stopped VM"
	d := newDevice(t, "9.2")
	mapping := byhand.Params{"id": "key", "map": []string{"node=pve1,id=1050:0407", "node=pve2,id=1050:0407"}}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/mapping/usb", mapping, nil))
	base := config(block{"node": "pve1", "power": nil, "usb": block{"usb0": block{"mapping": "key"}}})
	mustRun(t, d.Resource, base)
	d.checkEdits(t, base, []checkedEdit{
		{name: "running", edit: block{"node": "pve2"}, rejects: remedy},
		{name: "stopped", edit: block{"node": "pve2", "power": "stopped"}},
		{name: "running, to a node outside the mapping", edit: block{"node": "pve3"}, rejects: "usb0", omits: remedy},
		{name: "stopped, to a node outside the mapping", edit: block{"node": "pve3", "power": "stopped"}, rejects: "not in the resource mapping"},
		{name: "running, without the device", edit: block{"node": "pve2", "usb": nil}, rejects: "The running VM keeps usb0", omits: remedy},
	})
}

func TestMigrationOfLocalDisksIsNotPlannedUnchecked(t *testing.T) {
	t.Parallel()
	const unchecked = "check whether the VM can migrate from pve1 to pve2"
	base := config(block{"node": "pve1", "storage": "local-lvm"})
	newCheckedVM(t, base).checkEdits(t, base.With(t, "node", "pve2"), []checkedEdit{
		{name: "all is readable"},
		{name: "the preconditions", failing: "/nodes/pve1/qemu/20000/migrate", rejects: unchecked},
		{name: "the replication jobs", failing: "/cluster/replication", rejects: unchecked},
		{name: "the source's storages", failing: "/nodes/pve1/storage", rejects: unchecked},
		{name: "the storage configuration", failing: "/storage", rejects: unchecked},
	})
}

func TestMigrationNamesTheWayOffLVMForEachKindOfVolume(t *testing.T) {
	t.Parallel()
	for remedy, changes := range map[string][]byhand.Params{
		`format = "raw" or a shared storage to scsi1`: {{"scsi1": "thick:1"}},
		"In Proxmox VE, first move it":                {{"scsi1": "thick:1"}, {"delete": "scsi1"}},
		"First apply a cloud_init.drive_storage":      {{"delete": "ide2"}, {"ide2": "thick:cloudinit"}},
		"First apply a storage that both nodes have":  {{"tpmstate0": "thick:1,format=qcow2"}},
	} {
		d := newCheckedVM(t, config(block{"node": "pve1"}))
		storage := byhand.Params{"storage": "thick", "type": "lvm", "vgname": "vg0", "snapshot-as-volume-chain": 1}
		protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/storage", storage, nil))
		d.byHand(t, changes...)
		d.checkEdits(t, config(block{"node": "pve2"}), []checkedEdit{{name: remedy, rejects: remedy}})
	}
}

func TestLiveMigrationNeedsEachSnapshottedDiskReplicated(t *testing.T) {
	t.Parallel()
	base := replicated(block{"power": nil, "disks": block{"scsi1": block{"size_gib": 1, "replicate": false}}})
	d := newCheckedVM(t, base)
	d.snapshot(t, "before")
	d.checkEdits(t, base.With(t, "node", "pve2"), []checkedEdit{
		{name: "running", rejects: volumeIn(d.real(t)["scsi1"]) + " has snapshots and is not replicated"},
		{name: "stopped", edit: block{"power": "stopped"}},
	})
}

func TestMigrationDoesNotRecreateAnotherVMsSeed(t *testing.T) {
	t.Parallel()
	d := newCheckedVM(t, config(block{"node": "pve1"}))
	owner := &device{d.lab.Manage(t, "proxmox_vm"), d.lab}
	owning := seeded(nil, block{"name": "owner", "vmid": 20001, "node": "pve1"})
	mustRun(t, owner.Resource, owning)
	owner.checkEdits(t, owning, []checkedEdit{{name: "its own seed", edit: block{"node": "pve2"}}})

	d.byHand(t, byhand.Params{"ide0": owner.image(t) + ",media=cdrom"})
	d.checkEdits(t, config(block{"node": "pve2"}), []checkedEdit{{name: "another VM's seed", rejects: "have to be ejected first"}})
}

func TestMigrationNamesAMissingStorageFirst(t *testing.T) {
	t.Parallel()
	const missing, remedy = "the target node has no storage first", "Otherwise set storage of the volumes"
	lab := labWithTemplates(t, "9.2")
	vm, template := &device{lab.Manage(t, "proxmox_vm"), lab}, &device{lab.Manage(t, "proxmox_template"), lab}
	vm.moreStorages(t)
	installer := block{"ide0": block{"volume_id": "local:iso/debian-13.1.0-amd64-netinst.iso"}}
	base := config(block{"node": "pve1", "storage": "first", "cdrom": installer})
	mustRun(t, vm.Resource, base)
	vm.checkEdits(t, base, []checkedEdit{{name: "a VM with a local image", edit: block{"node": "pve2"}, rejects: remedy}})

	base = templateOn("first", nil)
	mustRun(t, template.Resource, base)
	template.checkEdits(t, base, []checkedEdit{{name: "a template, whose disks cannot move", edit: block{"node": "pve2"}, rejects: missing, omits: remedy}})
}

func TestMigrationFindsAnOldCloudInitDriveOnTheTargetStorage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.moreStorages(t)
	base := config(block{"node": "pve1", "cloud_init": block{"drive_storage": "files"}})
	mustRun(t, d.Resource, base)
	leave := func(name string) {
		volume := byhand.Params{"vmid": 20000, "filename": name, "size": "4M"}
		protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve2/storage/more-files/content", volume, nil))
	}
	move := block{"node": "pve2", "cloud_init.drive_storage": "more-files"}

	leave("vm-20000-cloudinit.raw")
	d.checkEdits(t, base, []checkedEdit{{name: "in another format", edit: move}})
	leave("vm-20000-cloudinit.qcow2")
	d.checkEdits(t, base, []checkedEdit{{name: "with the same name", edit: move, rejects: "pvesm free more-files:20000/vm-20000-cloudinit.qcow2"}})
}
