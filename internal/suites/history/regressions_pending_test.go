package history

import "testing"

func TestVolumeWhoseRemovalIsPendingIsShown(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`},
		}, Want: succeeded},
		{Between: []act{
			{Do: "add a disk", On: "proxmox_container.c", Slot: "mp0"},
			{Do: "detach", On: "proxmox_container.c", Slot: "mp0"},
		}, Want: succeeded},
		{Replace: "proxmox_container.c", Want: succeeded},
	}})
}

func TestRefilledSlotNamesItsOldVolume(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tpm"}}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`},
			{Of: "proxmox_vm.a", Path: "protection", Value: "true"},
		}, Want: succeeded},
		{Want: succeeded},
	}, Obstacles: []outcome{
		refused + "Cannot destroy VM: it has disks that are not configured; Cannot destroy VM: it is protected",
		refused + "Cannot destroy VM: it has disks that are not configured",
	}})
}

func TestPendingDeletionOfASnapshottedVolumeIsRefused(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`},
			{Of: "proxmox_vm.b", Path: "tpm", Value: `{"on_removal":"destroy"}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_snapshot.b", Value: `{"name":"before","uid":"${proxmox_vm.b.uid}","vmid":"${proxmox_vm.b.vmid}"}`},
			{Of: "proxmox_vm.b", Path: "tpm"},
		}, Want: succeeded},
		{
			Edits: []edit{{Of: "proxmox_vm.b", Path: "reboot", Value: `"auto"`}},
			Want:  refused + "Cannot finish the pending deletion of tpmstate0 of VM: a snapshot refers to the volume",
		},
	}})
}

func TestStopCreatesAnOperatorsPendingVolume(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`}},
			Between: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}},
			Want:    succeeded,
		},
	}, Obstacles: []outcome{
		refused + "mp1 cannot shrink: it is larger than configured",
		refused + "Cannot destroy container: it has disks that are not configured",
	}})
}

func TestRollbackKeepsAPendingVolume(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_snapshot.a", Value: `{"name":"before","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`}},
			RollBack: "proxmox_vm.a",
			Want:     succeeded,
		},
	}, Obstacles: []outcome{refused + "Cannot put tpmstate0 back: its former volume cannot be identified"}})
}

func TestPendingVolumeIsNotResized(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "swap", On: "proxmox_container.c", Slot: "mp1", To: "mp0"}},
			Want:   refused + "Cannot resize mp1 of container: its volume is pending until a reboot; mp0 cannot shrink: it is larger than configured",
		},
		{
			Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}},
			Want:  refused + "Cannot remove mp0 of container: it has a pending volume change; Cannot resize mp1 of container: its volume is pending until a reboot",
		},
	}, Obstacles: []outcome{refused + "Cannot resize mp1 of container: its volume is pending until a reboot; mp0 cannot shrink: it is larger than configured"}})
}

func TestRefilledSlotOfAStoppedVMNamesItsOldVolume(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestNewlyConfiguredSlotWithAPendingVolumeIsNotResized(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
		}, Want: succeeded},
		{
			Before: []act{
				{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"},
				{Do: "swap", On: "proxmox_container.c", Slot: "mp1", To: "mp0"},
			},
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":2}`},
				{Of: "proxmox_container.c", Path: "mount_points.mp0"},
			},
			Want: refused + "Cannot remove mp0 of container: it has a pending volume change; Cannot resize mp1 of container: its volume is pending until a reboot",
		},
	}, Obstacles: []outcome{
		refused + "mp0 cannot shrink: it is larger than configured",
		refused + "Cannot destroy container: it has disks that are not configured",
	}})
}

func TestNewVolumeInASlotLeavesTheOutgoingOneAlone(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.sata1", Value: `{"size_gib":4}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.sata1"}}, Want: succeeded},
		{
			Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.sata1", Value: `{"size_gib":8,"storage":"local-zfs"}`}},
			Want:  refused + "Cannot put sata1 back: its former volume has another storage",
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
	for _, volume := range []string{`"size_gib":1`, `"size_gib":8,"storage":"local-zfs"`, `"size_gib":4,"storage":"local-lvm"`} {
		replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
			{Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":4}`},
			}, Want: succeeded},
			{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}}, Want: succeeded},
			{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/other",` + volume + `}`}}, Want: succeeded},
		}, Obstacles: []outcome{
			refused + "Cannot destroy container: it has disks that are not configured",
			refused + "Cannot destroy container: it has disks that are not configured",
		}})
	}
}

func TestReinstallFinishesTheRemovalInARefilledSlot(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"rollback":true,"trigger":"first"}`},
			{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tpm"}}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v6"`},
			{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"destroy"}`},
		}, Want: succeeded},
	}})
}

func TestReinstallWithAPendingDetach(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`},
			{Of: "proxmox_container.c", Path: "rolling_update", Value: `{"group":"web","ready_url":"http://members.test/{name}"}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "detach", On: "proxmox_container.c", Slot: "mp0"}},
			Edits:  []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`}},
			Want:   refused + "Cannot put mp0 back together with a reinstall, a restore or a migration",
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}}, Want: succeeded}, // It takes back the removal of mp0.
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func TestRemovalOfPendingMountPoint(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
			{Of: "proxmox_container.c", Path: "node", Value: `"pve3"`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_container.c", Path: "node", Value: `"pve1"`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"path":"/other","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}},
			Between: []act{{Do: "attach unused", On: "proxmox_container.c", Slot: "unused0", To: "mp1"}},
			Want:    failed + "Cannot update container: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "Cannot remove mp1 of container: it has a pending volume change"}})
}

