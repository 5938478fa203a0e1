package history

import "testing"

func TestReplicationOfALinkedCloneOnSharedStorage(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "linked_clone", Value: "true"},
				{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve3":{}}`},
			},
			Want: refused + "Cannot replicate the guest: there is nothing to replicate",
		},
	}})
}

func TestReplicationOfAContainerWithMountPointsOnSharedStorage(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "replication", Value: `{"pve2":{}}`},
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
			},
			Want: refused + "Cannot replicate the guest: there is nothing to replicate",
		},
	}})
}

func TestFailedCreationOfAVolumeLeavesNoHolder(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{
			Edits:    []edit{{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"ceph"}`}},
			Troubles: []trouble{{Is: "a task fails"}},
			Want:     failed + "Cannot create volume: the storage is full",
		},
	}})
}

func TestFailedCloneLeavesTheContainerTemplateUnlocked(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "template"},
			{Of: "proxmox_container.c", Path: "clone_from", Value: `"${proxmox_container.t.vmid}"`},
			{Of: "proxmox_container.t", Value: `{"as_template":true,"hostname":"t","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
		}, Want: succeeded},
		{
			Before:   []act{{Do: "take the VMID", On: "proxmox_container.c"}},
			Troubles: []trouble{{Is: "a task fails"}},
			Want:     failed + "Cannot create container: the storage is full",
		},
	}})
}

func TestBackupFromBeforeARecoveryStaysManaged(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_container.c", Path: "vmid", Value: "20100"},
		}, Want: succeeded},
		{Between: []act{{Do: "back up", On: "proxmox_container.c"}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "restore_from", Value: lastBackup}}, Want: succeeded},
		{Before: []act{{Do: "restore", On: "proxmox_container.c"}}, Want: succeeded},
	}})
}

func TestKilledReplacementTakesAFixedVMID(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "vmid", Value: "20100"},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`}},
			Replace:  "proxmox_container.c",
			Troubles: []trouble{{Is: "killed after a call", After: 4}},
			Want:     killed,
		},
	}, Obstacles: []outcome{failed + "Cannot create container: the VMID is already in use"}})
}

func TestRestoredVMDropsTheSeedOfItsBackup(t *testing.T) {
	const vm, seed = "proxmox_vm.a", `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`
	for _, newSeed := range []string{"", seed} {
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
			{Edits: []edit{
				{Of: vm, Value: `{"name":"a","template":9000,"power":"running"}`},
				{Of: vm, Path: "seed", Value: seed},
			}, Want: succeeded},
			{
				Before: []act{{Do: "back up", On: vm}},
				Edits: []edit{
					{Of: vm, Path: "template"},
					{Of: vm, Path: "seed", Value: newSeed},
					{Of: vm, Path: "restore_from", Value: lastBackup},
				},
				Want: succeeded,
			},
		}})
	}
}

func TestReinstallAddsAnInterfaceWithItsDefaults(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_container.c", Path: "template", Value: `"local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"`},
			{Of: "proxmox_container.c", Path: "network.net1", Value: `{"bridge":"vmbr0"}`},
		}, Want: succeeded},
	}})
}

func TestRestoreOfALargerVolumeIsRefusedInThePlan(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			{Of: ct, Path: "root_volume.size_gib", Value: "5"},
		}, Want: succeeded},
		{
			Before: []act{{Do: "back up", On: ct}},
			Edits: []edit{
				{Of: ct, Path: "template"},
				{Of: ct, Path: "root_volume.size_gib", Value: "2"},
				{Of: ct, Path: "restore_from", Value: lastBackup},
			},
			Replace: ct,
			Want:    refused + "rootfs cannot shrink: it is larger than configured",
		},
	}})
}

func TestLinkedCloneThatCannotBeReplicatedIsRejected(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
			{Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`},
			{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve3":{}}`},
			{Of: "proxmox_vm.a", Path: "linked_clone", Value: "true"},
		}, Want: failed + "Volumes on local-lvm cannot be replicated"},
	}, Obstacles: []outcome{refused + "Volumes on local-lvm cannot be replicated"}})
}

func TestLinkedContainerThatCannotBeReplicatedIsRejected(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.t", Value: container("t")},
			{Of: "proxmox_container.t", Path: "as_template", Value: "true"},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","clone_from":"${proxmox_container.t.vmid}","linked_clone":true,"replication":{"pve3":{}}}`}}, Want: refused + "Volumes on local-lvm cannot be replicated"},
	}})
}

func TestCloneWhoseOnlyDiskMovesToSharedStorageIsNotReplicated(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"shared-nfs"`},
				{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve3":{}}`},
			},
			Want: refused + "Cannot replicate the guest: there is nothing to replicate",
		},
	}})
}

