package recovery_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func newStorageLab(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 1000, Version: version}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20999}, "template_range": object{"first": 21000, "last": 21099}, "defaults": object{"node": "pve1"},
	})
}

func TestMovingTheVolumeOfAProtectedContainer(t *testing.T) {
	t.Parallel()
	config := containerOn("local-lvm").With(t, "protection", true).With(t, "power", "running").With(t, "reboot", "auto")
	moved := config.With(t, "root_volume.storage", "local-zfs")
	settle(t, create(t, newStorageLab(t, "9.2"), "container", config), protocol.Update, moved)

	container := create(t, newStorageLab(t, "9.3"), "container", config)
	wantRejected(t, container, step{Config: moved}, "rootfs cannot be changed", "Set protection = false")
	settle(t, container, protocol.Update, moved.With(t, "protection", false))
	settle(t, container, protocol.Update, config)
	settle(t, container, protocol.Update, config.With(t, "root_volume.size_gib", 2))
}

func TestCopyOfAProtectedContainerOnTwoStorages(t *testing.T) {
	t.Parallel()
	lab := newStorageLab(t, "9.3")
	mount := object{"mp0": object{"path": "/data", "size_gib": 1, "storage": "local-zfs", "backup": true}}
	do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "8000", "ostemplate", "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst",
		"rootfs", "local-lvm:1", "mp0", "local-zfs:1,mp=/data,backup=1", "unprivileged", "1", "protection", "1")
	do(t, lab, "POST", "/nodes/pve1/vzdump", "vmid", "8000", "storage", "local")
	do(t, lab, "POST", "/nodes/pve1/lxc/8000/template")
	config := object{"power": "stopped", "root_volume": object{"storage": "local-lvm"}, "mount_points": mount}
	for vmid, copied := range map[int]object{
		20010: config.With(t, "hostname", "cloned").With(t, "clone_from", 8000),
		20011: config.With(t, "hostname", "restored").With(t, "restore_from", volumesOn(t, lab, "local", "backup")[0]),
	} {
		create(t, lab, "container", copied.With(t, "vmid", vmid))
		if stored := configOf(t, lab, "container", vmid); stored["protection"] != "1" {
			t.Errorf("the copy has lost its protection: %v", stored)
		}
	}
}

func TestGuestsOnAStorageWithVolumeTypes(t *testing.T) {
	t.Parallel()
	for kind, test := range map[string]struct {
		config            object
		broad, own, other string
	}{
		"vm":        {vmOn("disks"), "images", "vm-vol", "ct-vol"},
		"template":  {object{"name": "a", "storage": "disks", "disks": object{"scsi0": object{"size_gib": 1}}}, "images", "vm-vol", "ct-vol"},
		"container": {containerOn("disks"), "rootdir", "ct-vol", "vm-vol"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := newStorageLab(t, "9.3")
			allowing := func(content ...any) object {
				return object{"name": "disks", "dir": object{"path": "/srv"}, "content": content}
			}
			storage := create(t, lab, "storage", allowing(test.other, "vm-state"))
			wantRejected(t, lab.Manage(t, "proxmox_"+kind), step{Config: test.config}, "does not allow")
			settle(t, storage, protocol.Update, allowing(test.own))
			guest := create(t, lab, kind, test.config)

			wantQuiet(t, settle(t, storage, protocol.Update, allowing(test.broad)).Planning)
			wantQuiet(t, settle(t, storage, protocol.Update, allowing(test.own)).Planning)
			storage.Save(t, step{Config: allowing(test.other)}).Planning.Single(t, "The apply fails unless the users of an object leave it first")
			wantQuiet(t, guest.Run(t, step{}).Diagnostics().Errors())
		})
	}
}
