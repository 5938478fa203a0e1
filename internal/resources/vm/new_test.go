package vm_test

import (
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const image = "local:import/debian-13-genericcloud-amd64.qcow2" // Its disk has 3 GiB.

// fresh configures a VM without a template, on pve1.
func fresh(attributes block) block {
	all := config(attributes)
	all["template"], all["node"] = nil, "pve1"
	return all
}

// TestNewFromImage checks that the disk is a copy of the image with the configured size, and that
// the VM boots from it.
func TestNewFromImage(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d := newDevice(t, version)
		disks := func(size any) block {
			return fresh(block{
				"disks":      block{"scsi0": block{"import_from": image, "storage": "shared-nfs", "format": "qcow2", "size_gib": size, "discard": true}},
				"network":    block{"net0": block{"bridge": "vmbr0"}},
				"cloud_init": block{"user": "ops", "upgrade": false, "password_wo": "secret", "password_wo_version": 1},
				"tags":       []any{"b", "a"}, "description": "words",
			})
		}
		d.apply(t, disks(nil))
		d.has(t, map[string]string{
			"scsi0": "shared-nfs:20000/vm-20000-disk-0.qcow2,discard=on,iothread=1,size=3G", "scsihw": "virtio-scsi-single", "boot": "order=scsi0;ide2;net0",
			"ide2": "shared-nfs:20000/vm-20000-cloudinit.qcow2,media=cdrom", "tags": "a;b", "ciuser": "ops", "ciupgrade": "0", "ostype": "l26",
		})
		d.apply(t, disks(4.0))
		if disk := d.real(t)["scsi0"]; !strings.HasSuffix(disk, "size=4G") {
			t.Errorf("scsi0 is %s", disk)
		}
		d.wantPlanError(t, disks(3.0), "scsi0 is larger than configured")
		if vm := d.State["disks"].(block)["scsi0"].(block); vm["import_from"] != image || d.State["template"] != nil || d.State["scsi_controller"] != nil {
			t.Errorf("the state has template %v, scsi_controller %v and scsi0 %v, want null, null and the configured import_from", d.State["template"], d.State["scsi_controller"], vm)
		}
	})
}

// TestNewWindows creates a VM that is installed from an ISO image, with everything that Windows
// requires.
func TestNewWindows(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	protocol.Must(t, d.lab.Hand.UploadImage(t.Context(), "pve1", "local:iso/windows.iso", []byte("windows")))
	protocol.Must(t, d.lab.Hand.UploadImage(t.Context(), "pve1", "local:iso/virtio.iso", []byte("drivers")))
	windows := fresh(block{
		"storage": "local-lvm", "os_type": "win11", "bios": "ovmf", "machine": block{"type": "q35"}, "scsi_controller": "virtio-scsi-pci",
		"efi_disk": block{"type": "4m", "pre_enrolled_keys": true}, "tpm": block{"version": "v2.0"},
		"disks":      block{"scsi0": block{"size_gib": 80.0}},
		"cdrom":      block{"ide0": block{"volume_id": "local:iso/windows.iso"}, "ide1": block{"volume_id": "local:iso/virtio.iso"}},
		"network":    block{"net0": block{"bridge": "vmbr0"}},
		"boot_order": []any{"ide0", "scsi0"},
	})
	d.apply(t, windows)
	d.has(t, map[string]string{
		"efidisk0": "local-lvm:vm-20000-disk-0,efitype=4m,pre-enrolled-keys=1,size=4M", "scsi0": "local-lvm:vm-20000-disk-1,size=80G",
		"tpmstate0": "local-lvm:vm-20000-disk-2,size=4M,version=v2.0", "boot": "order=ide0;scsi0", "machine": "pc-q35-10.0+pve1",
		"ide0": "local:iso/windows.iso,media=cdrom,size=7", "scsihw": "virtio-scsi-pci",
	})
	// After the installation the images are removed.
	delete(windows, "cdrom")
	delete(windows, "boot_order")
	d.apply(t, windows)
	d.has(t, map[string]string{"ide0": "", "ide1": "", "machine": "pc-q35-10.0+pve1"})
}

