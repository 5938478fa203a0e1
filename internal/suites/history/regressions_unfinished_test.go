package history

import "testing"

func TestMountPointThatOnlyAnUnfinishedCreationListedIsNotDestroyed(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     succeeded,
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func TestDiskThatOnlyAnUnfinishedCreationListedIsNotDestroyed(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi1":{"size_gib":1}}}`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}},
			Want:     succeeded,
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks"}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestMountPointsOfAnUnfinishedContainerAreComparedWithThePlan(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
				{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     succeeded,
		},
		{During: act{Do: "swap", On: "proxmox_container.c", Slot: "mp1", To: "mp0", After: 1}, Want: failed + "Cannot update container: it has changed since the plan"},
	}, Obstacles: []outcome{refused + "mp0 cannot shrink: it is larger than configured"}})
}

func TestNewDiskInTheSlotOfAHeldVolume(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Pool: "terraform", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "reinstall.keep", Value: `["mp0"]`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v7"`}},
			Troubles: []trouble{{Is: killedAfter, After: 3}},
			Want:     killed,
		},
		{Before: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp0"}}, Want: failed + "Cannot undo the failed reinstall of container; Cannot update container"},
	}, Obstacles: []outcome{failed + "Cannot undo the failed reinstall of container; Cannot update container"}})
}

func TestRollbackKeepsTheOldDiskOfAnEarlierReinstall(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"erase":["scsi2"],"trigger":"first"}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"format":"qcow2","on_removal":"destroy","size_gib":2}`},
			{Of: "proxmox_vm.a", Path: "wait_for", Value: `"agent"`},
			{Of: "proxmox_vm.a", Path: "on_wait_timeout", Value: `"warn"`},
		}, Want: succeeded},
		{
			Edits:       []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
			SilentAgent: true,
			Want:        succeeded,
		},
		{
			Before: []act{{Do: "delete unused", On: "proxmox_vm.a", Slot: "unused3"}},
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "reinstall.rollback", Value: "true"},
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v2"`},
			},
			SilentAgent: true,
			Want:        failed + "Cannot update VM: the reinstall failed, and was rolled back, but the old system is not ready",
		},
	}, Obstacles: []outcome{blockedVM}}).mustTell(t, "The rollback has kept disks")
}

func TestUndoOfAReinstallWithoutItsOldSystemDisk(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "wait_for", Value: `"agent"`},
			{Of: "proxmox_vm.a", Path: "on_wait_timeout", Value: `"warn"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"size_gib":1}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"erase":["scsi1","scsi2"],"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:       []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
			SilentAgent: true,
			Want:        succeeded,
		},
		{Between: []act{
			{Do: "back up", On: "proxmox_vm.a"},
			{Do: "delete unused", On: "proxmox_vm.a", Slot: "unused3"},
		}, Want: failed + "Cannot update VM: it has changed since the plan"},
		{Between: []act{{Do: "restore in place", On: "proxmox_vm.a"}}, Want: failed + "Cannot update VM: it has changed since the plan"},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"first"`}}, Want: succeeded},
	}, Obstacles: []outcome{blockedVM}})
}

func TestRecoveryOfAVMWhoseVolumeWasRestoredIntoIt(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "wait_for", Value: `"agent"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
			{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"ceph"}`},
		}, Want: succeeded},
		{
			SilentAgent: true,
			Between:     []act{{Do: "set memory", On: "proxmox_vm.a", To: "999"}},
			Want:        succeeded,
		},
		{Between: []act{{Do: "back up", On: "proxmox_vm.a"}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "restore_from", Value: `"shared-nfs:backup/vzdump-qemu-20002-2000_01_01-00_03_10.vma"`}, set("proxmox_vm.a", "restore_trigger", "1")},
			Between: []act{{Do: "restore", On: "proxmox_vm.a"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "The VM has a copy in place of the proxmox_volume in scsi3"}})
}

func TestMountPointIsReplacedAfterItHasGrown(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
		}, Want: succeeded},
		{
			Edits:  []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0.size_gib", Value: "4"}},
			During: act{Do: "add a disk", On: "proxmox_container.c", Slot: "mp0", After: 3},
			Want:   succeeded,
		},
	}, Obstacles: []outcome{
		refused + "mp0 cannot be resized: its new volume is pending",
		refused + "mp0 cannot shrink: it is larger than configured",
		refused + "Cannot destroy container: it has disks that are not configured",
	}})
}

