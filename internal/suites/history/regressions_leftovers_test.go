package history

import "testing"

func TestMigrationDeletesNoReplicatedVolume(t *testing.T) {
	h := history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve2":{}}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`}}, Troubles: []trouble{{Is: storageLocked}}, Want: succeeded},
	}}
	if r := playAgain(t, h); r.failure != nil || len(r.missed) != 1 || len(r.surprises(h)) != 1 {
		t.Errorf("%v, %q: want a migration that never takes the storage's lock", r.failure, r.surprises(h))
	}
}

func TestMigrationOfAReplicatedVMLeavesItsCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve1"`}},
			Troubles: []trouble{{Is: storageLocked}},
			Want:     failed + "Cannot update VM",
		},
	}})
}

func TestSourceOfAMigrationIsInTheWayOfAFixedVMID(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`},
				{Of: "proxmox_vm.b", Path: "vmid", Value: "20110"},
				{Of: "proxmox_vm.b", Path: "node", Value: `"pve2"`},
			},
			Troubles: []trouble{{Is: freeLocked}},
			Want:     failed + "Cannot create VM",
		},
	}, Obstacles: []outcome{failed + "Cannot create VM: a volume of an earlier guest has its VMID"}})
}

func TestNewVolumeAfterADestroyThatFailedHalfway(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`}},
			Replace:  "proxmox_container.c",
			Troubles: []trouble{{Is: freeLocked, After: 1}},
			Want:     failed + "Cannot destroy container: timed out",
		},
	}, Obstacles: []outcome{failed + "Cannot update container"}})
}

func TestLeftoversOfATemporaryCloneAreDeleted(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v7"`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 1}},
			Want:     failed + "Cannot update VM: timed out",
		},
	}})
}

func TestCloudInitDriveThatAKilledApplyReplacedIsDeleted(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v3\n"}`}},
			Troubles: []trouble{{Is: "killed after a call", After: 1}},
			Want:     killed,
		},
	}})
}

func TestFailedCreationOfAContainersHolderLeavesNothing(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_container.c", Path: "ha", Value: "{}"},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v7"`}},
			Troubles: []trouble{{Is: "a task fails"}},
			Want:     failed + "Cannot update container: the storage is full",
		},
	}})
}

func TestFailedMountPointOrphansNoOther(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
				{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
			},
			Troubles: []trouble{{Is: "a storage's lock times out", After: 1}},
			Want:     succeeded,
		},
	}})
}

func TestOldDiskWhoseDeletionBeganIsNoWayBack(t *testing.T) {
	for _, trigger := range []string{`"v5"`, `"first"`} {
		replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
			{Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
				{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
			}, Want: succeeded},
			{
				Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v4"`}},
				Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
				Want:     failed + "Cannot update VM: timed out",
			},
			{
				Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v5"`}},
				Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
				Want:     failed + "Cannot update VM: timed out",
			},
			{Edits: []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: trigger}}, Want: succeeded},
		}})
	}
}

func TestFailedWriteOrphansNoCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`},
				{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`},
			},
			Troubles: []trouble{
				{Is: "a storage's lock times out"},
				{Is: "deletions time out on the storage's lock"},
			},
			Want: failed + "Cannot update VM: timed out",
		},
	}})
}

func TestLeftoverThatStaysLeavesNoUnknownValue(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"format":"raw","size_gib":2}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "protect", On: "proxmox_vm.a"}},
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`},
				{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"format":"qcow2","on_removal":"destroy","size_gib":2}`},
				{Of: "proxmox_vm.a", Path: "network.net1", Value: `{"bridge":"vmbr0"}`},
			},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 1}},
			Want:     failed + "Cannot update VM: volumes are left on the storage",
		},
	}, Obstacles: []outcome{failed + "Cannot update VM: volumes are left on the storage"}})
}

func TestNamedOrphanIsInTheWayOfAReplacement(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "vmid", Value: "20100"},
		}, Want: succeeded},
		{
			Replace: "proxmox_vm.a",
			Troubles: []trouble{
				{Is: "killed after a call", After: 2},
				{Is: "deletions time out on the storage's lock"},
			},
			Want: killed,
		},
		{
			OtherToken: true,
			Want:       failed + "Cannot create VM: a volume of an earlier guest has its VMID",
		},
	}})
}

