package history

import (
	"strings"
	"testing"
)

func TestSlotOfAVanishedMountPointIsForgotten(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "on_destroy.unknown_disks", Value: `"destroy"`},
			{Of: "proxmox_container.c", Path: "template"},
			{Of: "proxmox_container.c", Path: "clone_from", Value: `"${proxmox_container.t.vmid}"`},
			{Of: "proxmox_container.t", Value: `{"as_template":true,"hostname":"t","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits:  []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1.path", Value: `"/other"`}}, // The same path would take back the removal.
			Before: []act{{Do: "detach", On: "proxmox_container.c", Slot: "mp1"}},
			Want:   refused + "mp1 was removed from the container outside Terraform",
		},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}},
			Between: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"}},
			Want:    failed + "Cannot update container: it has changed since the plan",
		},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "reboot", Value: `"auto"`}}, // Otherwise it stays where it was moved to.
			Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve1"}},
			Want:    succeeded,
		},
	}})
}

func TestSlotOfAVanishedDiskIsForgotten(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "on_destroy.unknown_disks", Value: `"destroy"`},
			{Of: "proxmox_snapshot.a", Value: `{"name":"before","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"size_gib":2}`},
		}, Want: succeeded},
		{
			Before:   []act{{Do: "detach", On: "proxmox_vm.a", Slot: "scsi2"}},
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}},
			RollBack: "proxmox_vm.a",
			Want:     succeeded,
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tags", Value: `["one","v4"]`}}, Want: succeeded},
	}})
}

func TestUnfinishedVMThatWasMovedStays(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     succeeded,
		},
		{Between: []act{{Do: "migrate", On: "proxmox_vm.a", To: "pve2"}}, Want: succeeded},
	}})
}

func TestRollbackToARemovedCloudInitDrive(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_snapshot.a", Value: `{"name":"before","vmid":"${proxmox_vm.a.vmid}"}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`},
				{Of: "proxmox_vm.a", Path: "power", Value: `"running"`},
			},
			RollBack: "proxmox_vm.a",
			Want:     succeeded,
		},
	}})
}

func TestVolumeInTwoSlotsDoesNotBlockTheDestroy(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c"}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 2}},
			Want:     failed + "Cannot destroy container: timed out",
		},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
			},
			Between: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp0"}},
			Want:    succeeded,
		},
	}, Obstacles: []outcome{
		refused + "mp0 cannot shrink: it is larger than configured",
		refused + "Cannot destroy container: it has disks that are not configured",
	}})
}

func TestReinstallDropsNoMountThatThePlanLacks(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v3"`}},
			Between: []act{{Do: "lend a disk", On: "proxmox_container.c", Slot: "mp1"}},
			Want:    failed + "Cannot update container: it has changed since the plan",
		},
	}, Obstacles: []outcome{failed + "Cannot update container"}}) // The next reinstall keeps the VM's disk, which cannot be mounted.
}

// A backup lacks the EFI disk of a VM without UEFI, and a restored disk may get its name.
func TestVolumeOfARemovedSlotStaysInItsOtherSlot(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"power":"stopped","efi_disk":{"on_removal":"destroy"}}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"size_gib":1}`}}, Want: succeeded},
		{
			Before: []act{
				{Do: "back up", On: "proxmox_vm.a"},
				{Do: "restore", On: "proxmox_vm.a"},
			},
			Edits: []edit{{Of: "proxmox_vm.a", Path: "efi_disk"}},
			Want:  succeeded,
		},
	}})
}

func TestOldSeedIsNoProofOfAnUpload(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_snapshot.a", Value: `{"name":"other","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`},
			{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v0\n"}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed.user_data", Value: `"#cloud-config\nhostname: v1\n"`}},
			RollBack: "proxmox_vm.a",
			Want:     succeeded,
		},
		{Troubles: []trouble{{Is: "a response is lost"}}, Want: succeeded},
	}})
}