func TestContainerStopsAfterItsDetachWasPlanned(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}},
			Between: []act{{Do: "stop", On: "proxmox_container.c"}},
			Want:    succeeded,
		},
	}})
}

func TestReinstallFinishesPendingDeletionOfStoppedVM(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1"}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`},
			{Of: "proxmox_vm.a", Path: "reinstall.keep", Value: `["scsi1"]`},
			{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v4"`},
		}, Want: succeeded},
	}})
}

func TestPendingVolumeWithoutSize(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "attach unused", On: "proxmox_container.c", Slot: "unused0", To: "mp0"}},
			Want:   refused + "Cannot resize mp0 of container: its volume is pending until a reboot",
		},
	}, Obstacles: []outcome{
		refused + "Cannot resize mp0 of container: its volume is pending until a reboot",
		refused + "mp0 cannot shrink: it is larger than configured",
		refused + "Cannot destroy container: it has disks that are not configured",
	}})
}

func TestReinstallDeletesTheVolumeThatItsStopCreates(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			{Of: ct, Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`},
			set(ct, "on_destroy.unknown_disks", "destroy"),
			set(ct, "reinstall.trigger", "first"),
		}, Want: succeeded},
		{Before: []act{{Do: "add a disk", On: ct, Slot: "mp1"}}, Edits: []edit{set(ct, "reinstall.trigger", "second")}, Want: succeeded},
	}})
}

func TestLaterDiskInTheSlotOfAPendingRemovalIsUnknown(t *testing.T) {
	for kind, g := range map[string]struct{ address, block, group, slot, disk string }{
		"VM":        {"proxmox_vm.a", `{"name":"a","template":9000}`, "disks.", "sata1", `{"size_gib":1}`},
		"container": {"proxmox_container.c", container("c"), "mount_points.", "mp0", `{"backup":true,"path":"/mp0","size_gib":1}`},
	} {
		replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
			{Edits: []edit{
				{Of: g.address, Value: g.block},
				{Of: g.address, Path: g.group + g.slot, Value: g.disk},
			}, Want: succeeded},
			{Edits: []edit{{Of: g.address, Path: g.group + g.slot}}, Want: succeeded},
			{Before: []act{
				{Do: "stop", On: g.address},
				{Do: "delete unused", On: g.address, Slot: "unused0"},
				{Do: "add a disk", On: g.address, Slot: g.slot},
			}, Want: succeeded},
		}, Obstacles: []outcome{refused + outcome("Cannot destroy "+kind+": it has disks that are not configured")}})
	}
}

func TestRemovingCloudInitLeavesItsNewDrivePending(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Source: source{Type: "proxmox_vm", Values: []string{"delete=ide2"}}, Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9002}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "cloud_init", Value: `{"user":"v4"}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "cloud_init"}}, Want: succeeded},
	}})
}

func TestRetryAppliesWhatItsFirstAttemptLeftPending(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"reboot":"auto","on_boot":true}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: vm, Path: "on_boot"}, set(vm, "network.net1.bridge", "vmbr1"), set(vm, "disks.scsi1.size_gib", 1)},
			Troubles: []trouble{{Is: "a storage's lock times out"}},
			Want:     succeeded,
		},
	}})
}

func TestRetryRepeatsNoMountPointOfAContainerThatItHasProtected(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: ct, Value: container("c")}, {Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`}}, Want: succeeded},
		{Edits: []edit{set(ct, "protection", true), set(ct, "mount_points.mp0.path", "/other")}, Troubles: []trouble{{Is: lostResponse}}, Want: succeeded},
		{Edits: []edit{set(ct, "protection", false)}, Want: succeeded},
	}})
}

func TestRetryRepeatsNoRemovalOfADiskOfAVMThatItHasProtected(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"sata1":{"size_gib":1}}}`}}, Want: succeeded},
		{Edits: []edit{set(vm, "protection", true), {Of: vm, Path: "disks"}}, Troubles: []trouble{{Is: lostResponse}}, Want: succeeded},
		{Edits: []edit{set(vm, "protection", false)}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestAMigrationRenamesADiskWithAPendingChange(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi0.discard", Value: "true"}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}, Want: succeeded},
	}})
}

func TestAMoveOfThePendingSystemDiskRunsNoCommand(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_guest_command.a", Value: `{"command":["true"],"input":"never-print-this-password","timeout":"1m","vmid":"${proxmox_vm.a.vmid}"}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"format":"qcow2","on_removal":"destroy","size_gib":1}`},
		}, Want: succeeded},
		{
			Edits:  []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1.backup", Value: "false"}},
			During: act{Do: "set an option", On: "proxmox_vm.a", Slot: "scsi0", To: "cache=writethrough", After: 1},
			Want:   succeeded,
		},
		{Between: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-thick"}}, Want: succeeded},
	}, Obstacles: []outcome{
		refused + "Cannot destroy VM: it has disks that are not configured",
		refused + "Cannot destroy VM: it has disks that are not configured",
	}})
}
