package history

import "testing"

func TestDeletingAnOutdatedSeedTimesOut(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"seed":{"storage":"seeds","user_data":"#cloud-config\n"}}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed.user_data", Value: `"#cloud-config\nhostname: b\n"`}}, Troubles: []trouble{{Is: freeLocked}}},
	}})
}

func TestSeedIsResentToTheEndpointsNode(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\n"}`}}, Troubles: []trouble{{Is: lostRequest}}},
	}})
}

func TestNewDiskOfAReplicatedVMIsCheckedInThePlan(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"replication":{"pve3":{}}}`}}},
		{Before: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-btrfs"}}, Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"size_gib":1}`}}},
	}})
}

func TestReplicationOfAnExistingGuestIsCheckedInThePlan(t *testing.T) {
	for _, storage := range []string{"shared-nfs", "local-lvm"} {
		replay(t, history{Version: "9.2", Storage: storage, Steps: []step{
			{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}},
			{Edits: []edit{{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`}}},
		}})
	}
}

func TestDiskAttachedAfterThePlanOfAReinstallStays(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reinstall":{"trigger":"first"}}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"second"`}}, Between: []act{{Do: "lend a disk", On: "proxmox_vm.a", Slot: "scsi1"}}},
	}})
}

func TestUnprovisionedVMIsRebootedForAPendingChange(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reboot":"auto","wait_for":"agent"}`}}, SilentAgent: true},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "memory.mib", Value: "1024"}}},
	}})
}