func TestRestoredTwinPassesForTheVolumeShown(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`}},
			Between: []act{{Do: "back up", On: "proxmox_container.c"}},
			Want:    succeeded,
		},
		{
			Replace: "proxmox_container.c",
			Between: []act{{Do: "restore", On: "proxmox_container.c"}},
			Want:    succeeded,
		},
	}})
}

func TestGuestThatIsConfiguredAsStoppedIsNoMember(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`},
			{Of: "proxmox_vm.b", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_vm.b", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_vm.b", Path: "rolling_update", Value: `{"after_command":["echo","uncordon","{name}"],"before_command":["echo","drain","{name}"],"group":"web","ready_command":["true"],"ready_timeout":"3m"}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "start", On: "proxmox_vm.b"}},
			Edits:  []edit{{Of: "proxmox_vm.b", Path: "reinstall.trigger", Value: `"v6"`}},
			Want:   succeeded,
		},
	}})
}

func TestVolumeIsDeletedAfterItsSnapshot(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
			{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"local-lvm"}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}},
			Edits:  []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}},
			Want:   succeeded,
		},
		{Edits: []edit{{Of: "proxmox_volume.a"}}, Want: failed + "Cannot delete volume: it is in use"},
	}, Obstacles: []outcome{failed + "Cannot delete volume: it is in use"}})
}

func TestRestoredFormerMemberIsTakenOutOfItsGroup(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"vmid":20001}`},
			{Of: "proxmox_vm.a", Path: "rolling_update", Value: `{"after_command":["echo","uncordon","{name}"],"before_command":["echo","drain","{name}"],"group":"web","ready_command":["true"],"ready_timeout":"3m"}`},
		}, Want: succeeded},
		{Before: []act{{Do: "back up", On: "proxmox_vm.a"}}, Want: succeeded},
		{Before: []act{{Do: "delete", On: "proxmox_vm.a"}}, Edits: []edit{set("proxmox_vm.a", "replace", "auto")}, Want: succeeded},
		{Between: []act{{Do: "restore", On: "proxmox_vm.a"}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "vmid"}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "reboot", Value: `"auto"`},
				{Of: "proxmox_vm.a", Path: "cpu.cores", Value: "3"},
			},
			Want: failed + "Cannot update VM: its rolling update group is halted",
		},
	}})
}

func TestNamesakeOfAnotherSizeIsNotDetached(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"size_gib":2}`},
		}, Want: succeeded},
		{
			Before:    []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi2", To: "local-zfs"}},
			Edits:     []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}},
			NoRefresh: true,
			Between:   []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}},
			Want:      failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestCommandRunsAfterARestoreAndAReinstall(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_guest_command.a", Value: `{"command":["true"],"input":"never-print-this-password","timeout":"1m","vmid":"${proxmox_vm.a.vmid}"}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"rollback":true,"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v3"`}},
			Between: []act{{Do: "back up", On: "proxmox_vm.a"}},
			Want:    succeeded,
		},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"first"`}},
			Between: []act{{Do: "restore", On: "proxmox_vm.a"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{failed + "Cannot run the command in VM: the VM is stopped"}})
}

func TestGuestThatIsMeantToBeStoppedNeedsNoReadyURL(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_container.c", Path: "node", Value: `"pve1"`},
			{Of: "proxmox_container.c", Path: "rolling_update", Value: `{"group":"web","ready_url":"http://members.test/{name}"}`},
		}, Want: succeeded},
		{
			Before:  []act{{Do: "start", On: "proxmox_container.c"}},
			Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve3"}},
			Want:    succeeded,
		},
	}})
}

func TestUndoneReinstallComparesItsSlots(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c"}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot destroy container: timed out",
		},
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "reinstall.keep", Value: `["mp1"]`},
				{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v3"`},
			},
			Troubles: []trouble{{Is: "a task fails", After: 1}},
			Want:     failed + "Cannot update container: the storage is full",
		},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Value: container("c")}},
			Between: []act{{Do: "detach", On: "proxmox_container.c", Slot: "mp1"}},
			Want:    failed + "Cannot update container: it has changed since the plan",
		},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}},
			Between: []act{{Do: "attach unused", On: "proxmox_container.c", Slot: "unused0", To: "mp0"}},
			Want:    failed + "Cannot update container: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func TestMovedVolumeBlocksADestroyUntilItIsTakenAway(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
			{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"local-dir"}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a"}},
			Between: []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi3", To: "local-zfs"}},
			Want:    failed + "Cannot destroy VM",
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM"}})
}

func TestTaintedVMKeepsADiskAddedAfterThePlan(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
				{Of: "proxmox_vm.a", Path: "tags", Value: `["one"]`},
				{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"ceph"}`},
			},
			Troubles: []trouble{{Is: "reads fail", After: 3}},
			Want:     failed + "Cannot create VM",
		},
		{
			Between: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}},
			Want:    failed + "Cannot destroy VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{blockedVM}})
}

func TestSnapshotOutlivesManuallyDeletedVM(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
			{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"shared-nfs"}`},
		}, Want: succeeded},
		{Before: []act{
			{Do: "snapshot", On: "proxmox_vm.a", To: "before"},
			{Do: "delete", On: "proxmox_vm.a"},
		}, Want: succeeded},
		{Between: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}}, Want: succeeded},
		{RollBack: "proxmox_vm.a", Want: succeeded},
	}})
}