func TestStartOfHalfDestroyedContainer(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`},
		}, Want: succeeded},
		{
			Before:   []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}},
			Edits:    []edit{{Of: "proxmox_container.c"}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 1}},
			Want:     failed + "Cannot destroy container: timed out",
		},
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "ha", Value: "{}"},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "power", Value: `"running"`}}, Want: failed + "Cannot update container: volume 'ceph:vm-20001-disk-0' does not exist"},
	}, Obstacles: []outcome{
		refused + "Cannot update container: its HA resource is in the error state",
		refused + "Cannot destroy container: it has disks that are not configured",
	}})
}

func TestCloneFailsAfterTheTimeout(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{Between: []act{{Do: "delete", On: "proxmox_vm.a"}}, Want: succeeded},
		{Troubles: []trouble{
			{Is: "a storage's lock times out", After: 1},
			{Is: "a task outlasts the timeout"},
		}, Want: succeeded},
	}})
}

func TestLeftoverIsNamedOnceItsVMIDIsTaken(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v2\n"}`}},
			Between:  []act{{Do: "back up", On: "proxmox_vm.a"}},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Before: []act{{Do: "restore", On: "proxmox_vm.a", Fails: true}}, Want: succeeded},
	}})
}

func TestLeftoverOfLinkedCloneDoesNotBlockThePlan(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","replace":"auto","template":9000}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
			{Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`},
			{Of: "proxmox_vm.a", Path: "linked_clone", Value: "true"},
		}, Want: succeeded},
		{
			Edits: []edit{{Of: "proxmox_template.t", Path: "disks.scsi0.size_gib", Value: "6"}},
			Troubles: []trouble{
				{Is: "killed before a call", After: 1},
				{Is: "a storage's lock times out"},
			},
			Want: killed,
		},
	}})
}

func TestSeedReplacesSnapshottedCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_snapshot.a", Value: `{"name":"before","vmid":"${proxmox_vm.a.vmid}"}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "protection", Value: "true"},
			{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v4\n"}`},
		}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it is protected"}})
}

func TestTemporaryCloneGoesAfterItsVMWasDeleted(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`},
			{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v3"`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 1}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{
			Between: []act{{Do: "delete", On: "proxmox_vm.a"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}})
}

func TestFailedCloneGetsNoTemporaryVM(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{{
		Edits:    []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}},
		Troubles: []trouble{{Is: "a task fails", After: 1}, {Is: "a storage's lock times out", After: 1}},
		Want:     failed + "Cannot create VM: volumes are left on the storage",
	}}})
}

func TestAGuestIsRemovedAfterItsCreationLeftVolumes(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			},
			Troubles: []trouble{
				{Is: "a storage's lock times out", After: 1},
				{Is: "deletions time out on the storage's lock"},
			},
			Want: failed + "Cannot create container: timed out",
		},
		{Edits: []edit{{Of: "proxmox_container.c"}}, Want: succeeded},
	}})
}

func TestADestroyTimesOutOnAnotherNodeThanPlanned(t *testing.T) {
	for _, g := range []struct{ kind, address, block string }{
		{"VM", "proxmox_vm.a", `{"name":"a","template":9000}`},
		{"container", "proxmox_container.c", container("c")},
	} {
		t.Run(g.kind, func(t *testing.T) {
			replay(t, history{Version: "8.4", Storage: "local-dir", Steps: []step{
				{Edits: []edit{{Of: g.address, Value: g.block}, set(g.address, "node", "pve3")}, Want: succeeded},
				{
					Replace: g.address,
					Between: []act{{Do: "migrate", On: g.address, To: "pve1"}},
					Troubles: []trouble{
						{Is: "a task outlasts the timeout", After: 1},
						{Is: "deletions time out on the storage's lock"},
					},
					Want: failed + outcome("Cannot destroy "+g.kind+": timed out"),
				},
			}})
		})
	}
}

func TestANewVolumeIsKeptInASlotThatWasEmptiedUnseen(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","mount_points":{"mp1":{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}},"on_boot":true,"password_wo":"never-print-this-password","reboot":"auto","root_volume":{"size_gib":1},"tags":["one"],"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}},
			Troubles: []trouble{{Is: "a call fails"}},
			Want:     failed + "Cannot update container",
		},
		{
			Before: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}},
			Edits:  []edit{{Of: "proxmox_container.c", Value: `{"ha":{},"hostname":"c","memory":{"mib":256},"mount_points":{"mp1":{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}},"network":{"net1":{"bridge":"vmbr0"}},"password_wo":"never-print-this-password","power":"stopped","reboot":"auto","root_volume":{"size_gib":4},"tags":["one"],"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}},
			Want:   refused + "mp1 cannot be resized: its new volume is pending",
		},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-dir"`}},
			Troubles: []trouble{{Is: "all calls fail after one", After: 3}},
			Want:     failed + "Cannot update container",
		},
		{Before: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}
