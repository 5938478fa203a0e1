package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestNodeChecksAcceptWhatTheRunCreates(t *testing.T) {
	t.Parallel()
	storage := checkedDependency{"proxmox_storage", block{
		"name": "nas", "content": []any{"iso", "snippets"}, "nfs": block{"server": "10.99.0.250", "export": "/export/nas"},
	}}
	model := checkedDependency{"proxmox_cpu_model", block{"name": "fleet", "reported_model": "EPYC-Rome"}}
	newDevice(t, "9.2").checkEdits(t, config(nil), []checkedEdit{
		{name: "an image on a missing storage", edit: block{"cdrom.ide0.volume_id": "nas:iso/a.iso"}, rejects: `"nas"`},
		{name: "an image on a planned storage", edit: block{"cdrom.ide0.volume_id": "nas:iso/a.iso"}, dependency: storage},
		{name: "a snippet on a missing storage", edit: block{"cloud_init.custom.user": "nas:snippets/a.yaml"}, rejects: `"nas"`},
		{name: "a snippet on a planned storage", edit: block{"cloud_init.custom.user": "nas:snippets/a.yaml"}, dependency: storage},
		{name: "a planned CPU model", edit: block{"cpu.type": "custom-fleet"}, dependency: model, omits: "no CPU type"},
		{name: "another CPU model", edit: block{"cpu.type": "custom-other"}, dependency: model, rejects: "no CPU type"},
	})
}

func TestMdevOnAPlannedMapping(t *testing.T) {
	t.Parallel()
	const warning = "gpu is not mediated"
	mapping := func(mediated any) checkedDependency {
		return checkedDependency{"proxmox_pci_mapping", block{"name": "gpu", "mediated": mediated, "devices": protocol.Unknown}}
	}
	base := config(block{"pci": block{"hostpci0": block{"mapping": "gpu", "mdev": "nvidia-63"}}})
	newDevice(t, "9.2").checkEdits(t, base, []checkedEdit{
		{name: "not mediated", dependency: mapping(false), warns: warning},
		{name: "no mdev", edit: block{"pci.hostpci0.mdev": nil}, dependency: mapping(false), omits: warning},
		{name: "an unknown mdev", edit: block{"pci.hostpci0.mdev": protocol.Unknown}, dependency: mapping(false), omits: warning},
		{name: "mediated", dependency: mapping(true), omits: warning},
		{name: "unknown", dependency: mapping(protocol.Unknown), omits: warning},
	})
}

func TestInheritedFileIsMissingOnlyWithProof(t *testing.T) {
	t.Parallel()
	const iso, noImage, noSnippet = "local:iso/tools.iso", "inherited ISO image is missing", "inherited snippet is missing"
	const files = "/nodes/pve1/storage/local/content"
	d := newDevice(t, "9.2")
	protocol.Must(t, d.lab.Hand.UploadImage(t.Context(), "pve1", iso, []byte("tools")))
	d.template(t, 9002, byhand.Params{
		"scsi0": "local-lvm:1", "ide0": iso + ",media=cdrom", "ide2": "local-lvm:cloudinit", "cicustom": "user=local:snippets/gone.yaml",
	})
	protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", iso))
	download := checkedDependency{"proxmox_image", block{
		"node": "pve1", "storage": "local", "content": "iso", "file_name": "tools.iso", "url": protocol.Unknown, "checksum": protocol.Unknown,
	}}
	base := config(block{"template": 9002})
	d.checkEdits(t, base, []checkedEdit{
		{name: "the image is not listed", warns: noImage},
		{name: "the run downloads the image", dependency: download, warns: noSnippet, omits: noImage},
		{name: "the VM is to start", edit: block{"power": nil}, rejects: noImage, omits: noSnippet},
		{name: "an earlier check fails", edit: block{"storage": "nowhere"}, rejects: "nowhere", omits: "is missing"},
		{name: "an unknown image is inserted", edit: block{"cdrom.ide0.volume_id": protocol.Unknown}, omits: noImage},
		{name: "the drive is emptied", edit: block{"cdrom.ide0.volume_id": "none"}, omits: noImage},
		{name: "another snippet is missing", edit: block{"cloud_init.custom.user": "local:snippets/a.yaml"}, rejects: "There is no snippet", omits: noSnippet},
		{name: "no drive reads the snippet", edit: block{"drop_inherited": []any{"ide2"}}, omits: noSnippet},
		{name: "the list fails", failing: files, warns: checksNotMade, omits: "is missing"},
		{
			name: "the list is forbidden", edit: block{"cloud_init.custom.vendor": "local:snippets/vendor.yaml"},
			failing: files, status: http.StatusForbidden, omits: "snippet",
		},
	})
	mustRun(t, d.Resource, base)
	d.checkEdits(t, base, []checkedEdit{{name: "an existing VM", edit: block{"cpu.cores": 2}, omits: "is missing"}})
}