func TestRestoredUnfinishedGuestIsNamed(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"vmid":20001}`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     succeeded,
		},
		{
			Before: []act{{Do: "back up", On: "proxmox_vm.a"}},
			Edits:  []edit{{Of: "proxmox_vm.a"}},
			Want:   succeeded,
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"vmid":20001}`}}, Want: succeeded},
		{Between: []act{{Do: "restore", On: "proxmox_vm.a"}}, Want: succeeded},
	}, Obstacles: []outcome{failed + "Cannot create VM: an earlier run left it unfinished"}})
}

func TestUnfinishedCloneMovesToItsNodeWithoutARefresh(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_template.t", Value: importedTemplate}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","node":"pve2","template":"${proxmox_template.t.vmid}"}`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     succeeded,
		},
		{NoRefresh: true, Want: succeeded},
	}})
}

func TestUnfinishedContainerIsNotReplicatedToItsOwnNode(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`},
				{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v2"`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}},
			Want:     succeeded,
		},
		{
			Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve3"`}},
			Want:  refused + "Cannot replicate the container to its own node, pve3",
		},
	}})
}

func TestFailedCreationOfAVolumeNamesItsHolder(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{
			Edits:    []edit{{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"shared-nfs"}`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     failed + "Cannot create volume: timed out",
		},
		{Edits: []edit{{Of: "proxmox_volume.a"}}, Want: succeeded},
	}})
}

func TestDiskAddedAfterThePlanOfAnEarlyTaintedVM(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`},
			},
			Troubles: []trouble{{Is: "a task fails", After: 1}},
			Want:     failed + "Cannot create VM: the storage is full",
		},
		{
			Between: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}},
			Want:    failed + "Cannot destroy VM: it has changed since the plan",
		},
	}})
}

func TestUnfinishedVMThatWasStartedIsStopped(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     succeeded,
		},
		{Before: []act{{Do: "start", On: "proxmox_vm.a"}}, Want: succeeded},
	}})
}

func TestUnfinishedVMIsStartedAfterThePlan(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     succeeded,
		},
		{
			Between: []act{{Do: "start", On: "proxmox_vm.a"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}})
}

func TestReinstallOfUnfinishedContainerTimesOut(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "vmid", Value: "20100"},
				{Of: "proxmox_container.c", Path: "replace", Value: `"auto"`},
				{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}},
			Want:     failed + "Cannot destroy container: timed out",
		},
		{Troubles: []trouble{{Is: "a task outlasts the timeout"}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "template", Value: `"local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     failed + "Cannot update container: timed out",
		},
	}})
}

func TestTriggerOfAnUnfinishedGuestIsNotSwallowed(t *testing.T) {
	for address, block := range map[string]string{"proxmox_vm.a": `{"name":"a","template":9000}`, "proxmox_container.c": container("c")} {
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
			{
				Edits: []edit{
					{Of: address, Value: block},
					set(address, "reinstall.trigger", "first"),
				},
				Troubles: []trouble{{Is: taskHangs}},
				Want:     succeeded,
			},
			{Edits: []edit{set(address, "reinstall.trigger", "second")}, Want: succeeded},
		}})
	}
}

func TestSnapshotOfANewCloneOnADirectoryHasAWayOut(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{{Edits: []edit{
		{Of: "proxmox_container.c", Value: container("c")},
		{Of: "proxmox_container.c", Path: "vmid", Value: "20100"},
		{Of: "proxmox_container.c", Path: "template"},
		{Of: "proxmox_container.c", Path: "clone_from", Value: `"${proxmox_container.t.vmid}"`},
		{Of: "proxmox_container.t", Value: `{"as_template":true,"hostname":"t","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
		{Of: "proxmox_snapshot.c", Value: `{"name":"before","uid":"${proxmox_container.c.uid}","vmid":"${proxmox_container.c.vmid}"}`},
	}, Troubles: []trouble{{Is: taskFails, After: 2}}, Want: failed + "Cannot create container: the storage is full"}}, Obstacles: []outcome{
		refused + "The new guest's storage does not support snapshots",
	}})
}

func TestASettingIsRemovedBeforeTheGuestIsConfigured(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`},
				{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"format":"qcow2","on_removal":"destroy","size_gib":1}`},
				{Of: "proxmox_vm.a", Path: "on_boot", Value: "true"},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}},
			Want:     succeeded,
		},
		{Troubles: []trouble{{Is: "a task outlasts the timeout"}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "on_boot"}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}}) // The source of the unproven move.
}