func TestPlanRejectsTheCleanupOfAReinstallWhoseNewDiskIsInASnapshot(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"power":"stopped","reinstall":{"trigger":"first"}}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{
			Before: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "other"}},
			Edits:  []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"first"`}},
			Want:   refused + "Cannot delete sata5 of VM: a snapshot refers to the volume",
		},
		{
			Before: []act{{Do: "drop snapshot", On: "proxmox_vm.a", To: "other"}},
			Edits:  []edit{set("proxmox_vm.a", "reinstall.trigger", "first")},
			Want:   succeeded,
		},
	}})
}

func TestDiskThatAnOperatorAddsToAnUnfinishedGuestIsKept(t *testing.T) {
	for noun, guest := range map[outcome]struct{ address, block, slot string }{
		"VM":        {"proxmox_vm.a", `{"name":"a","template":9000,"network":{"net1":{"bridge":"vmbr0"}}}`, "scsi2"},
		"container": {"proxmox_container.c", container("c"), "mp1"},
	} {
		isKept := refused + "Cannot destroy " + noun + ": it has disks that are not configured"
		adds := act{Do: "add a disk", On: guest.address, Slot: guest.slot}
		for name, next := range map[string]step{
			"before the plan":  {Before: []act{adds}, Want: succeeded},
			"during the apply": {During: adds, Want: succeeded},
			"before a destroy": {Before: []act{adds}, Edits: []edit{{Of: guest.address}}, Want: isKept},
		} {
			t.Run(string(noun)+"/"+name, func(t *testing.T) {
				replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
					{Edits: []edit{{Of: guest.address, Value: guest.block}}, Troubles: []trouble{{Is: "a task outlasts the timeout"}}, Want: succeeded},
					next,
				}, Obstacles: []outcome{isKept}})
			})
		}
	}
}

func TestPlanListsTheSlotsOfAnUnfinishedVMThatLosesADisk(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{
			Edits:       []edit{{Of: vm, Value: `{"name":"a","template":9000,"wait_for":"agent","disks":{"scsi1":{"on_removal":"destroy","size_gib":1}}}`}},
			SilentAgent: true,
			Want:        succeeded,
		},
		{Edits: []edit{{Of: vm, Path: "disks.scsi1"}}, Want: succeeded},
	}})
}

func TestDiskThatAnOperatorAddsDuringAnUnfinishedReinstallIsKept(t *testing.T) {
	for name, test := range map[string]struct {
		address, block, slot string
		noun                 outcome
		writes               int
	}{
		"old container": {"proxmox_container.c", container("c"), "mp1", "container", 3},
		"new container": {"proxmox_container.c", container("c"), "mp1", "container", 6},
		"staged VM":     {"proxmox_vm.a", `{"name":"a","template":9000}`, "scsi2", "VM", 0},
		"swapped VM":    {"proxmox_vm.a", `{"name":"a","template":9000}`, "scsi2", "VM", 3},
	} {
		t.Run(name, func(t *testing.T) {
			isKept := refused + "Cannot destroy " + test.noun + ": it has disks that are not configured"
			replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
				{Edits: []edit{{Of: test.address, Value: test.block}, set(test.address, "reinstall.trigger", "first")}, Want: succeeded},
				{
					Edits: []edit{
						{Of: test.address, Path: "rolling_update", Value: `{"group":"web","ready_url":"http://members.test/{name}"}`},
						set(test.address, "reinstall.trigger", "v1"),
					},
					Troubles: []trouble{{Is: killedAfter, After: test.writes}},
					Want:     killed,
				},
				{Before: []act{{Do: "add a disk", On: test.address, Slot: test.slot}}, Edits: []edit{{Of: test.address}}, Want: isKept},
			}, Obstacles: []outcome{isKept}})
		})
	}
}

func TestOperatorsDiskWithTheNameOfAnOmittedEFIDiskStays(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "efi_disk", Value: `{"on_removal":"destroy"}`}},
			Between: []act{{Do: "stop", On: "proxmox_vm.a"}},
			Want:    succeeded,
		},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "tpm"}},
			Between:  []act{{Do: "back up", On: "proxmox_vm.a"}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{
			Edits:     []edit{{Of: "proxmox_vm.a", Path: "efi_disk"}},
			NoRefresh: true,
			Between:   []act{{Do: "restore", On: "proxmox_vm.a"}},
			During:    act{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2", After: 3},
			Want:      failed + "Cannot update VM",
		},
	}, Obstacles: []outcome{blockedVM}})
}

func TestStoppedMemberCountsWhileItsReinstallHasDestroyedIt(t *testing.T) {
	const stopped, running = "proxmox_container.c", "proxmox_container.d"
	first := []edit{{Of: stopped, Value: container("c")}, {Of: running, Value: container("d")}}
	for _, address := range []string{stopped, running} {
		first = append(first, set(address, "rolling_update.group", "web"), set(address, "rolling_update.ready_url", "http://members.test/{name}"),
			set(address, "reinstall.trigger", "first"))
	}
	for tasks := range 4 {
		replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
			{Edits: first, Want: succeeded},
			{
				Before:   []act{{Do: "stop", On: stopped}},
				Edits:    []edit{set(stopped, "reinstall.trigger", "second"), set(running, "reinstall.trigger", "second")},
				Troubles: []trouble{{Is: "a task outlasts the timeout", After: tasks}},
				Want:     failed + "Cannot update container: its rolling update group is halted; Cannot update container: timed out",
			},
			{Edits: []edit{set(stopped, "power", "running")}, Want: succeeded},
		}})
	}
}
