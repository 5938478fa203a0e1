package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestHostDevice passes a host disk through, changes its options, imports it and removes it. It
// never replaces a volume.
func TestHostDevice(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	with := func(slot string, disk block) block { return config(block{"disks": block{slot: disk}}) }
	want := func(disk string) {
		t.Helper()
		real, err := d.lab.Hand.Config(t.Context(), 20000)
		protocol.Must(t, err)
		if real["scsi1"] != disk || real["unused0"] != "" {
			t.Errorf("want scsi1 = %q and no unused0, got %v", disk, real)
		}
	}
	spare := block{"host_device": "/dev/sdb"}
	d.wantPlanError(t, with("scsi1", spare), "Only root@pam can set")

	d.lab.LoginAsRoot(t)
	d.wantPlanError(t, with("scsi0", spare), "scsi0 already has another disk")
	d.wantPlanError(t, with("scsi1", block{"host_device": "/dev/sdb", "size_gib": 1.0}), "does not support size_gib")
	d.apply(t, with("scsi1", spare))
	d.apply(t, with("scsi1", block{"host_device": "/dev/sdb", "backup": false}))
	want("/dev/sdb,backup=0,iothread=1,size=976762584K")
	d.wantPlanError(t, with("scsi0", spare), "scsi0 already has another disk")
	d.wantPlanError(t, with("scsi1", block{"host_device": "/dev/sdc"}), "scsi1 already has another disk")
	d.wantPlanError(t, with("scsi1", block{"storage": "local-lvm"}), "does not support storage")

	imported, diagnostics := d.lab.Import(t, "proxmox_vm", "20000", nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	imported.State.At(t, "disks", "scsi1").Want(t, block{"host_device": "/dev/sdb", "size_gib": nil, "storage": nil, "format": nil})

	d.apply(t, config(nil))
	want("")
}

// TestHostDeviceAsOnlyDisk boots a VM from a host disk, without any storage.
func TestHostDeviceAsOnlyDisk(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "8.4")
	d.lab.LoginAsRoot(t)
	metal := block{"name": "metal", "vmid": 20000, "node": "pve1", "disks": block{"sata0": block{"host_device": "/dev/sdb"}}, "cloud_init": block{}}
	d.wantPlanError(t, metal, "The cloud-init drive needs a storage")
	delete(metal, "cloud_init")
	d.apply(t, metal)
	metal["node"] = "pve2"
	d.wantPlanError(t, metal, "it uses node-local devices: /dev/sdb")
	if diagnostics := d.Apply(t, nil); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
}

// TestTokenCannotChangeHostDevice checks that a token keeps a device that root passed through, but cannot
// change it.
func TestTokenCannotChangeHostDevice(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(nil))
	root, err := byhand.Login(t.Context(), d.lab.URL(), "root@pam", d.lab.RootPassword(), d.lab.CAPEM())
	protocol.Must(t, err)
	protocol.Must(t, root.Configure(t.Context(), 20000, byhand.Params{"scsi1": "/dev/sdb"}))
	d.apply(t, config(block{"disks": block{"scsi1": block{"host_device": "/dev/sdb"}}}))
	d.wantPlanError(t, config(block{"disks": block{"scsi1": block{"backup": false}}}), "scsi1 is a host device")
}

// TestHostDeviceAndRestore checks that a host device is never restored from a backup.
func TestHostDeviceAndRestore(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.lab.LoginAsRoot(t)
	d.apply(t, config(nil))
	backup := (&acctest.Target{Hand: d.lab.Hand, Node: "pve1"}).BackUp(t, 20000)
	for slot, want := range map[string]string{"scsi0": "restores it from the backup as a volume", "scsi1": "keep the original VM stopped"} {
		_, diagnostics := d.lab.Manage(t, "proxmox_vm").Plan(t, block{
			"name": "copy", "vmid": 20001, "node": "pve1", "restore_from": backup, "disks": block{slot: block{"host_device": "/dev/sdb"}},
		})
		diagnostics.WantContains(t, want)
	}
}
