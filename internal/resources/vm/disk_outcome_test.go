package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestPlanOfANewVMWithoutAStorage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := fresh(block{"cloud_init": block{}})
	withDisk := base.With(t, "disks.scsi0.size_gib", 1)
	d.wantOutcomes(t, planOutcomes{
		"cloud-init drive":                 {config: base, verb: protocol.Refused, says: "The cloud-init drive needs a storage"},
		"drive_storage":                    {config: base.With(t, "cloud_init.drive_storage", "local-lvm"), verb: protocol.Create},
		"unknown storage":                  {config: base.With(t, "storage", protocol.Unknown), verb: protocol.Create},
		"unknown disks":                    {config: base.With(t, "disks", protocol.Unknown), verb: protocol.Create},
		"disk":                             {config: withDisk, verb: protocol.Refused, says: "The new volume needs a storage", omits: "drive needs a storage"},
		"disk on the VM's unknown storage": {config: withDisk.With(t, "storage", protocol.Unknown), verb: protocol.Create},
		"disk on its own unknown storage":  {config: withDisk.With(t, "disks.scsi0.storage", protocol.Unknown), verb: protocol.Create},
	})
}

// The storage local takes no disks, so a plan that expects a disk there fails.
func TestPlanOfADiskThatMayAvoidTheDefaultStorage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.lab.Reconfigure(t, block{"defaults": block{"storage": "local"}})
	base := fresh(block{"disks": block{"scsi0": block{"size_gib": 1}}})
	d.wantOutcomes(t, planOutcomes{
		"default": {config: base, verb: protocol.Refused, says: "images"},
		"unknown": {config: base.With(t, "disks.scsi0.storage", protocol.Unknown), verb: protocol.Create},
	})
}

func TestPlanOfADiskThatFollowsAnUnknownBootDisk(t *testing.T) {
	t.Parallel()
	base := config(block{"disks": block{"scsi0": block{"storage": "local-zfs"}, "scsi1": block{"size_gib": 1}}})
	for name, unknown := range map[string][]string{
		"storage":  {"disks.scsi0.storage"},
		"template": {"template"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.lab.Reconfigure(t, block{"defaults": block{"storage": "local-lvm"}})
			d.runAsPredicted(t, protocol.Step{Config: base, Unknown: unknown})
			if disk := d.real(t)["scsi1"]; !strings.HasPrefix(disk, "local-zfs:") {
				t.Errorf("scsi1 is %s, want it on the storage of the boot disk", disk)
			}
		})
	}
}

func TestPlanOfADiskAddedToAnUnknownStorage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	mustRun(t, d.Resource, config(nil))
	added := config(block{"storage": "local-zfs", "disks": block{"scsi1": block{"size_gib": 1}}})
	d.runAsPredicted(t, protocol.Step{Config: added, Unknown: []string{"storage"}})
}

func TestPlanOfADiskImage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	from := func(image any) block {
		return fresh(block{"storage": "local-lvm", "replace": "auto", "disks": block{"scsi0": block{"import_from": image}}})
	}
	newStorage := d.besideInLab(t, "proxmox_storage").plannedFirst(block{
		"name": "later", "content": []any{"import", "images"}, "dir": block{"path": "/srv/later"},
	})
	const ova = "local:import/app.ova/disk.vmdk"
	d.wantOutcomes(t, planOutcomes{
		"image on a new storage": {config: from("later:import/a.qcow2"), first: newStorage, verb: protocol.Create, omits: "a.qcow2"},
		"OVA on a new storage": {
			config: from("later:import/app.ova/disk.vmdk"), first: newStorage,
			verb: protocol.Create, omits: "app.ova",
		},
		"missing OVA": {config: from(ova), verb: protocol.Refused, says: "There is no image local:import/app.ova on node pve1"},
		"unreadable image": {
			config: from(image), failing: ".*/local/content.*",
			verb: protocol.Refused, says: "look up " + image, omits: "There is no image",
		},
		"unreadable OVA": {
			config: from(ova), failing: ".*/local/content.*",
			verb: protocol.Refused, says: "look up local:import/app.ova", omits: "There is no image",
		},
		"unreadable storages": {
			config: from(image), failing: "/nodes/pve1/storage",
			verb: protocol.Refused, says: "injected", omits: "There is no image",
		},
	})

	mustRun(t, d.Resource, from(image))
	d.wantOutcomes(t, planOutcomes{
		"unknown image":         {config: from(protocol.Unknown), verb: protocol.NoOp, says: "may force replacement"},
		"no template becomes 0": {config: from(image).With(t, "template", 0), verb: protocol.Refused, says: "template"},
	})
}

