package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func (d *device) wantCloudInitDrive(t *testing.T, slot, storage string) {
	t.Helper()
	var drives []string
	for key, value := range d.real(t) {
		if strings.Contains(value, "vm-20000-cloudinit") {
			drives = append(drives, key+"="+value)
		}
	}
	if len(drives) != 1 || !strings.HasPrefix(drives[0], slot+"="+storage+":") {
		t.Errorf("the cloud-init drives are %v, want one in %s on %s", drives, slot, storage)
	}
}

func TestCloudInitDriveSlotAndStorage(t *testing.T) {
	t.Parallel()
	for name, base := range map[string]block{"clone": config(nil), "image": fresh(block{"disks": block{"scsi0": block{"storage": "shared-nfs", "import_from": cloudImage}}})} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			at := func(slot, storage any, power string) block {
				return merged(base, block{"power": power, "stop": block{"shutdown_timeout": "0s"}, "cloud_init": block{"user": "ops", "drive_slot": slot, "drive_storage": storage}})
			}
			d.wantPlanError(t, at("scsi0", nil, "stopped"), "Choose a free slot")
			d.wantPlanError(t, at(nil, "nowhere", "stopped"), "nowhere")
			d.apply(t, at("scsi1", "local-lvm", "running"))
			d.wantCloudInitDrive(t, "scsi1", "local-lvm")

			d.wantPlanError(t, at("sata1", nil, "running"), "Cannot move the cloud-init drive while VM 20000 is running")
			d.apply(t, at("sata1", nil, "stopped"))
			d.wantCloudInitDrive(t, "sata1", "local-lvm")
			d.apply(t, at(nil, "shared-nfs", "stopped"))
			d.wantCloudInitDrive(t, "sata1", "shared-nfs")

			protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/qemu/20000/config", byhand.Params{"delete": "sata1"}, nil))
			d.lab.NextRun(t)
			d.apply(t, at(nil, "shared-nfs", "stopped"))
			d.wantCloudInitDrive(t, "ide2", "shared-nfs")
		})
	}
}

func TestEFIDiskFormat(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	efi := func(storage, format string) block {
		return config(block{"bios": "ovmf", "efi_disk": block{"storage": storage, "format": format}})
	}
	d.wantPlanError(t, efi("local-lvm", "qcow2"), "does not support the format qcow2")
	for _, format := range []string{"qcow2", "raw"} {
		d.apply(t, efi("shared-nfs", format))
		if disk := d.real(t)["efidisk0"]; !strings.HasSuffix(volumeIn(disk), "."+format) {
			t.Errorf("the EFI disk is %s, want %s", disk, format)
		}
	}
}

func TestSMBIOSKeepsTheUUID(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	with := func(serial string) block {
		return fresh(block{"boot_order": []any{"scsi0"}, "smbios": block{"serial": serial}, "disks": blankDisk})
	}
	d.apply(t, with("abc"))
	uuid := uuidOf(d.real(t)["smbios1"])
	d.apply(t, with("def"))
	if after := uuidOf(d.real(t)["smbios1"]); uuid == "" || after != uuid {
		t.Errorf("the UUID was %q and is %q, want it set and unchanged", uuid, after)
	}

	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/qemu/20000/config", byhand.Params{"smbios1": "base64=1,serial=ZGVm"}, nil))
	d.lab.NextRun(t)
	d.Refresh(t)
	d.WantEmpty(t, with("def"))
	d.apply(t, with("ghi"))
}

var blankDisk = block{"scsi0": block{"storage": "local-lvm", "size_gib": 1}}

func TestBlankVM(t *testing.T) {
	t.Parallel()
	d, blank := newDevice(t, "9.2"), fresh(block{"disks": blankDisk})
	if diagnostics := d.try(t, blank); len(diagnostics) != 1 || len(diagnostics.Errors()) > 0 || diagnostics[0].Summary != "The VM has no system to boot" {
		t.Fatal(diagnostics)
	}
	d.apply(t, blank)

	clone := newDevice(t, "9.2")
	clone.apply(t, config(nil))
	// With -replace, Terraform first plans an update, in which the disk must not shrink.
	blank = fresh(block{"disks": block{"scsi0": block{"storage": "local-lvm", "size_gib": 3}}})
	first, diagnostics := clone.Plan(t, blank)
	if first == nil {
		t.Fatal(diagnostics)
	}
	_, diagnostics = first.Successor(t, blank)
	diagnostics.Errors().WantContains(t, "the new one would have no operating system")
}

// A new volume without a storage follows the boot disk to the storage that it is moved to.
func TestFormatIsCheckedOnTheBootDisksNewStorage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	moved := config(block{"disks": block{"scsi0": block{"storage": "local-lvm"}}, "efi_disk": block{"format": "qcow2"}})
	d.wantPlanError(t, moved, "Storage local-lvm does not support the format qcow2")
	d.apply(t, config(nil))
	d.wantPlanError(t, moved, "Storage local-lvm does not support the format qcow2")
}

func TestPendingCloudInitDrive(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	running := fresh(block{"power": "running", "disks": block{"scsi0": block{"storage": "shared-nfs", "import_from": cloudImage}}})
	d.apply(t, running)
	for _, user := range []string{"one", "two"} {
		with := merged(running, block{"cloud_init": block{"user": user, "drive_slot": "ide2"}})
		if errors := d.Apply(t, with).Errors(); len(errors) != 0 {
			t.Fatal(errors)
		}
		d.WantEmpty(t, with)
	}
	d.wantCloudInitDrive(t, "ide2", "shared-nfs")
}

func TestCloudInitDriveOfAProtectedVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	at := func(slot string, protected bool) block {
		return config(block{"storage": "local-lvm", "protection": protected, "cloud_init": block{"drive_slot": slot}})
	}
	d.apply(t, at("ide2", true))
	d.wantPlanError(t, at("scsi1", true), "ide2", "protected")
	d.apply(t, at("scsi1", false))
	d.wantCloudInitDrive(t, "scsi1", "local-lvm")
}
