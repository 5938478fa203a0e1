package history

import "testing"

func TestReplicatedVMThatRunsDespitePowerIsNotMigrated(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "start", On: "proxmox_vm.a"}},
			Edits:  []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`}},
			Want:   refused + "Cannot migrate the VM from pve1 to pve3",
		},
	}})
}

func TestFailedHAMigrationCanBeRepeated(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "ha", Value: "{}"},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`}},
			Troubles: []trouble{{Is: "a task fails"}},
			Want:     failed + "Cannot update VM: the storage is full",
		},
	}})
}

func TestReplicatedVMIsNotReinstalledOntoAStorageWithoutReplication(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"rollback":true,"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v4"`}},
			Between: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-dir"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "Volumes on local-dir cannot be replicated"}})
}

func TestVolumeAddedAfterAMigrationIsShown(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"detach"}`}},
			Between: []act{{Do: "migrate", On: "proxmox_vm.a", To: "pve3"}},
			Want:    succeeded,
		},
		{
			Edits:     []edit{{Of: "proxmox_vm.a", Path: "tpm"}},
			NoRefresh: true,
			Want:      succeeded,
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestLentDiskIsOnAnotherNode(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reboot", Value: `"auto"`},
			{Of: "proxmox_container.c", Path: "node", Value: `"pve3"`},
		}, Want: succeeded},
		{Before: []act{{Do: "lend a disk", On: "proxmox_container.c", Slot: "mp1"}}, Want: succeeded},
		{
			Edits: []edit{{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-lvm"`}},
			Want:  failed + "Cannot update container: it did not start, and " + failsEitherWay,
		},
	}})
}

func TestSnapshotOfDeletedCloudInitDriveBlocksMigration(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_snapshot.a", Value: `{"name":"other","vmid":"${proxmox_vm.a.vmid}"}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v1\n"}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}, Want: failed + "Cannot update VM"},
	}, Obstacles: []outcome{failed + "Cannot update VM"}})
}

func TestReinstallKeepsTrackOfReversedJob(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reboot", Value: `"auto"`},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve1"`}},
			Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve2"}},
			Want:    succeeded,
		},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
				{Of: "proxmox_container.c", Path: "template", Value: `"local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"`},
			},
			Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve3"}},
			Want:    failed + "Cannot migrate container: it has changed since the plan",
		},
	}})
}

func TestReinstallUnderBrokenReplicationJob(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{Between: []act{
			{Do: "replicate", On: "proxmox_vm.a", To: "pve3"},
			{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-lvm"},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v3"`}}, Want: refused + "Volumes on local-lvm cannot be replicated"},
	}, Obstacles: []outcome{
		refused + "Cannot destroy VM: it is under HA or replicated",
	}})
}

func TestReplicationEndsBeforeDiskOutsideZFS(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "replication"},
				{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`},
			},
			Between: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-btrfs"}},
			Want:    succeeded,
		},
	}})
}

func TestJobIsFollowedThroughThreeMigrations(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve2":{}}`},
			{Of: "proxmox_container.c", Path: "node", Value: `"pve3"`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`}}, Want: succeeded},
		{
			NoRefresh: true,
			Between:   []act{{Do: "migrate", On: "proxmox_container.c", To: "pve1"}},
			Want:      succeeded,
		},
		{
			Before: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve3"}},
			Edits:  []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve3"`}},
			Want:   succeeded,
		},
	}})
}

func TestMigrationAfterRollbackToDeletedCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`},
			{Of: "proxmox_snapshot.a", Value: `{"name":"other","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}},
			RollBack: "proxmox_vm.a",
			Want:     failed + "Cannot update VM",
		},
	}, Obstacles: []outcome{failed + "Cannot update VM"}})
}

func TestFailedMigrationToAStorageOfTheTargetCanBeRepeated(t *testing.T) {
	for _, guest := range []struct{ address, block, storage, noun string }{
		{"proxmox_vm.a", `{"name":"a","template":9000}`, "storage", "VM"},
		{"proxmox_container.c", container("c"), "root_volume.storage", "container"},
	} {
		t.Run(guest.noun, func(t *testing.T) {
			replay(t, history{Version: "9.2", Storage: "only-pve1", Steps: []step{
				{Edits: []edit{{Of: guest.address, Value: guest.block}}, Want: succeeded},
				{
					Edits:    []edit{{Of: guest.address, Path: "node", Value: `"pve2"`}, {Of: guest.address, Path: guest.storage, Value: `"only-pve2"`}},
					Troubles: []trouble{{Is: "a task fails"}},
					Want:     failed + "Cannot update " + outcome(guest.noun) + ": the storage is full",
				},
				{Want: succeeded},
			}})
		})
	}
}

func TestMigrationTakesNoVolumeFromAnotherGuest(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "template"},
			{Of: "proxmox_container.c", Path: "clone_from", Value: `"${proxmox_container.t.vmid}"`},
			{Of: "proxmox_container.t", Value: `{"as_template":true,"hostname":"t","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
		}, Want: succeeded},
		{Before: []act{{Do: "borrow a disk", On: "proxmox_container.c", Slot: "mp0"}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve3"`}}, Want: refused + "Cannot migrate the container from pve1 to pve3"},
	}, Obstacles: []outcome{refused + "Cannot destroy container: another guest uses its volumes"}})
}

func TestMigrationToTheReplicaOfAPurgedVM(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{Between: []act{{Do: "replicate", On: "proxmox_vm.a", To: "pve3"}}, Want: succeeded},
		{Before: []act{{Do: "back up", On: "proxmox_vm.a"}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`}},
			Between: []act{{Do: "restore", On: "proxmox_vm.a"}},
			Want:    succeeded,
		},
	}})
}

func TestMigrationDoesNotRunAJobThatFails(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`},
		}, Want: succeeded},
		{
			Before: []act{
				{Do: "migrate", On: "proxmox_vm.a", To: "pve3"},
				{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi1"},
			},
			Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}},
			Want:  succeeded,
		},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`}},
			Between: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi1", To: "local-thick"}},
			Want:    failed + "Cannot migrate the VM from pve2 to pve3",
		},
	}, Obstacles: []outcome{refused + "Cannot migrate the VM from pve2 to pve3", refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestVMFollowsItsNewLocalVolume(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
				{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"local-zfs"}`},
				{Of: "proxmox_vm.a", Path: "node", Value: `"pve1"`},
			},
			Between: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}},
			Want:    failed + "Cannot migrate the VM from pve2 to pve1",
		},
	}, Obstacles: []outcome{refused + "Cannot migrate the VM from pve2 to pve1", refused + "Cannot use a volume on a local storage with node pve2"}})
}

func TestAMissingUnusedDiskPreventsAMigration(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`},
				{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`},
			},
			Troubles: []trouble{{Is: "all calls fail after one", After: 3}},
			Want:     failed + "Cannot update VM: volumes are left on the storage",
		},
		{
			Before: []act{{Do: "attach unused", On: "proxmox_vm.a", Slot: "unused255", To: "scsi1"}},
			Edits:  []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","reboot":"auto","template":9000}`}},
			Want:   succeeded,
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`}}, Want: failed + "Cannot update VM"},
	}, Obstacles: []outcome{failed + "Cannot update VM", refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestAVolumeOfASnapshotIsDestroyedAfterAMigration(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{Between: []act{{Do: "snapshot", On: "proxmox_container.c", To: "before"}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`}},
			Between: []act{{Do: "replace a disk", On: "proxmox_container.c", Slot: "mp1"}},
			Want:    failed + "Cannot update container: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "mp1 cannot shrink: it is larger than configured"}})
}
