package history

import "testing"

func TestVolumeWhoseRemovalIsPendingIsShown(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`}}},
		{Between: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp0"}, {Do: "detach", On: "proxmox_container.c", Slot: "mp0"}}},
		{Replace: "proxmox_container.c"},
	}})
}

func TestRefilledSlotNamesItsOldVolume(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tpm"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`}, {Of: "proxmox_vm.a", Path: "protection", Value: "true"}}},
		{Between: []act{{Do: "delete", On: "proxmox_vm.a"}}},
	}})
}

func TestPendingDeletionOfASnapshottedVolumeIsRefused(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`}, {Of: "proxmox_vm.b", Path: "tpm", Value: `{"on_removal":"destroy"}`}}},
		{Edits: []edit{{Of: "proxmox_snapshot.b", Value: `{"name":"before","uid":"${proxmox_vm.b.uid}","vmid":"${proxmox_vm.b.vmid}"}`}, {Of: "proxmox_vm.b", Path: "tpm"}}},
		{Edits: []edit{{Of: "proxmox_vm.b", Path: "reboot", Value: `"auto"`}}},
	}})
}

func TestStopCreatesAnOperatorsPendingVolume(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`}}, Between: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}}},
	}})
}

func TestRollbackKeepsAPendingVolume(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_snapshot.a", Value: `{"name":"before","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`}}, RollBack: "proxmox_vm.a"},
	}})
}

func TestPendingVolumeIsNotResized(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}}},
		{Before: []act{{Do: "swap", On: "proxmox_container.c", Slot: "mp1", To: "mp0"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}}},
	}})
}

func TestRefilledSlotOfAStoppedVMNamesItsOldVolume(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`}}},
	}})
}

func TestNewlyConfiguredSlotWithAPendingVolumeIsNotResized(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`}}},
		{Before: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}, {Do: "swap", On: "proxmox_container.c", Slot: "mp1", To: "mp0"}}, Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}, {Of: "proxmox_container.c", Path: "mount_points.mp0"}}},
	}})
}

func TestNewVolumeInASlotLeavesTheOutgoingOneAlone(t *testing.T) {
	for _, volume := range []string{`"size_gib":1`, `"size_gib":8`, `"size_gib":4,"storage":"local-lvm"`} {
		replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
			{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "disks.sata1", Value: `{"size_gib":4}`}}},
			{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.sata1"}}},
			{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.sata1", Value: `{` + volume + `}`}}},
		}})
		replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
			{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":4}`}}},
			{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}}},
			{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0",` + volume + `}`}}},
		}})
	}
}

func TestReinstallFinishesTheRemovalInARefilledSlot(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "reinstall", Value: `{"rollback":true,"trigger":"first"}`}, {Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tpm"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v6"`}, {Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`}}},
	}})
}

func TestReinstallWithAPendingDetach(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`}, {Of: "proxmox_container.c", Path: "rolling_update", Value: `{"group":"web","ready_url":"http://members.test/{name}"}`}}},
		{Before: []act{{Do: "detach", On: "proxmox_container.c", Slot: "mp0"}}, Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}}},
	}})
}

func TestRemovalOfPendingMountPoint(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}, {Of: "proxmox_container.c", Path: "node", Value: `"pve3"`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve1"`}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}}, Between: []act{{Do: "attach unused", On: "proxmox_container.c", Slot: "unused0", To: "mp1"}}},
	}})
}

func TestContainerStopsAfterItsDetachWasPlanned(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}}, Between: []act{{Do: "stop", On: "proxmox_container.c"}}},
	}})
}

func TestReinstallFinishesPendingDeletionOfStoppedVM(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}, {Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`}, {Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1"}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`}, {Of: "proxmox_vm.a", Path: "reinstall.keep", Value: `["scsi1"]`}, {Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v4"`}}},
	}})
}

func TestPendingVolumeWithoutSize(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`}}},
		{Before: []act{{Do: "attach unused", On: "proxmox_container.c", Slot: "unused0", To: "mp0"}}},
	}})
}