func TestPlanOfADiskFromAnOVA(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "8.4")
	upload := func(storage string) func(*testing.T) {
		return d.besideInLab(t, "proxmox_image").plannedFirst(block{
			"node": "pve1", "storage": storage, "content": "import", "file_name": "app.ova", "source_file": protocol.Unknown,
		})
	}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, "/storage/shared-nfs", byhand.Params{"content": "images,import"}, nil))
	base := config(block{"node": "pve1"})
	from := func(storage string) block {
		return base.With(t, "disks.scsi1.import_from", storage+":import/app.ova/disk.vmdk")
	}
	d.wantOutcomes(t, planOutcomes{
		"new VM": {config: from("shared-nfs"), first: upload("shared-nfs"), verb: protocol.Create},
		"storage without disks": {
			config: from("local"), first: upload("local"),
			verb: protocol.Refused, says: "local does not allow the content type images",
		},
	})
	mustRun(t, d.Resource, base)
	d.wantOutcomes(t, planOutcomes{
		"existing VM": {
			config: from("shared-nfs"), first: upload("shared-nfs"),
			verb: protocol.Refused, says: "requires Proxmox VE 9.2",
		},
		"replaced VM": {config: from("shared-nfs").With(t, "vmid", 20001).With(t, "replace", "auto"), first: upload("shared-nfs"), verb: protocol.Replace},
	})
}

func TestPlanOfUnknownCertificates(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.wantOutcomes(t, planOutcomes{
		"unknown keys": {
			config: secureBoot("2023k", nil).With(t, "efi_disk.pre_enrolled_keys", protocol.Unknown),
			verb:   protocol.Create,
		},
		"disk without keys": {
			config: secureBoot(protocol.Unknown, nil).With(t, "efi_disk.pre_enrolled_keys", false),
			verb:   protocol.Create,
		},
		"unknown template": {config: secureBoot("2023k", block{"template": protocol.Unknown, "node": "pve1"}), verb: protocol.Create},
	})
	running := block{"power": "running"}
	mustRun(t, d.Resource, config(running))
	d.wantOutcomes(t, planOutcomes{
		"pending disk": {config: secureBoot(protocol.Unknown, running), verb: protocol.Update},
		"pending disk with known ones": {
			config: secureBoot("2023k", running),
			verb:   protocol.Refused, says: "the EFI disk is pending",
		},
	})
	mustRun(t, d.Resource, secureBoot(nil, running))
	d.wantOutcomes(t, planOutcomes{
		"pending disk of a VM that stops": {config: secureBoot("2023k", nil), verb: protocol.Refused, says: "the EFI disk is pending"},
	})
}

func TestPlanOfCertificatesWarnsOfBitLocker(t *testing.T) {
	t.Parallel()
	const efiDisk = "local-lvm:1,efitype=4m,pre-enrolled-keys=1"
	d := newDevice(t, "9.2")
	d.template(t, 9500, byhand.Params{"bios": "ovmf", "scsi0": "local-lvm:1", "efidisk0": efiDisk})
	d.template(t, 9501, byhand.Params{"bios": "ovmf", "scsi0": "local-lvm:1", "efidisk0": efiDisk, "tpmstate0": "local-lvm:1,version=v2.0"})
	d.wantOutcomes(t, planOutcomes{
		"clone without a TPM": {config: secureBoot("2023k", block{"template": 9500}), verb: protocol.Create, omits: "BitLocker"},
		"clone with a TPM":    {config: secureBoot("2023k", block{"template": 9501}), verb: protocol.Create, says: "BitLocker"},
	})
	mustRun(t, d.Resource, secureBoot(nil, nil))
	d.wantOutcomes(t, planOutcomes{
		"may be enrolled": {config: secureBoot(protocol.Unknown, nil), verb: protocol.Update, says: "BitLocker"},
	})
	mustRun(t, d.Resource, secureBoot("2023k", nil))
	d.wantOutcomes(t, planOutcomes{
		"are enrolled": {config: secureBoot(protocol.Unknown, nil), verb: protocol.Update, omits: "BitLocker"},
		"disk is moved": {
			config: secureBoot("2023k", nil).With(t, "efi_disk.storage", "local-zfs"),
			verb:   protocol.Update, omits: "BitLocker",
		},
	})
}

