package vm_test

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestFormatIsCheckedOnlyOnAUsableStorage(t *testing.T) {
	t.Parallel()
	const unsupported = "does not support the format"
	base := config(block{"storage": "local-lvm", "disks": block{"scsi1": block{"size_gib": 1, "format": "qcow2"}}})
	d := newDevice(t, "9.2")
	containers := byhand.Params{"storage": "containers", "type": "zfspool", "pool": "tank", "content": "rootdir"}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/storage", containers, nil))
	d.checkEdits(t, base, []checkedEdit{
		{name: "the VM's storage", rejects: "local-lvm " + unsupported},
		{name: "the disk's storage", edit: block{"disks.scsi1.storage": "shared-nfs"}},
		{name: "an unknown storage", edit: block{"disks.scsi1.storage": protocol.Unknown}},
		{name: "a missing storage", edit: block{"disks.scsi1.storage": "nowhere"}, rejects: "nowhere", omits: unsupported},
		{name: "a storage without disk images", edit: block{"disks.scsi1.storage": "containers"}, rejects: "containers", omits: unsupported},
	})
}

func TestLiveMoveToLVMOnAnOldMachine(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	for _, name := range []string{"thick", "thicker"} {
		protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/storage", byhand.Params{"storage": name, "type": "lvm", "vgname": name}, nil))
	}
	base := config(block{"power": nil, "machine": block{"type": "pc-q35-9.0"}, "disks": block{
		"scsi1": block{"size_gib": 1, "storage": "local-lvm"},
		"scsi2": block{"size_gib": 1, "storage": "thick"},
		"scsi3": block{"size_gib": 1, "storage": "local-lvm", "aio": "threads"},
	}})
	mustRun(t, d.Resource, base)
	d.checkEdits(t, base, []checkedEdit{
		{name: "from a storage with io_uring", edit: block{"disks.scsi1.storage": "thicker"}, rejects: "The disk uses io_uring"},
		{name: "from a storage without io_uring", edit: block{"disks.scsi2.storage": "thicker"}},
		{name: "with another aio mode", edit: block{"disks.scsi3.storage": "thicker"}},
		{name: "with a stop", edit: block{"disks.scsi1.storage": "thicker", "power": "stopped"}},
		{name: "to a storage with io_uring", edit: block{"disks.scsi1.storage": "local-zfs"}},
	})
}

func TestUnknownVolumeLocationMayStopTheVM(t *testing.T) {
	t.Parallel()
	bare := fresh(block{"power": nil, "reboot": "auto", "storage": "local-lvm", "disks": blankDisk})
	equipped := merged(bare, block{"tpm": block{"storage": "local-lvm"}, "cloud_init": block{"user": "ops"}})
	withNeither, withBoth := newCheckedVM(t, bare), newCheckedVM(t, equipped)
	const warning = "The place of a volume is unknown until apply"
	for _, path := range []string{"tpm", "tpm.storage", "cloud_init.drive_slot", "cloud_init.drive_storage"} {
		edit := block{path: protocol.Unknown}
		withBoth.checkEdits(t, equipped, []checkedEdit{{name: path + " of an existing volume", edit: edit, warns: warning}})
		withNeither.checkEdits(t, bare, []checkedEdit{{name: path + " of a new volume", edit: edit, omits: warning}})
	}
}

func TestChangedStorageNamesOnlyVolumesThatCertainlyStay(t *testing.T) {
	t.Parallel()
	const disks, drive = "Only new disks are created", "its cloud-init drive ide2 on local-lvm"
	base := config(block{"storage": "local-lvm"})
	newCheckedVM(t, base).checkEdits(t, base.With(t, "storage", "local-zfs"), []checkedEdit{
		{name: "a known storage", warns: drive},
		{name: "an unknown storage", edit: block{"storage": protocol.Unknown}, omits: disks},
		{name: "another edit", edit: block{"storage": "local-lvm", "cpu.cores": 1}, omits: disks},
		{name: "a replacement", edit: block{"vmid": 20001, "replace": "auto"}, omits: disks},
		{name: "the drive has its own storage", edit: block{"cloud_init.drive_storage": "local-lvm"}, warns: "To move a disk", omits: drive},
		{name: "the disk has its own storage", edit: block{"disks.scsi0.storage": "local-lvm"}, warns: drive, omits: "To move a disk"},
		{name: "an unknown cloud_init", edit: block{"cloud_init": protocol.Unknown}, warns: disks, omits: drive},
		{name: "a seed displaces the drive", edit: block{"seed": block{"storage": "seeds", "user_data": script}}, warns: disks, omits: drive},
	})
}

func TestOnlyANewLinkedCloneRejectsAStorage(t *testing.T) {
	t.Parallel()
	d, base, edit := newDevice(t, "9.2"), config(block{"linked_clone": true}), block{"storage": "local-lvm"}
	d.checkEdits(t, base, []checkedEdit{{name: "new", edit: edit, rejects: "storage cannot be set for a linked clone"}})
	mustRun(t, d.Resource, base)
	d.checkEdits(t, base, []checkedEdit{{name: "existing", edit: edit}})
}

func TestRoomForACloneWaitsForUnknownValues(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	storage, free := d.thickStorage(t, "lvm")
	d.template(t, 9002, byhand.Params{"scsi0": storage + ":" + strconv.Itoa(free*2/3)})
	d.checkEdits(t, config(block{"template": 9002}), []checkedEdit{
		{name: "another node", edit: block{"node": "pve2"}, rejects: "has no room"},
		{name: "another node and an unknown storage", edit: block{"node": "pve2", "storage": protocol.Unknown}},
	})
	const beside = "to pve1: its storage has no room"
	placed := config(block{"template": 9002, "placement": "spread", "allowed_nodes": []any{"pve1", "pve2"}})
	d.wantPlanError(t, placed, beside)
	d.checkEdits(t, placed, []checkedEdit{
		{name: "a choice of nodes and an unknown storage", edit: block{"storage": protocol.Unknown}, omits: beside},
		{name: "a choice of nodes and an unknown linked_clone", edit: block{"linked_clone": protocol.Unknown}, omits: beside},
	})
}

func TestDisabledStorageIsRejectedOnlyForANewDisk(t *testing.T) {
	t.Parallel()
	base := config(block{"storage": "local-zfs", "disks": block{"scsi1": block{"size_gib": 1}}})
	d := newCheckedVM(t, base)
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, "/storage/local-zfs", byhand.Params{"disable": 1}, nil))
	d.checkEdits(t, base, []checkedEdit{
		{name: "another edit", edit: block{"description": "new"}},
		{name: "a new disk", edit: block{"disks.scsi2.size_gib": 1}, rejects: "local-zfs"},
	})
}

func TestChangedStorageOfAnUnfinishedVMWarnsUnlessItMigrates(t *testing.T) {
	t.Parallel()
	const stays = "Changing storage does not move existing disks"
	d := newDevice(t, "9.2")
	base := config(block{"storage": "local-lvm", "node": "pve1", "power": "running"})
	d.createUntilStart(t, base)
	d.Tainted = false
	storage := d.lab.DiskStorage("dir")
	next := base.With(t, "storage", storage)
	d.wantOutcomes(t, planOutcomes{
		"same node":    {config: next, verb: protocol.Update, says: stays},
		"another node": {config: next.With(t, "node", "pve2"), verb: protocol.Update, omits: stays},
	})
	mustRun(t, d.Resource, next.With(t, "node", "pve2"))
	if disk := d.real(t)["scsi0"]; !strings.HasPrefix(disk, storage+":") {
		t.Errorf("scsi0 is %s, want it on %s", disk, storage)
	}
}
