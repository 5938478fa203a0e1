package history

import "testing"

func TestRevertAfterAKillRemovesAnAddedSetting(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_container.c", Path: "network.net1.bridge", Value: `"vmbr0"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "network.net1.mtu", Value: "1400"}},
			Troubles: []trouble{{Is: "killed after a call"}},
			Want:     killed,
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "network.net1.mtu"}}, Want: succeeded},
	}})
}

func TestChangeThatWaitsForAStartIsKnownAfterAKill(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_container.c", Path: "network.net1.bridge", Value: `"vmbr0"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "network.net1.mtu", Value: "1400"}},
			Troubles: []trouble{{Is: "killed after a call"}},
			Want:     killed,
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "network.net1.bridge", Value: `"vmbr1"`}}, Want: succeeded},
	}})
}

func TestRevertTakesBackTheOptionOfAnOperatorsDevice(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}, Want: succeeded},
		{
			Before: []act{{Do: "add a NIC", On: "proxmox_container.c", Slot: "net1"}},
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
				{Of: "proxmox_container.c", Path: "network.net1", Value: `{"bridge":"vmbr0"}`},
				{Of: "proxmox_container.c", Path: "power", Value: `"running"`},
			},
			Troubles: []trouble{{Is: "a write fails after it has taken effect", After: 2}},
			Want:     failed + "Cannot update container",
		},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "network.net1.mtu", Value: "1300"}},
			Troubles: []trouble{{Is: "all calls fail after one", After: 1}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "network"}}, Want: succeeded},
	}})
}

func TestDestroyDeletesTheSeedOfAKilledUpdate(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`},
		}, Want: succeeded},
		{Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v2\n"}`}},
			Between:  []act{{Do: "back up", On: "proxmox_vm.a"}},
			Troubles: []trouble{{Is: "killed before a call", After: 1}},
			Want:     killed,
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "restore_from", Value: `"shared-nfs:backup/vzdump-qemu-20001-2000_01_01-00_02_14.vma"`}, set("proxmox_vm.a", "restore_trigger", "1")}, Replace: "proxmox_vm.a", Want: succeeded},
	}})
}
