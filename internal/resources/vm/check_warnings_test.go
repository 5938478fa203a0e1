package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestAddedImageWarnsOnlyIfTheDiskKeepsItsContents(t *testing.T) {
	t.Parallel()
	const warning = "Adding import_from does not change"
	base := fresh(block{"storage": "local-lvm", "reinstall": block{"trigger": "1"}, "disks": block{
		"scsi0": block{"import_from": image}, "scsi1": block{"size_gib": 4},
	}})
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "an existing disk", edit: block{"disks.scsi1.import_from": image}, warns: warning},
		{name: "a reinstall", edit: block{"disks.scsi1.import_from": image, "reinstall.trigger": "2", "reinstall.erase": []any{"scsi1"}}, warns: "scsi1: replaced by a copy", omits: warning},
		{name: "a replacement", edit: block{"disks.scsi1.import_from": image, "vmid": 20001, "replace": "auto"}, omits: warning},
		{name: "a new disk", edit: block{"disks.scsi2.import_from": image}, omits: "import_from"},
	})
}

func TestAdoptedVMMayNameItsSourcesWithoutAWarning(t *testing.T) {
	t.Parallel()
	d := adoptCheckedVM(t, byhand.Params{"scsi0": "local-lvm:4"})
	d.checkEdits(t, fresh(block{"cpu": block{"cores": 2}}), []checkedEdit{
		{name: "an image", edit: block{"disks.scsi0.import_from": image}, omits: "import_from"},
		{name: "an unknown template", edit: block{"template": protocol.Unknown}, omits: "find no template"},
	})
}

func TestUnknownTemplateWarnsOnlyIfTheLastOneIsGone(t *testing.T) {
	t.Parallel()
	const warning = "may destroy the VM and then find no template"
	d, undecided := newCheckedVM(t, config(nil)), config(block{"template": protocol.Unknown})
	d.checkEdits(t, undecided, []checkedEdit{
		{name: "it exists", omits: warning},
		{name: "the guests cannot be listed", failing: "/cluster/resources", omits: warning},
	})
	protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 9000))
	d.checkEdits(t, undecided, []checkedEdit{
		{name: "it is gone", warns: warning},
		{name: "it is gone, and a new one replaces the VM", edit: block{"replace": "auto"}, warns: warning},
		{name: "a known template", edit: block{"template": 9000}, omits: warning},
	})
}

func TestIOThreadWarnsOnlyWhenThePlanChoosesItOrItsController(t *testing.T) {
	t.Parallel()
	const warning = "iothread has no effect"
	threaded := block{"size_gib": 1, "iothread": true}
	base := config(block{"scsi_controller": "virtio-scsi-pci", "disks": block{"scsi1": threaded}})
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "a new SCSI disk", edit: block{"disks.scsi2": threaded}, warns: "remove iothread from scsi2."},
		{name: "a new VirtIO disk", edit: block{"disks.virtio1": threaded}, omits: warning},
		{name: "a new disk without a thread", edit: block{"disks.scsi2.size_gib": 1}, omits: warning},
		{name: "another shared controller", edit: block{"scsi_controller": "pvscsi"}, warns: "remove iothread from scsi1."},
		{name: "a controller for each disk", edit: block{"scsi_controller": "virtio-scsi-single"}, omits: warning},
		{name: "an unknown controller", edit: block{"scsi_controller": protocol.Unknown}, omits: warning},
	})
}

func TestMissingAddressWarnsOnlyIfTheDriveConfiguresNone(t *testing.T) {
	t.Parallel()
	const login, wait = "has a login, but no address", "waits for an address, but none is configured"
	d, base := newDevice(t, "9.2"), config(block{"cloud_init": block{"user": "ops"}})
	d.checkEdits(t, base, []checkedEdit{
		{name: "a user", warns: login},
		{name: "a key", edit: block{"cloud_init": block{"ssh_keys": []any{vmKey(1)}}}, warns: login},
		{name: "a password", edit: block{"cloud_init": block{"password_wo": "example", "password_wo_version": 1}}, warns: login},
		{name: "no login", edit: block{"cloud_init": nil}, omits: login},
		{name: "an address", edit: block{"cloud_init.interfaces": staticInterface("10.0.0.5")}, omits: login},
		{name: "unknown interfaces", edit: block{"cloud_init.interfaces": protocol.Unknown}, omits: login},
		{name: "a snippet", edit: block{"cloud_init.custom.network": "local:snippets/network.yaml"}, omits: login},
		{name: "Windows", edit: block{"os_type": "win11"}, omits: login},
		{name: "no network device", edit: block{"drop_inherited": []any{"net0"}}, omits: login},
	})
	d.checkEdits(t, config(block{"power": nil, "wait_for": "addresses"}), []checkedEdit{
		{name: "a wait for addresses", warns: wait},
		{name: "a wait for the agent", edit: block{"wait_for": "agent"}, omits: wait},
		{name: "a stopped VM", edit: block{"power": "stopped"}, omits: wait},
		{name: "no drive", edit: block{"drop_inherited": []any{"ide2"}}, omits: wait},
	})
	mustRun(t, d.Resource, config(nil))
	d.checkEdits(t, base, []checkedEdit{{name: "an existing VM", omits: login}})
}