func TestRestoredEFIDiskNamesAnotherDisk(t *testing.T) {
	for onRemoval, want := range map[string]outcome{"detach": succeeded, "destroy": failed + "Cannot update VM"} {
		restore := []act{{Do: "restore", On: "proxmox_vm.a"}}
		removal := []edit{{Of: "proxmox_vm.a", Path: "efi_disk"}}
		for _, last := range []step{{Edits: removal, Between: restore, Want: want}, {Edits: removal, Before: restore, Want: succeeded}} {
			replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
				{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi1":{"size_gib":1}},"efi_disk":{"on_removal":"` + onRemoval + `"}}`}}, Want: succeeded},
				{Before: []act{{Do: "back up", On: "proxmox_vm.a"}}, Want: succeeded},
				last,
			}})
		}
	}
}

func TestRollbackInHAsErrorState(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_snapshot.c", Value: `{"name":"before","vmid":"${proxmox_container.c.vmid}"}`},
			{Of: "proxmox_container.c", Path: "ha", Value: "{}"},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`}},
			Troubles: []trouble{{Is: "a task fails"}},
			RollBack: "proxmox_container.c",
			Want:     failed + "Cannot update container: the storage is full",
		},
	}, Obstacles: []outcome{refused + "Cannot update container: its HA resource is in the error state"}})
}

func TestNewDiskTakesTheNameOfAnUnusedOne(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","replace":"auto","template":9000}`},
			{Of: "proxmox_vm.a", Path: "on_destroy.unknown_disks", Value: `"destroy"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"size_gib":2}`},
			{Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
			{Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}}, Want: succeeded},
		{
			Edits: []edit{{Of: "proxmox_template.t", Path: "disks.scsi0.size_gib", Value: "9"}},
			Between: []act{
				{Do: "delete unused", On: "proxmox_vm.a", Slot: "unused0"},
				{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"},
			},
			Want: failed + "Cannot destroy VM: it has changed since the plan",
		},
	}})
}

func TestEmptyMapAfterAFailedUpdateOfAnUnmanagedDevice(t *testing.T) {
	for kind, guest := range map[string]string{"container": container("a"), "VM": `{"name":"a","template":9000}`} {
		address := "proxmox_" + strings.ToLower(kind) + ".a"
		for _, network := range []string{`{}`, `{"net2":{"bridge":"vmbr0"}}`, ""} {
			replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
				{Edits: []edit{{Of: address, Value: guest}, {Of: address, Path: "power", Value: `"stopped"`}}, Want: succeeded},
				{
					Before:   []act{{Do: "add a NIC", On: address, Slot: "net1"}},
					Edits:    []edit{{Of: address, Path: "network.net1", Value: `{"bridge":"vmbr0"}`}, {Of: address, Path: "power", Value: `"running"`}},
					Troubles: []trouble{{Is: "a call fails", After: 1}},
					Want:     failed + outcome("Cannot update "+kind),
				},
				{Edits: []edit{{Of: address, Path: "network", Value: network}, {Of: address, Path: "power", Value: `"stopped"`}, {Of: address, Path: "cpu.cores", Value: "3"}}, Want: succeeded},
			}})
		}
	}
}

func TestLineThatAFailedUpdateRemovedReplacesAnOperatorsValue(t *testing.T) {
	cached := edit{Of: "proxmox_vm.a", Value: `{"disks":{"scsi0":{"cache":"writeback"}},"ha":{},"name":"a","reboot":"auto","template":9000}`}
	uncached := edit{Of: "proxmox_vm.a", Path: "disks.scsi0.cache"}
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{cached}, Want: succeeded},
		{
			Edits:    []edit{uncached, {Of: "proxmox_vm.a", Path: "ha"}},
			Troubles: []trouble{{Is: "all calls fail after one for HA or replication"}},
			Want:     failed + "Cannot update VM",
		},
		{Before: []act{{Do: "set an option", On: "proxmox_vm.a", Slot: "scsi0", To: "cache=writethrough"}}, Edits: []edit{cached}, Want: succeeded},
		{Edits: []edit{uncached}, Want: succeeded},
	}})
}
