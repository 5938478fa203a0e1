package history

import (
	"strings"
	"testing"
)

func TestResumedReinstallKeepsNoRemovedMountPoint(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v4"`},
				{Of: "proxmox_container.c", Path: "mount_points.mp0"},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}},
			Want:     failed + "Cannot update container: timed out",
		},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func TestResumedReinstallThatTimesOutFails(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "reinstall.keep", Value: `["mp1"]`},
				{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v3"`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Troubles: []trouble{{Is: "a task outlasts the timeout"}}, Want: failed + "Cannot update container: timed out"},
	}})
}

func TestSeedOfAFailedApplyIsRemovedByARevert(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed"}}, Want: succeeded},
	}})
}

func TestVolumeIsTakenOverDespiteALostResponse(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
				{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"ceph"}`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     failed + "Cannot create volume: timed out",
		},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "disks.scsi3"}},
			Troubles: []trouble{{Is: "a response is lost", After: 1}},
			Want:     succeeded,
		},
		{OtherMachine: true, Want: succeeded},
	}})
}

func TestCloudInitDriveIsNotRenamedByAMigration(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve1"`}},
			Troubles: []trouble{{Is: "a storage's lock times out"}},
			Want:     failed + "Cannot update VM",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}, Want: refused + "Cannot migrate the VM from pve1 to pve2"},
	}})
}

func TestOldDiskThatIsBeingDeletedIsNoWayBack(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`},
			set("proxmox_vm.a", "timeouts.update", "150s"), // It has to end while a deletion runs.
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v0"`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
			Between: []act{{Do: "delete unused", On: "proxmox_vm.a", Slot: "unused1"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}})
}

func TestUnfinishedReinstallKeepsNoSlotThatNeverExisted(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "template", Value: `"local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall.keep", Value: `["mp1"]`}}, Want: refused + "mp1 in reinstall.keep does not exist"},
	}})
}

func TestKeptOldDisksAreKnownWithoutARefresh(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "wait_for", Value: `"agent"`},
			{Of: "proxmox_vm.a", Path: "on_wait_timeout", Value: `"warn"`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:       []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v2"`}},
			SilentAgent: true,
			Want:        succeeded,
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v4"`}}, Want: succeeded},
		{
			Edits:     []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v5"`}},
			NoRefresh: true,
			Want:      succeeded,
		},
	}})
}

func TestFailedMoveOfAContainersVolumeIsRepeated(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-dir"`}},
			Troubles: []trouble{{Is: "a task fails"}},
			Want:     failed + "Cannot update container: the storage is full",
		},
	}})
}

func TestFailedUpdateHasMigratedTheShownVolume(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`},
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v2"`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 2}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{NoRefresh: true, Want: succeeded},
	}})
}

func TestFailedUpdateThatAddedANICHasAValidState(t *testing.T) {
	for _, next := range []edit{set("proxmox_vm.a", "description", "new"), set("proxmox_vm.a", "network", nil)} {
		replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
			{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","power":"stopped","template":9000}`}}, Want: succeeded},
			{
				Edits: []edit{
					set("proxmox_vm.a", "power", "running"),
					set("proxmox_vm.a", "cloud_init.user", "admin"),
					set("proxmox_vm.a", "network.net1.bridge", "vmbr0"),
				},
				Troubles: []trouble{{Is: taskFails}},
				Want:     failed + "Cannot update VM: the storage is full",
			},
			{
				Edits:     []edit{next},
				NoRefresh: true,
				Want:      succeeded,
			},
		}})
	}
}

func TestSwappedDiskKeepsItsLargerSize(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "rolling_update", Value: `{"group":"web","ready_command":["true"]}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"format":"qcow2","on_removal":"destroy","size_gib":1}`},
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`},
			},
			SilentAgent: true,
			Want:        failed + "Cannot update VM: timed out",
		},
		{
			Between: []act{{Do: "attach unused", On: "proxmox_vm.a", Slot: "unused1", To: "scsi1"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{
		refused + "Cannot destroy VM: it has disks that are not configured",
	}})
}

func TestFailedStopNamesHAsErrorState(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "ha", Value: "{}"},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`}},
			Troubles: []trouble{{Is: "a task fails"}},
			Want:     failed + "Cannot update container: the storage is full",
		},
	}, Obstacles: []outcome{refused + "Cannot update container: its HA resource is in the error state"}})
}

func TestResumedReinstallStartsVMWithoutRefresh(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v6"`}},
			Troubles: []trouble{{Is: "killed after a call"}},
			Want:     killed,
		},
		{
			Before:    []act{{Do: "stop", On: "proxmox_vm.a"}},
			NoRefresh: true,
			Want:      succeeded,
		},
	}})
}

