package history

import "testing"

func TestNewVolumeWithTheNameOfAMovesSourceIsKeptWithoutARefresh(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
				{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-btrfs"`},
			},
			Troubles: []trouble{{Is: "all calls fail after one", After: 1}},
			Want:     failed + "Cannot update container: timed out",
		},
		{NoRefresh: true, Before: []act{
			{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"},
			{Do: "detach", On: "proxmox_container.c", Slot: "mp1"},
		}, Want: failed + "Cannot update container: it has changed since the plan"},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func TestNewVolumeWithTheNameOfAMovesSourceIsKept(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
				{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-btrfs"`},
			},
			Troubles: []trouble{{Is: "all calls fail after one", After: 1}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Before: []act{
			{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"},
			{Do: "detach", On: "proxmox_container.c", Slot: "mp1"},
		}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func TestNewVolumeWithTheNameOfADeletedLeftoverIsKept(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "wait_for", Value: `"agent"`},
			{Of: "proxmox_vm.a", Path: "on_wait_timeout", Value: `"warn"`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:       []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
			SilentAgent: true,
			Want:        succeeded,
		},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"first"`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{During: act{Do: "delete unused", On: "proxmox_vm.a", Slot: "unused0", After: 1}, Want: failed + "Cannot update VM: it has changed since the plan"},
		{
			Between: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}},
			During:  act{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2", After: 3},
			Want:    succeeded,
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestLeftoverOnTheFormerNodeIsNamedWithoutARefresh(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v1\n"}`}},
			Troubles: []trouble{{Is: "a call fails", After: 3}},
			Want:     failed + "Cannot update VM: volumes are left on the storage",
		},
		{NoRefresh: true, Before: []act{{Do: "migrate", On: "proxmox_vm.a", To: "pve2"}}, Want: succeeded},
	}})
}

func TestLeftoverOnTheFormerNodeIsNamed(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v1\n"}`}},
			Troubles: []trouble{{Is: "a call fails", After: 3}},
			Want:     failed + "Cannot update VM: volumes are left on the storage",
		},
		{Before: []act{{Do: "migrate", On: "proxmox_vm.a", To: "pve2"}}, Want: succeeded},
	}})
}

func TestPendingDiskThatAKilledApplyDetachedIsNamed(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"size_gib":1}`},
			{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi1.size_gib", Value: "4"},
				{Of: "proxmox_vm.a", Path: "tpm"},
			},
			Troubles: []trouble{{Is: killedAfter, After: 1}},
			Want:     killed,
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestPendingDiskThatAFailedWriteDetachedIsDeleted(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"size_gib":1}`},
			{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi1.size_gib", Value: "4"},
				{Of: "proxmox_vm.a", Path: "tpm"},
			},
			Troubles: []trouble{{Is: "a write fails after it has taken effect", After: 1}},
			Want:     failed + "Cannot update VM: volumes are left on the storage",
		},
	}})
}

func TestNamedLeftoverStaysExcusedAfterAMigration(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","memory":{"mib":1024},"mount_points":{"mp0":{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1,"storage":"local-dir"},"mp1":{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}},"password_wo":"never-print-this-password","power":"running","root_volume":{"size_gib":1,"storage":"local-dir"},"tags":["one","v0"],"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}, Want: succeeded},
		{
			Before: []act{{Do: "stop", On: "proxmox_container.c"}},
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
				{Of: "proxmox_container.c", Path: "mount_points.mp1"},
			},
			Troubles: []trouble{{Is: "all calls fail after one", After: 1}},
			Want:     failed + "Cannot update container: volumes are left on the storage",
		},
		{Want: succeeded},
		{Before: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve3"}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}