func TestCPUCountIsNotJudgedWithoutTheNodesProcessors(t *testing.T) {
	t.Parallel()
	d, large := newDevice(t, "9.2"), config(block{"power": nil, "cpu": block{"cores": 9}})
	d.checkEdits(t, large, []checkedEdit{
		{name: "one too many", rejects: "has 8 processors, not 9"},
		{name: "a stopped VM", edit: block{"power": "stopped"}},
		{name: "sockets of the inherited cores", edit: block{"cpu": block{"sockets": 5}}, rejects: "has 8 processors, not 10"},
		{name: "all processors", edit: block{"cpu.cores": 8}},
	})
	d.restrict(t, map[string]string{"/vms": vmPrivileges + " VM.Config.CPU"})
	d.checkEdits(t, large, []checkedEdit{{name: "a token without Sys.Audit"}})
}

func TestStartChecksWaitForUnknownValues(t *testing.T) {
	t.Parallel()
	const cached = "Native I/O does not work"
	native := block{"size_gib": 1, "storage": "local-lvm", "aio": "native", "cache": "writeback"}
	d, base := newDevice(t, "9.3"), fresh(block{"power": nil, "disks": blankDisk})
	for _, each := range []checkedEdit{
		{name: "native I/O", edit: block{"disks.scsi0": native}, rejects: cached},
		{name: "the snapshot option", edit: block{"disks.scsi0.snapshot": true}, rejects: "older than 10.0"},
		{name: "a removed watchdog", edit: block{"watchdog.model": "ib700"}, rejects: "does not support the watchdog ib700"},
	} {
		undecided := checkedEdit{name: each.name + " on an unknown node", edit: merged(each.edit, block{"node": protocol.Unknown}), omits: checksNotMade}
		d.checkEdits(t, base, []checkedEdit{each, undecided})
	}
	d.lab.LoginAsRoot(t)
	d.checkEdits(t, base, []checkedEdit{
		{name: "native I/O on an unknown storage", edit: block{"disks.scsi0": native, "disks.scsi0.storage": protocol.Unknown}},
		{
			name: "native I/O on a host device", edit: block{"disks.scsi1": block{"host_device": "/dev/sdb", "aio": "native", "cache": "writeback"}},
			rejects: cached,
		},
		{name: "a burst without a limit", edit: block{"disks.scsi0.limits": block{"iops_max": 200}}, rejects: "iops_max needs iops"},
		{name: "a burst with an unknown limit", edit: block{"disks.scsi0.limits": block{"iops_max": 200, "iops": protocol.Unknown}}},
	})
}

func TestOldWatchdogBlocksOnlyItsOwnEdits(t *testing.T) {
	t.Parallel()
	base := config(block{"watchdog": block{"model": "ib700"}})
	d := newCheckedVM(t, base)
	protocol.Must(t, d.lab.Faults().UpgradeTo93())
	d.checkEdits(t, base, []checkedEdit{
		{name: "its action", edit: block{"watchdog.action": "poweroff"}, rejects: "does not support the watchdog ib700"},
		{name: "another setting", edit: block{"cpu.cores": 1}},
	})
}
