package history

import "testing"

func TestTakenSnapshotNameIsRejected(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_snapshot.a", Value: `{"name":"before","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`}},
			Between: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}},
			Want:    failed + "Cannot create the snapshot of guest",
		},
	}, Obstacles: []outcome{failed + "Cannot create the snapshot of guest"}})
}

func TestTakenSnapshotNameIsRejectedWithoutUID(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_snapshot.a", Value: `{"name":"other","vmid":"${proxmox_vm.a.vmid}"}`}},
			Between: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "other"}},
			Want:    failed + "Cannot create the snapshot of guest",
		},
	}, Obstacles: []outcome{failed + "Cannot create the snapshot of guest"}})
}

func TestRenamingASnapshotToATakenNameIsRejectedInThePlan(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_snapshot.a", Value: `{"name":"other","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`}},
			Between: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}},
			Want:    succeeded,
		},
		{Edits: []edit{{Of: "proxmox_snapshot.a", Path: "name", Value: `"before"`}}, Want: refused + "Cannot create a snapshot of VM on pve1"},
	}})
}

func TestContainerFollowsANewTemplate(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "template"},
				{Of: "proxmox_container.c", Path: "clone_from", Value: `"${proxmox_container.t.vmid}"`},
				{Of: "proxmox_container.t", Value: `{"as_template":true,"hostname":"t","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			},
			OtherMachine: true,
			Want:         succeeded,
		},
	}})
}

func TestVMAndItsSnapshotFollowANewTemplate(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_snapshot.a", Value: `{"name":"other","vmid":"${proxmox_vm.a.vmid}"}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
			{Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`},
		}, Want: succeeded},
	}})
}

func TestVMFollowsTheSuccessorOfAnotherTemplate(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`},
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
			{Of: "proxmox_template.t", Path: "disks.scsi0.size_gib", Value: "8"},
		}, Want: succeeded},
	}})
}

func TestReplacementNamesTheVolumesInAHolder(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "reinstall.keep", Value: `["mp0"]`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Replace: "proxmox_container.c", Want: succeeded},
	}})
}

func TestReplacementWithoutARefreshDestroysTheHolder(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "rolling_update", Value: `{"group":"web"}`},
			{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`},
			{Of: "proxmox_vm.b", Path: "reinstall", Value: `{"rollback":true,"trigger":"first"}`},
			{Of: "proxmox_vm.b", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "back up", On: "proxmox_container.c"}},
			Edits: []edit{
				{Of: "proxmox_vm.b", Path: "reinstall.trigger", Value: `"v1"`},
				{Of: "proxmox_container.c", Path: "template", Value: `"local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"`},
				{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 4}},
			Want:     failed + "Cannot update container: timed out",
		},
		{
			Edits:     []edit{{Of: "proxmox_container.c", Path: "restore_from", Value: lastBackup}},
			NoRefresh: true,
			Want:      succeeded,
		},
	}})
}

func TestDestroyWithoutARefreshAfterAKilledReinstall(t *testing.T) {
	for calls := range 8 {
		replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
			{Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
				{Of: "proxmox_container.c", Path: "reinstall", Value: `{"keep":["mp0"],"trigger":"first"}`},
			}, Want: succeeded},
			{
				Edits:    []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`}},
				Troubles: []trouble{{Is: killedAfter, After: calls}},
				Want:     killed,
			},
			{
				Edits:     []edit{{Of: "proxmox_container.c"}},
				NoRefresh: true,
				Want:      succeeded,
			},
		}})
		want := succeeded
		if isSwapped := calls >= 5; isSwapped {
			want = failed + "Cannot destroy VM: it has changed since the plan"
		}
		replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
			{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","node":"pve2","reinstall":{"trigger":"first"},"template":9000}`}}, Want: succeeded},
			{
				Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
				Troubles: []trouble{{Is: killedAfter, After: calls}},
				Want:     killed,
			},
			{
				Edits:     []edit{{Of: "proxmox_vm.a"}},
				NoRefresh: true,
				Want:      want,
			},
		}})
	}
}

func TestVolumeOfASnapshotGoesWithIt(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{Between: []act{{Do: "snapshot", On: "proxmox_container.c", To: "before"}}, Want: succeeded},
		{
			Before: []act{
				{Do: "roll back", On: "proxmox_container.c"},
				{Do: "add a disk", On: "proxmox_container.c", Slot: "mp1"},
			},
			Want: refused + "mp1 cannot shrink: it is larger than configured",
		},
		{
			Before: []act{{Do: "delete unused", On: "proxmox_container.c", Slot: "unused0"}},
			Want:   refused + "mp1 cannot shrink: it is larger than configured",
		},
	}, Obstacles: []outcome{refused + "mp1 cannot shrink: it is larger than configured"}})
}