func TestDestroyWithoutRefreshAfterKilledReinstall(t *testing.T) {
	r := replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reinstall":{"trigger":"first"}}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"second"`}},
			Troubles: []trouble{{Is: "killed after a call"}},
			Want:     killed,
		},
		{
			Edits:     []edit{{Of: "proxmox_vm.a"}},
			NoRefresh: true,
			Want:      succeeded,
		},
	}})
	if diary := strings.Join(r.diary, "\n"); !strings.Contains(diary, "sata5=") || strings.Contains(diary, "has changed since the plan") {
		t.Errorf("%v\n%s", r.failure, diary)
	}
}

func TestRevertRemovesJobOfFailedUpdate(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve1":{}}`}},
			Troubles: []trouble{{Is: "reads fail"}},
			Want:     failed + "Cannot update VM",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "replication"}}, Want: succeeded},
	}})
}

func TestStagingIsRetriedAfterSomeDisks(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"format":"qcow2","on_removal":"destroy","size_gib":1}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"format":"qcow2","size_gib":2}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"erase":["scsi1","scsi2"],"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
			Troubles: []trouble{{Is: "a storage's lock times out", After: 2}},
			Want:     succeeded,
		},
		{
			Edits:     []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2.size_gib", Value: "5"}},
			NoRefresh: true,
			Want:      succeeded,
		},
	}})
}

func TestKeptOldDisksAreKnownWithoutRefresh(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "wait_for", Value: `"agent"`},
			{Of: "proxmox_vm.a", Path: "on_wait_timeout", Value: `"warn"`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:       []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v3"`}},
			SilentAgent: true,
			Want:        succeeded,
		},
		{
			Edits:     []edit{{Of: "proxmox_vm.a", Path: "protection", Value: "true"}},
			NoRefresh: true,
			Want:      refused + "Cannot reinstall VM: it would be protected",
		},
	}})
}

func TestContainerIsDeletedAfterItsUndoWasPlanned(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "ha", Value: "{}"},
				{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v4"`},
			},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update container: timed out",
		},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"first"`}},
			Between: []act{{Do: "take the VMID", On: "proxmox_container.c"}},
			Want:    failed + "Cannot undo the reinstall of container: it has changed since the plan",
		},
	}, Obstacles: []outcome{failed + "Cannot update container: the guest is not managed by this provider"}})
}

func TestRevertRemovesTheJobOfAKilledUpdate(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`},
		}, Want: succeeded},
		{
			Replace:  "proxmox_container.c",
			Troubles: []trouble{{Is: "killed after a call", After: 1}},
			Want:     killed,
		},
		{Troubles: []trouble{{Is: "killed after a call"}}, Want: killed},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "replication"}}, Want: succeeded},
	}})
}

func TestMemberIsReadyAfterItsReinstallIsUndone(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.d", Value: container("d")},
			{Of: "proxmox_container.d", Path: "rolling_update", Value: `{"group":"web","ready_url":"http://members.test/{name}"}`},
			{Of: "proxmox_container.d", Path: "reinstall.trigger", Value: `"v0"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.d", Path: "reinstall.trigger", Value: `"v1"`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Edits: []edit{{Of: "proxmox_container.d", Path: "reinstall.trigger", Value: `"v0"`}}, Want: succeeded},
	}})
}

func TestMemberThatAKilledApplyTookOutIsNotAsked(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "rolling_update", Value: `{"group":"web","ready_timeout":"3m","ready_url":"http://members.test/{name}"}`},
			{Of: "proxmox_container.d", Value: container("d")},
			{Of: "proxmox_container.d", Path: "rolling_update", Value: `{"group":"web","ready_timeout":"3m","ready_url":"http://members.test/{name}"}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "reboot", Value: `"auto"`},
				{Of: "proxmox_container.c", Path: "console.tty_count", Value: "1"},
				{Of: "proxmox_container.d", Path: "reboot", Value: `"auto"`},
				{Of: "proxmox_container.d", Path: "console.tty_count", Value: "1"},
				{Of: "proxmox_container.c", Path: "rolling_update"},
			},
			Troubles: []trouble{{Is: "killed after a call", After: 1}},
			Want:     killed,
		},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "rolling_update", Value: `{"group":"web","ready_timeout":"3m","ready_url":"http://members.test/{name}"}`},
			},
			NoRefresh: true,
			Want:      succeeded,
		},
	}})
}