func TestPlanOfALUNThatAVMHas(t *testing.T) {
	t.Parallel()
	const inUse = "Cannot attach a LUN that is in use"
	d := withSAN(t)
	mustRun(t, d.Resource, onLUN(nil, nil))
	other := onLUN(nil, block{"name": "other", "vmid": 20001})
	d.besideInLab(t, "proxmox_vm").wantOutcomes(t, planOutcomes{
		"another VM":           {config: other, verb: protocol.Refused, says: inUse},
		"may be shared":        {config: other.With(t, "disks.scsi1.shared", protocol.Unknown), verb: protocol.Create},
		"may be the successor": {config: other.With(t, "name", protocol.Unknown), verb: protocol.Create},
	})
	d.wantOutcomes(t, planOutcomes{
		"second slot": {config: onLUN(nil, nil).With(t, "disks.scsi2.lun", firstLUN), verb: protocol.Refused, says: inUse},
	})
	d.stateFromImport(t, "proxmox_vm", "20000")
	edited := block{"description": "imported"}
	d.wantOutcomes(t, planOutcomes{
		"imported size": {config: onLUN(block{"size_gib": 1}, edited), verb: protocol.Update},
		"imported size of another LUN": {
			config: onLUN(block{"lun": secondLUN, "size_gib": 1}, edited),
			verb:   protocol.Refused, says: "the disk is an iSCSI LUN",
		},
		"other size": {config: onLUN(block{"size_gib": 2}, edited), verb: protocol.Refused, says: "the disk is an iSCSI LUN"},
	})
}

func TestPlanOfALUNInTheSlotOfADisk(t *testing.T) {
	t.Parallel()
	const taken = "scsi0 already has another disk"
	d := withSAN(t)
	clone := config(block{"node": "pve1", "power": "running"})
	d.createUntilStart(t, clone)
	d.wantOutcomes(t, planOutcomes{
		"unfinished clone": {config: clone.With(t, "disks.scsi0.lun", firstLUN), verb: protocol.Refused, says: taken},
	})

	unmanagedDisk(t, d, 100, "local-lvm")
	restored := fresh(block{"name": "restored", "vmid": 20001, "restore_from": d.backUp(t, 100)})
	other := d.besideInLab(t, "proxmox_vm")
	mustRun(t, other.Resource, restored)
	other.wantOutcomes(t, planOutcomes{
		"finished restore": {config: restored.With(t, "disks.scsi0.lun", firstLUN), verb: protocol.Refused, says: taken},
	})
}

func TestPlanOfAMigrationWithALocalImage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := config(block{"node": "pve1", "cdrom": block{"ide0": block{"volume_id": "local:iso/debian-13.1.0-amd64-netinst.iso"}}})
	mustRun(t, d.Resource, config(block{"node": "pve1"}))
	d.byHand(t, byhand.Params{"ide0": "local:iso/debian-13.1.0-amd64-netinst.iso,media=cdrom"})
	moved := base.With(t, "node", "pve2")
	d.wantOutcomes(t, planOutcomes{
		"image stays":      {config: moved, verb: protocol.Refused, says: `Set volume_id = "none"`},
		"image is ejected": {config: moved.With(t, "cdrom.ide0.volume_id", "none"), verb: protocol.Update},
		"unknown drives":   {config: moved.With(t, "cdrom", protocol.Unknown), verb: protocol.Update},
		"inserted after the refresh": {
			config: moved.With(t, "cdrom", nil), noRefresh: true,
			verb: protocol.Refused, says: `Set volume_id = "none"`,
		},
	})
}

// Only a new VM without a template gets the provider's SCSI controller.
func TestPlanOfAControllerThatIsNotConfigured(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := fresh(block{"storage": "local-lvm", "disks": block{"scsi0": block{"import_from": image}}})
	d.runAsPredicted(t, protocol.Step{Config: base})
	d.byHand(t, byhand.Params{"scsihw": "lsi"})
	d.runAsPredicted(t, protocol.Step{Config: base.With(t, "disks.scsi1.size_gib", 1)})
	d.has(t, map[string]string{"scsihw": "lsi"})

	mustRun(t, d.Resource, nil)
	d.template(t, 9500, byhand.Params{"scsi0": "local-lvm:1", "scsihw": "pvscsi"})
	d.runAsPredicted(t, protocol.Step{Config: config(block{"template": 9500})})
	d.has(t, map[string]string{"scsihw": "pvscsi"})
}
