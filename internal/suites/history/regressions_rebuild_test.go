package history

import "testing"

func TestRevertRemovesWhatAKilledReinstallHasAdded(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_container.c", Path: "network.net1.bridge", Value: `"vmbr0"`},
			{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"first"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "network.net1.mtu", Value: "1400"}, {Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`}},
			Troubles: []trouble{{Is: "killed after a call", After: 3}},
			Want:     killed,
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "network.net1.mtu"}}, Want: succeeded},
	}})
}

func TestPlanOfAResumedReinstallListsTheHeldVolumes(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "stop", On: "proxmox_container.c"}, {Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}, {Do: "detach", On: "proxmox_container.c", Slot: "mp1"}},
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
				{Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`},
			},
			Want: succeeded,
		},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v2"`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Want: succeeded},
	}})
}

func TestRevertKeepsADiskWithTheNameOfANewOne(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "vmid", Value: "20100"},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"shared-nfs"`},
			{Of: "proxmox_vm.a", Path: "ha", Value: "{}"},
			{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"size_gib":1}`},
				{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"local-btrfs"`},
			},
			Troubles: []trouble{{Is: "a call is denied", After: 1}},
			Want:     failed + "Cannot update VM: the API token lacks Sys.Modify on /",
		},
		{Before: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi1"}}, Want: refused + "scsi1 is larger than configured"},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "ha"},
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v6"`},
				{Of: "proxmox_vm.a", Path: "reinstall.erase", Value: `["scsi1"]`},
			},
			Troubles: []trouble{{Is: "all calls fail after one for HA or replication"}},
			Want:     failed + "Cannot update VM",
		},
		{
			Before: []act{{Do: "replace a disk", On: "proxmox_vm.a", Slot: "scsi1"}},
			Edits:  []edit{{Of: "proxmox_vm.a", Value: `{"disks":{"scsi0":{"size_gib":4,"storage":"shared-nfs"},"scsi2":{"on_removal":"destroy","size_gib":2}},"ha":{},"name":"a","power":"stopped","reboot":"auto","reinstall":{"trigger":"v1"},"template":9000,"vmid":20100}`}},
			Want:   succeeded,
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}
