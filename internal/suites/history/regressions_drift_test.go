package history

import "testing"

func TestSlotOfAVanishedMountPointIsForgotten(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`}, {Of: "proxmox_container.c", Path: "template"}, {Of: "proxmox_container.c", Path: "clone_from", Value: `"${proxmox_container.t.vmid}"`}, {Of: "proxmox_container.t", Value: `{"as_template":true,"hostname":"t","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "node", Value: `"pve2"`}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`}}},
		{Before: []act{{Do: "detach", On: "proxmox_container.c", Slot: "mp1"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}}, Between: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}}},
		{Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve1"}}},
	}})
}

func TestSlotOfAVanishedDiskIsForgotten(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "on_destroy.unknown_disks", Value: `"destroy"`}, {Of: "proxmox_snapshot.a", Value: `{"name":"before","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`}, {Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"size_gib":2}`}}},
		{Before: []act{{Do: "detach", On: "proxmox_vm.a", Slot: "scsi2"}}, Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}}, RollBack: "proxmox_vm.a"},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tags", Value: `["one","v4"]`}}},
	}})
}

func TestUnfinishedVMThatWasMovedStays(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Troubles: []trouble{{Is: "a task outlasts the timeout"}}},
		{Between: []act{{Do: "migrate", On: "proxmox_vm.a", To: "pve2"}}},
	}})
}

func TestReplicatedVMThatRunsDespitePowerIsNotMigrated(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "power", Value: `"running"`}}, Troubles: []trouble{{Is: "a task outlasts the timeout"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}},
	}})
}

func TestFailedHAMigrationCanBeRepeated(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "ha", Value: "{}"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`}}, Troubles: []trouble{{Is: "a task fails"}}},
	}})
}

func TestRollbackToARemovedCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_snapshot.a", Value: `{"name":"before","vmid":"${proxmox_vm.a.vmid}"}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"running"`}}, RollBack: "proxmox_vm.a"},
	}})
}

func TestVolumeInTwoSlotsDoesNotBlockTheDestroy(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}}},
		{Edits: []edit{{Of: "proxmox_container.c"}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 2}}},
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`}}, Between: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp0"}}},
	}})
}

func TestReinstallDropsNoMountThatThePlanLacks(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v3"`}}, Between: []act{{Do: "lend a disk", On: "proxmox_container.c", Slot: "mp1"}}},
	}})
}

// A backup lacks the EFI disk of a VM without UEFI, and a restored disk may get its name.
func TestVolumeOfARemovedSlotStaysInItsOtherSlot(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"power":"stopped","efi_disk":{"on_removal":"destroy"}}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"size_gib":1}`}}},
		{Before: []act{{Do: "back up", On: "proxmox_vm.a"}, {Do: "restore", On: "proxmox_vm.a"}}, Edits: []edit{{Of: "proxmox_vm.a", Path: "efi_disk"}}},
	}})
}

func TestReplicatedVMIsNotReinstalledOntoAStorageWithoutReplication(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`}, {Of: "proxmox_vm.a", Path: "reinstall", Value: `{"rollback":true,"trigger":"first"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v4"`}}, Between: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-dir"}}},
	}})
}

func TestOldSeedIsNoProofOfAnUpload(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_snapshot.a", Value: `{"name":"other","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`}, {Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v0\n"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed.user_data", Value: `"#cloud-config\nhostname: v1\n"`}}, RollBack: "proxmox_vm.a"},
		{Troubles: []trouble{{Is: "a response is lost"}}},
	}})
}

func TestRestoredTwinPassesForTheVolumeShown(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`}}, Between: []act{{Do: "back up", On: "proxmox_container.c"}}},
		{Replace: "proxmox_container.c", Between: []act{{Do: "restore", On: "proxmox_container.c"}}},
	}})
}

func TestGuestThatIsConfiguredAsStoppedIsNoMember(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`}, {Of: "proxmox_vm.b", Path: "reinstall", Value: `{"trigger":"first"}`}, {Of: "proxmox_vm.b", Path: "power", Value: `"stopped"`}, {Of: "proxmox_vm.b", Path: "rolling_update", Value: `{"after_command":["echo","uncordon","{name}"],"before_command":["echo","drain","{name}"],"group":"web","ready_command":["true"],"ready_timeout":"3m"}`}}},
		{Before: []act{{Do: "start", On: "proxmox_vm.b"}}, Edits: []edit{{Of: "proxmox_vm.b", Path: "reinstall.trigger", Value: `"v6"`}}},
	}})
}

func TestVolumeIsDeletedAfterItsSnapshot(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`}, {Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"local-lvm"}`}}},
		{Before: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}}, Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}},
		{Edits: []edit{{Of: "proxmox_volume.a"}}},
	}})
}

func TestRestoredFormerMemberIsTakenOutOfItsGroup(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "rolling_update", Value: `{"after_command":["echo","uncordon","{name}"],"before_command":["echo","drain","{name}"],"group":"web","ready_command":["true"],"ready_timeout":"3m"}`}}},
		{Before: []act{{Do: "back up", On: "proxmox_vm.a"}}},
		{Before: []act{{Do: "delete", On: "proxmox_vm.a"}}},
		{Between: []act{{Do: "restore", On: "proxmox_vm.a"}}},
		{},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reboot", Value: `"auto"`}, {Of: "proxmox_vm.a", Path: "cpu.cores", Value: "3"}}},
	}})
}

func TestNamesakeOfAnotherSizeIsNotDetached(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"size_gib":2}`}}},
		{Before: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi2", To: "local-zfs"}}, Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}}, NoRefresh: true, Between: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}}},
	}})
}