func TestKilledDestroyHasBegunToRemoveTheReplicationJob(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Pool: "terraform", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
				{Of: "proxmox_container.c", Path: "vmid", Value: "20100"},
				{Of: "proxmox_container.c", Path: "tags", Value: `["one"]`},
				{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`},
			},
			Troubles: []trouble{{Is: "killed after a call"}},
			Want:     killed,
		},
		{Troubles: []trouble{{Is: "reads fail", After: 2}}, Want: failed + "Cannot create container"},
		{Troubles: []trouble{{Is: "killed after a call"}}, Want: killed},
	}})
}

func TestReinstallAndMigrationFromReplicationTarget(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`},
			{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve3"`}}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_container.c", Path: "node", Value: `"pve1"`},
			{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v2"`},
		}, Want: succeeded},
	}})
}

func TestReplacementWithoutRefreshAfterADriftedOne(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "vmid", Value: "20100"},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`},
			{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v2"`},
			{Of: "proxmox_snapshot.c", Value: `{"name":"before","uid":"${proxmox_container.c.uid}","vmid":"${proxmox_container.c.vmid}"}`},
		}, Want: succeeded},
		{Before: []act{{Do: "back up", On: "proxmox_container.c"}}, Want: succeeded},
		{
			Replace: "proxmox_container.c",
			Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve2"}},
			Want:    succeeded,
		},
		{
			Edits:     []edit{{Of: "proxmox_container.c", Path: "restore_from", Value: lastBackup}, set("proxmox_container.c", "replace", "auto")},
			NoRefresh: true,
			Want:      succeeded,
		},
	}})
}

func TestNewCloneDoesNotBlockItsUnfinishedTemplate(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{{
		Edits: []edit{
			{Of: "proxmox_template.t", Value: `{"name":"t","disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}}}`},
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":"${proxmox_template.t.vmid}"}`},
		},
		Troubles: []trouble{{Is: "a task outlasts the timeout"}},
		Want:     failed + "Cannot use VM as a template",
	}}})
}

func TestRestoredCopyOfAVolumeBesideAMissingOne(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"local-lvm"}`},
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"power":"stopped","efi_disk":{"on_removal":"destroy"}}`},
			{Of: "proxmox_vm.a", Path: "disks", Value: `{"scsi0":{"storage":"local-btrfs"},"scsi3":{"volume":"${proxmox_volume.a.volume_id}"}}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "tpm", Value: `{"on_removal":"detach"}`}}, Between: []act{{Do: "back up", On: "proxmox_vm.a"}}, Want: succeeded},
		{Between: []act{{Do: "restore", On: "proxmox_vm.a"}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi3"}, {Of: "proxmox_vm.a", Path: "efi_disk"}}, Want: failed + "Cannot update VM"},
	}, Obstacles: []outcome{failed + "Cannot update VM", failed + "Cannot destroy VM"}})
}

func TestAllMembersAreReplacedWithTheirTemplate(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
			{Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`},
			{Of: "proxmox_vm.a", Path: "linked_clone", Value: "true"},
			{Of: "proxmox_vm.a", Path: "rolling_update", Value: `{"after_command":["echo","uncordon","{name}"],"before_command":["echo","drain","{name}"],"group":"web","ready_command":["true"],"ready_url":"http://members.test/{name}"}`},
			{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000}`},
			{Of: "proxmox_vm.b", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
			{Of: "proxmox_vm.b", Path: "linked_clone", Value: "true"},
			{Of: "proxmox_vm.b", Path: "reinstall", Value: `{"rollback":true,"trigger":"first"}`},
			{Of: "proxmox_vm.b", Path: "rolling_update", Value: `{"after_command":["echo","uncordon","{name}"],"before_command":["echo","drain","{name}"],"group":"web","ready_command":["true"],"ready_url":"http://members.test/{name}"}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_template.t", Path: "disks.scsi0.size_gib", Value: "7"},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"rollback":true,"trigger":"first"}`},
		}, Want: failed + "Cannot destroy VM"},
	}, Obstacles: []outcome{
		failed + "Cannot destroy VM",
		refused + "The plan replaces too many members of the group",
	}})
}