func TestVolumeChainsWarnOnlyOfQcow2Disks(t *testing.T) {
	t.Parallel()
	const warning = "Volume chains need"
	d := newDevice(t, "9.2")
	storage := byhand.Params{"storage": "chained", "type": "dir", "path": "/chained", "content": "images", "snapshot-as-volume-chain": 1}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/storage", storage, nil))
	base := config(block{"machine": block{"type": "pc-q35-9.0"}, "disks": block{"scsi1": block{"storage": "chained", "size_gib": 1, "format": "qcow2"}}})
	d.checkEdits(t, base, []checkedEdit{
		{name: "qcow2", warns: warning},
		{name: "the default of a directory", edit: block{"disks.scsi1.format": nil}, omits: warning},
		{name: "a storage without chains", edit: block{"disks.scsi1.storage": "shared-nfs"}, omits: warning},
	})
	mustRun(t, d.Resource, base)
	d.checkEdits(t, base, []checkedEdit{
		{name: "a later edit", edit: block{"cpu.cores": 1}, omits: warning},
		{name: "unreadable storages", edit: block{"disks.scsi1.size_gib": 2}, failing: "/storage", warns: checksNotMade, omits: warning},
	})
}

func TestWindowsCloneKeepsItsPinnedMachineVersion(t *testing.T) {
	t.Parallel()
	base := config(block{"os_type": "win11", "machine": block{"type": "pc-q35-9.0"}})
	newCheckedVM(t, base).checkEdits(t, base, []checkedEdit{
		{name: "no version", edit: block{"machine.type": "q35"}, warns: "always runs Windows with a fixed version"},
		{name: "a newer version", edit: block{"machine.type": "pc-q35-9.2"}, omits: "pinned machine version"},
		{name: "no machine", edit: block{"machine": nil}, omits: "pinned machine version"},
	})
}

func TestMemoryModulesBindOnlyAVMThatKeepsRunning(t *testing.T) {
	t.Parallel()
	base := config(block{
		"power": nil, "reboot": "auto", "cpu": block{"numa": true}, "hotplug": []any{"memory"}, "memory": block{"mib": 2048}, "reinstall": block{"trigger": "1"},
	})
	d := newCheckedVM(t, base)
	d.checkEdits(t, merged(base, block{"hotplug": []any{"disk"}, "memory": block{"mib": 2100}}), []checkedEdit{
		{name: "it keeps running", rejects: "restarted without memory hotplug"},
		{name: "a stop", edit: block{"power": "stopped"}},
		{name: "an unknown power", edit: block{"power": protocol.Unknown}},
		{name: "a reinstall", edit: block{"reinstall.trigger": "2"}},
		{name: "a replacement", edit: block{"vmid": 20001, "replace": "auto"}},
		{name: "a stop for a move", edit: block{"cloud_init.drive_storage": "local-lvm"}},
		{name: "a possible stop for a move", edit: block{"cloud_init.drive_storage": protocol.Unknown}},
	})
}

func TestSwappedSlotWarnsOnlyOfAnEmptyVolume(t *testing.T) {
	t.Parallel()
	const warning = "will be new and empty"
	d, base := withSAN(t), config(block{"node": "pve1"})
	d.lab.LoginAsRoot(t)
	mustRun(t, d.Resource, base.With(t, "disks.scsi1.size_gib", 1))
	d.checkEdits(t, base, []checkedEdit{
		{name: "a new volume", edit: block{"disks.scsi2.size_gib": 2}, warns: "scsi2 " + warning},
		{name: "an inherited disk", edit: block{"disks.scsi0.size_gib": 4}, omits: warning},
		{name: "an attached volume", edit: block{"disks.scsi2.attach": protocol.Unknown}, omits: warning},
		{name: "a LUN", edit: block{"disks.scsi2.lun": firstLUN}, omits: warning},
		{name: "a host device", edit: block{"disks.scsi2.host_device": "/dev/sdb"}, omits: warning},
	})
}