func TestCommandRunsAfterARestoreAndAReinstall(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_guest_command.a", Value: `{"command":["true"],"input":"never-print-this-password","timeout":"1m","vmid":"${proxmox_vm.a.vmid}"}`}, {Of: "proxmox_vm.a", Path: "reinstall", Value: `{"rollback":true,"trigger":"first"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v3"`}}, Between: []act{{Do: "back up", On: "proxmox_vm.a"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"first"`}}, Between: []act{{Do: "restore", On: "proxmox_vm.a"}}},
	}})
}

func TestVolumeAddedAfterAMigrationIsShown(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"detach"}`}}, Between: []act{{Do: "migrate", On: "proxmox_vm.a", To: "pve3"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tpm"}}, NoRefresh: true},
	}})
}

func TestLentDiskIsOnAnotherNode(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "reboot", Value: `"auto"`}, {Of: "proxmox_container.c", Path: "node", Value: `"pve3"`}}},
		{Before: []act{{Do: "lend a disk", On: "proxmox_container.c", Slot: "mp1"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-lvm"`}}},
	}})
}

func TestGuestThatIsMeantToBeStoppedNeedsNoReadyURL(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "power", Value: `"stopped"`}, {Of: "proxmox_container.c", Path: "node", Value: `"pve1"`}, {Of: "proxmox_container.c", Path: "rolling_update", Value: `{"group":"web","ready_url":"http://members.test/{name}"}`}}},
		{Before: []act{{Do: "start", On: "proxmox_container.c"}}, Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve3"}}},
	}})
}

func TestUndoneReinstallComparesItsSlots(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}},
		{Edits: []edit{{Of: "proxmox_container.c"}}, Troubles: []trouble{{Is: "deletions time out on the storage's lock"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`}, {Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall.keep", Value: `["mp1"]`}, {Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v3"`}}, Troubles: []trouble{{Is: "a task fails", After: 1}}},
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}, Between: []act{{Do: "detach", On: "proxmox_container.c", Slot: "mp1"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}}, Between: []act{{Do: "attach unused", On: "proxmox_container.c", Slot: "unused0", To: "mp0"}}},
	}})
}

func TestMovedVolumeBlocksADestroyUntilItIsTakenAway(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`}, {Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"local-dir"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a"}}, Between: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi3", To: "local-zfs"}}},
	}})
}

func TestTaintedVMKeepsADiskAddedAfterThePlan(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "tags", Value: `["one"]`}, {Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"ceph"}`}}, Troubles: []trouble{{Is: "reads fail", After: 3}}},
		{Between: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}}},
	}})
}

func TestSnapshotOutlivesManuallyDeletedVM(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`}, {Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`}, {Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"shared-nfs"}`}}},
		{Before: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}, {Do: "delete", On: "proxmox_vm.a"}}},
		{Between: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}}},
		{RollBack: "proxmox_vm.a"},
	}})
}

func TestRestoredEFIDiskNamesAnotherDisk(t *testing.T) {
	for _, onRemoval := range []string{"detach", "destroy"} {
		restore := []act{{Do: "restore", On: "proxmox_vm.a"}}
		removal := []edit{{Of: "proxmox_vm.a", Path: "efi_disk"}}
		for _, last := range []step{{Edits: removal, Between: restore}, {Edits: removal, Before: restore}} {
			replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
				{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi1":{"size_gib":1}},"efi_disk":{"on_removal":"` + onRemoval + `"}}`}}},
				{Before: []act{{Do: "back up", On: "proxmox_vm.a"}}},
				last,
			}})
		}
	}
}

func TestSnapshotOfDeletedCloudInitDriveBlocksMigration(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}, {Of: "proxmox_snapshot.a", Value: `{"name":"other","vmid":"${proxmox_vm.a.vmid}"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v1\n"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}},
	}})
}

func TestRollbackWhoseRestartFails(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_snapshot.c", Value: `{"name":"before","vmid":"${proxmox_container.c.vmid}"}`}, {Of: "proxmox_container.c", Path: "ha", Value: "{}"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`}}, Troubles: []trouble{{Is: "a task fails"}}, RollBack: "proxmox_container.c"},
	}})
}

func TestReinstallKeepsTrackOfReversedJob(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve1"`}}, Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve2"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}, {Of: "proxmox_container.c", Path: "template", Value: `"local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"`}}, Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve3"}}},
	}})
}

func TestReinstallUnderBrokenReplicationJob(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`}}},
		{Between: []act{{Do: "replicate", On: "proxmox_vm.a", To: "pve3"}, {Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-lvm"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v3"`}}},
	}})
}

func TestReplicationEndsBeforeDiskOutsideZFS(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "replication"}, {Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`}}, Between: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-btrfs"}}},
	}})
}

func TestJobIsFollowedThroughThreeMigrations(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "replication", Value: `{"pve2":{}}`}, {Of: "proxmox_container.c", Path: "node", Value: `"pve3"`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`}}},
		{NoRefresh: true, Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve1"}}},
		{Before: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve3"}}, Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve3"`}}},
	}})
}

func TestNewDiskTakesTheNameOfAnUnusedOne(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "on_destroy.unknown_disks", Value: `"destroy"`}, {Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"size_gib":2}`}, {Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`}, {Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}}},
		{Edits: []edit{{Of: "proxmox_template.t", Path: "disks.scsi0.size_gib", Value: "9"}}, Between: []act{{Do: "delete unused", On: "proxmox_vm.a", Slot: "unused0"}, {Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}}},
	}})
}

func TestMigrationAfterRollbackToDeletedCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}, {Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`}, {Of: "proxmox_snapshot.a", Value: `{"name":"other","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}, RollBack: "proxmox_vm.a"},
	}})
}
