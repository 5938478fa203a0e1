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

func TestReinstallThatEndsProtectedIsRefused(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reinstall":{"trigger":"first"}}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "protection", Value: "true"}, {Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"second"`}}},
	}})
}

func TestSeedForAProtectedRunningVMIsRefused(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"protection":true,"disks":{"scsi2":{"size_gib":2,"backup":false}}}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\n"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}, Between: []act{{Do: "attach unused", On: "proxmox_vm.a", Slot: "unused0", To: "scsi2"}}},
	}})
}

func TestContainerThatWasStartedByHandRunsAfterItsReinstall(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","power":"stopped","reinstall":{"trigger":"first"},` + containerTemplate + `}`}}},
		{Before: []act{{Do: "start", On: "proxmox_container.c"}}, Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"second"`}}},
	}})
}

func TestPendingVolumeOfAContainerIsNotResized(t *testing.T) {
	const mount = `"mount_points":{"mp1":{"backup":true,"path":"/mp1","size_gib":2}}`
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","reboot":"auto",` + mount + `,` + containerTemplate + `}`}}},
		{Before: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}}},
	}})
}

const containerTemplate = `"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"`

func TestDiskOfAnUnprovisionedVMIsNotCreatedAgain(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi2":{"size_gib":2}}}`}}, Troubles: []trouble{{Is: taskHangs, After: 2}}},
		{Between: []act{{Do: "detach", On: "proxmox_vm.a", Slot: "scsi2"}}},
	}})
}

func TestVolumeOfAContainerThatWasStartedByHandIsNotMoved(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","power":"stopped",` + containerTemplate + `}`}}},
		{Before: []act{{Do: "start", On: "proxmox_container.c"}}, Edits: []edit{{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-thick"`}}},
	}})
}

func TestVolumeThatAKilledApplyHasDetachedIsNamed(t *testing.T) {
	const mount = `"mount_points":{"mp0":{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}}`
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","power":"stopped",` + mount + `,` + containerTemplate + `}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}}, Troubles: []trouble{{Is: killedAfter}}},
	}})
}

func container(name string) string {
	return `{"hostname":"` + name + `","root_volume":{"size_gib":1},` + containerTemplate + `}`
}
