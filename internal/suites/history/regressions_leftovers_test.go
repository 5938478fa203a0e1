package history

import "testing"

func TestMigrationDeletesNoReplicatedVolume(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "replication", Value: `{"pve2":{}}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`}}, Troubles: []trouble{{Is: storageLocked}}},
	}})
}

func TestMigrationOfAReplicatedVMLeavesItsCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve1"`}}, Troubles: []trouble{{Is: storageLocked}}},
	}})
}

func TestSourceOfAMigrationIsInTheWayOfAFixedVMID(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`}, {Of: "proxmox_vm.b", Path: "vmid", Value: "20110"}, {Of: "proxmox_vm.b", Path: "node", Value: `"pve2"`}}, Troubles: []trouble{{Is: freeLocked}}},
	}})
}

func TestNewVolumeAfterADestroyThatFailedHalfway(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}}, Replace: "proxmox_container.c", Troubles: []trouble{{Is: freeLocked, After: 1}}},
	}})
}

func TestLeftoversOfATemporaryCloneAreDeleted(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}, {Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v7"`}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 1}}},
	}})
}

func TestCloudInitDriveThatAKilledApplyReplacedIsDeleted(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v3\n"}`}}, Troubles: []trouble{{Is: "killed after a call", After: 1}}},
	}})
}

func TestFailedCreationOfAContainersHolderLeavesNothing(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}, {Of: "proxmox_container.c", Path: "ha", Value: "{}"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v7"`}}, Troubles: []trouble{{Is: "a task fails"}}},
	}})
}

func TestFailedMountPointOrphansNoOther(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}}, Troubles: []trouble{{Is: "a storage's lock times out", After: 1}}},
	}})
}

func TestOldDiskWhoseDeletionBeganIsNoWayBack(t *testing.T) {
	for _, trigger := range []string{`"v5"`, `"first"`} {
		replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
			{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}, {Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`}}},
			{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v4"`}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock"}}},
			{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v5"`}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock"}}},
			{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: trigger}}},
		}})
	}
}

func TestFailedWriteOrphansNoCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`}, {Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`}}, Troubles: []trouble{{Is: "a storage's lock times out"}, {Is: "deletions time out on the storage's lock"}}},
	}})
}

func TestLeftoverThatStaysLeavesNoUnknownValue(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"size_gib":2}`}}},
		{Before: []act{{Do: "protect", On: "proxmox_vm.a"}}, Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`}, {Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"format":"qcow2","on_removal":"destroy","size_gib":2}`}, {Of: "proxmox_vm.a", Path: "network.net1", Value: `{"bridge":"vmbr0"}`}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 1}}},
	}})
}

func TestNamedOrphanIsInTheWayOfAReplacement(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "vmid", Value: "20100"}}},
		{Replace: "proxmox_vm.a", Troubles: []trouble{{Is: "killed after a call", After: 2}, {Is: "deletions time out on the storage's lock"}}},
		{OtherToken: true},
	}})
}

func TestStartOfHalfDestroyedContainer(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`}}},
		{Before: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}}, Edits: []edit{{Of: "proxmox_container.c"}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 1}}},
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "ha", Value: "{}"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "power", Value: `"running"`}}},
	}})
}

func TestCloneFailsAfterTheTimeout(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}},
		{Between: []act{{Do: "delete", On: "proxmox_vm.a"}}},
		{Troubles: []trouble{{Is: "a storage's lock times out", After: 1}, {Is: "a task outlasts the timeout"}}},
	}})
}

func TestLeftoverIsNamedOnceItsVMIDIsTaken(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v2\n"}`}}, Between: []act{{Do: "back up", On: "proxmox_vm.a"}}, Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}}},
		{Before: []act{{Do: "restore", On: "proxmox_vm.a"}}},
	}})
}

func TestLeftoverOfLinkedCloneDoesNotBlockThePlan(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}, {Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`}, {Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`}, {Of: "proxmox_vm.a", Path: "linked_clone", Value: "true"}}},
		{Edits: []edit{{Of: "proxmox_template.t", Path: "disks.scsi0.size_gib", Value: "6"}}, Troubles: []trouble{{Is: "killed before a call", After: 1}, {Is: "a storage's lock times out"}}},
	}})
}

func TestSeedReplacesSnapshottedCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_snapshot.a", Value: `{"name":"before","vmid":"${proxmox_vm.a.vmid}"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "protection", Value: "true"}, {Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v4\n"}`}}},
	}})
}

func TestTemporaryCloneGoesAfterItsVMWasDeleted(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`}, {Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v3"`}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 1}}},
		{Between: []act{{Do: "delete", On: "proxmox_vm.a"}}},
	}})
}