// TestDiskFromImage adds disks to an existing VM that are copies of an image and of another VM's
// disk.
func TestDiskFromImage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(nil))
	disks := block{
		"scsi1": block{"import_from": image, "size_gib": 5.0, "storage": "local-lvm", "backup": false},
		"scsi2": block{"import_from": "shared-nfs:9000/base-9000-disk-0.raw"},
	}
	d.apply(t, config(block{"disks": disks}))
	d.has(t, map[string]string{"scsi1": "local-lvm:vm-20000-disk-0,backup=0,iothread=1,size=5G", "scsi2": "shared-nfs:20000/vm-20000-disk-1.qcow2,iothread=1,size=3G"})

	// Removing import_from has no effect.
	disks["scsi2"] = block{}
	d.apply(t, config(block{"disks": disks}))
	disks["scsi1"].(block)["import_from"] = "local:import/other.qcow2"
	plan, diagnostics := d.Plan(t, config(block{"disks": disks, "replace": "auto"}))
	if plan == nil || len(plan.Replace) == 0 {
		t.Errorf("changing the image does not force replacement: %v", diagnostics)
	}
}

// TestInvalidNewVMIsRejected covers the errors that can be detected before a VM without a template is created.
func TestInvalidNewVMIsRejected(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	scsi0 := func(disk block) block { return fresh(block{"disks": block{"scsi0": disk}}) }
	nowhere := fresh(nil)
	nowhere["node"] = nil
	elsewhere := fresh(nil)
	elsewhere["node"] = "pve9"
	for name, test := range map[string]struct {
		config block
		want   string
	}{
		"no node":                        {nowhere, "No node is configured"},
		"no such node":                   {elsewhere, "There is no node pve9"},
		"no storage":                     {scsi0(block{"size_gib": 1.0}), "The new volume needs a storage"},
		"neither size nor image":         {scsi0(block{"storage": "local-lvm"}), "needs a size"},
		"no such image":                  {scsi0(block{"storage": "local-lvm", "import_from": "local:import/other.qcow2"}), "There is no image local:import/other.qcow2 on node pve1"},
		"a storage without images":       {scsi0(block{"storage": "local-lvm", "import_from": "seeds:import/x.qcow2"}), `Storage "seeds" does not allow images for import`},
		"an image larger than the disk":  {scsi0(block{"storage": "local-lvm", "import_from": image, "size_gib": 2.0}), "size_gib = 3"},
		"a linked clone":                 {fresh(block{"linked_clone": true}), "linked_clone needs a template"},
		"an image and a volume":          {scsi0(block{"import_from": image, "attach": "local-lvm:vm-20000-disk-0"}), "are mutually exclusive"},
		"a device without a bridge":      {fresh(block{"network": block{"net0": block{}}}), "needs a bridge"},
		"waiting for a disabled agent":   {fresh(block{"wait_for": "agent"}), "Cannot wait for the guest agent"},
		"an image for a template's disk": {config(block{"disks": block{"scsi0": block{"import_from": image}}}), "scsi0 comes from the template"},
	} {
		t.Run(name, func(t *testing.T) { d.wantPlanError(t, test.config, test.want) })
	}
}

// TestNewWithoutSystem checks that a VM that boots from the network is created without a warning.
func TestNewWithoutSystem(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	blank := func(more block) block {
		all := fresh(block{"network": block{"net0": block{"bridge": "vmbr0"}}, "boot_order": []any{"net0"}})
		maps.Copy(all, more)
		return all
	}
	plan, diagnostics := d.Plan(t, blank(block{"allowed_nodes": []any{"pve1", "pve2"}}))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	if diagnostics := plan.Apply(t); len(diagnostics) > 0 {
		t.Fatal(diagnostics)
	}
	d.has(t, map[string]string{"scsi0": "", "scsihw": "virtio-scsi-single"})
	for name, change := range map[string]block{"template": config(nil), "linked_clone": blank(block{"linked_clone": true})} {
		if plan, diagnostics := d.Plan(t, change.With(t, "replace", "auto")); plan == nil || len(plan.Replace) == 0 {
			t.Errorf("changing %s does not force replacement: %v", name, diagnostics)
		}
	}
}

// TestNewInPool creates a tagged VM in a pool. PVE checks the privilege for tags before the VM is
// in the pool.
func TestNewInPool(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/pools", byhand.Params{"poolid": "lab"}, nil))
	d.apply(t, fresh(block{"pool": "lab", "tags": []any{"a"}, "cdrom": block{"ide2": block{"volume_id": "local:iso/debian-13.1.0-amd64-netinst.iso"}}}))
	d.has(t, map[string]string{"tags": "a", "boot": "order=ide2"})
}
