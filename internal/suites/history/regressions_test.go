package history

import "testing"

func TestDeletingAnOutdatedSeedTimesOut(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"seed":{"storage":"seeds","user_data":"#cloud-config\n"}}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed.user_data", Value: `"#cloud-config\nhostname: b\n"`}},
			Troubles: []trouble{{Is: freeLocked}},
			Want:     succeeded,
		},
	}})
}

func TestSeedIsResentToTheEndpointsNode(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\n"}`}},
			Troubles: []trouble{{Is: lostRequest}},
			Want:     succeeded,
		},
	}})
}

func TestNewDiskOfAReplicatedVMIsCheckedInThePlan(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"replication":{"pve3":{}}}`}}, Want: succeeded},
		{
			Before: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-btrfs"}},
			Edits:  []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"size_gib":1}`}},
			Want:   refused + "Volumes on local-btrfs cannot be replicated",
		},
	}})
}

func TestReplicationOfAnExistingGuestIsCheckedInThePlan(t *testing.T) {
	for storage, want := range map[string]outcome{
		"shared-nfs": refused + "Cannot replicate the guest: there is nothing to replicate",
		"local-lvm":  refused + "Volumes on local-lvm cannot be replicated",
	} {
		replay(t, history{Version: "9.2", Storage: storage, Steps: []step{
			{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}, Want: succeeded},
			{Edits: []edit{{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`}}, Want: want},
		}})
	}
}

func TestDiskAttachedAfterThePlanOfAReinstallStays(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reinstall":{"trigger":"first"}}`}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"second"`}},
			Between: []act{{Do: "lend a disk", On: "proxmox_vm.a", Slot: "scsi1"}},
			Want:    succeeded,
		},
	}})
}

func TestUnprovisionedVMIsRebootedForAPendingChange(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{
			Edits:       []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reboot":"auto","wait_for":"agent"}`}},
			SilentAgent: true,
			Want:        succeeded,
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "memory.mib", Value: "1024"}}, Want: succeeded},
	}})
}

func TestReinstallThatEndsProtectedIsRefused(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reinstall":{"trigger":"first"}}`}}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "protection", Value: "true"},
			{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"second"`},
		}, Want: refused + "Cannot reinstall VM: it would be protected"},
	}})
}

func TestSeedForAProtectedRunningVMIsRefused(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"protection":true,"disks":{"scsi2":{"size_gib":2,"backup":false}}}`}}, Want: succeeded},
		{
			Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\n"}`}},
			Want:  refused + "ide2 cannot be removed: the VM is protected",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it is protected"}})
}

func TestContainerThatWasStartedByHandRunsAfterItsReinstall(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","power":"stopped","reinstall":{"trigger":"first"},` + containerTemplate + `}`}}, Want: succeeded},
		{
			Before: []act{{Do: "start", On: "proxmox_container.c"}},
			Edits:  []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"second"`}},
			Want:   succeeded,
		},
	}})
}

func TestPendingVolumeOfAContainerIsNotResized(t *testing.T) {
	const mount = `"mount_points":{"mp1":{"backup":true,"path":"/mp1","size_gib":2}}`
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","reboot":"auto",` + mount + `,` + containerTemplate + `}`}}, Want: succeeded},
		{
			Before: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}},
			Want:   refused + "mp1 cannot be resized: its new volume is pending",
		},
	}, Obstacles: []outcome{
		refused + "mp1 cannot be resized: its new volume is pending",
		refused + "mp1 cannot shrink: it is larger than configured",
		refused + "Cannot destroy container: it has disks that are not configured",
	}})
}

const containerTemplate = `"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"`

func TestDiskOfAnUnprovisionedVMIsNotCreatedAgain(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi2":{"size_gib":2}}}`}},
			Troubles: []trouble{{Is: taskHangs, After: 2}},
			Want:     succeeded,
		},
		{
			Between: []act{{Do: "detach", On: "proxmox_vm.a", Slot: "scsi2"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "Cannot put scsi2 back: its former volume cannot be identified"}})
}

func TestVolumeOfAContainerThatWasStartedByHandIsNotMoved(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","power":"stopped",` + containerTemplate + `}`}}, Want: succeeded},
		{
			Before: []act{{Do: "start", On: "proxmox_container.c"}},
			Edits:  []edit{{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-thick"`}},
			Want:   refused + "rootfs cannot move while the container runs",
		},
	}})
}

func TestVolumeThatAKilledApplyHasDetachedIsNamed(t *testing.T) {
	const mount = `"mount_points":{"mp0":{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}}`
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","power":"stopped",` + mount + `,` + containerTemplate + `}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}},
			Troubles: []trouble{{Is: killedAfter}},
			Want:     killed,
		},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func container(name string) string {
	return `{"hostname":"` + name + `","root_volume":{"size_gib":1},` + containerTemplate + `}`
}
