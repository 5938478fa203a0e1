package history

import "testing"

func TestSnapshotOfANewGuestWithoutSnapshotsIsRefused(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{{Edits: []edit{
		{Of: "proxmox_container.c", Value: container("c")},
		{Of: "proxmox_container.c", Path: "vmid", Value: "20100"},
		{Of: "proxmox_snapshot.c", Value: `{"name":"other","vmid":"${proxmox_container.c.vmid}"}`},
	}, Want: refused + "The new guest's storage does not support snapshots"}}})
}

func TestGoneVMIsNotCheckedAgainstTheGuestWithItsVMID(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"rolling_update":{"group":"web","ready_command":["true"]}}`},
			{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v1\n"}`},
		}, Want: succeeded},
		{Before: []act{{Do: "take the VMID", On: "proxmox_vm.a", To: "0d9f5c52-31b7-4a6e-8c14-665544332211"}}, Want: succeeded},
	}})
}

func TestReinstallOfAContainerThatWasNeverReadNeedsARefresh(t *testing.T) {
	reinstall := []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`}}
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{
			Edits:    []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"first"`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     succeeded,
		},
		{Edits: reinstall, NoRefresh: true, Want: refused + "Cannot reinstall container: its volumes are not in the state yet"},
		{Edits: reinstall, Want: succeeded},
	}})
}

func TestRevertedReinstallIsRefusedIfTheOldDiskIsTooLarge(t *testing.T) {
	revert := edit{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"first"`}
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi2":{"size_gib":2}},"reinstall":{"erase":["scsi2"]}}`}, revert}, Want: succeeded},
		{
			Before:   []act{{Do: "replace a disk", On: "proxmox_vm.a", Slot: "scsi2"}},
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
			Troubles: []trouble{{Is: "all calls fail after one", After: 2}},
			Want:     failed + "Cannot update VM",
		},
		{Edits: []edit{revert}, Want: refused + "scsi2 is larger than configured"},
		{Edits: []edit{revert, {Of: "proxmox_vm.a", Path: "disks.scsi2.size_gib", Value: "21"}}, Want: succeeded},
	}})
}

func TestVolumeIsAttachedElsewhereIfAnOperatorFillsItsSlot(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi2":{"size_gib":2}}}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"attach":"local-thick:vm-20001-disk-1"}`}},
			Between: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi1"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{
		refused + "Cannot attach a volume: scsi1 already has a volume",
		refused + "Cannot destroy VM: it has disks that are not configured",
	}})
}

func TestEndOfAReinstallAnnouncesPendingChanges(t *testing.T) {
	for path, value := range map[string]string{"cloud_init.user": `"other"`, "cpu.cores": "3"} {
		t.Run(path, func(t *testing.T) {
			replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
				{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reinstall":{"trigger":"first"}}`}}, Want: succeeded},
				{
					Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}, {Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`}},
					Troubles: []trouble{{Is: "all calls fail after one for HA or replication"}},
					Want:     failed + "Cannot update VM",
				},
				{Edits: []edit{{Of: "proxmox_vm.a", Path: path, Value: value}}, Want: succeeded},
			}})
		})
	}
}

func TestRevertBringsBackTheCloudInitDriveThatASeedHasDisplaced(t *testing.T) {
	first := []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"power":"stopped","cloud_init":{"user":"v0"},"ha":{}}`}}
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: first, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v2\n"}`},
				{Of: "proxmox_vm.a", Path: "ha"},
				{Of: "proxmox_vm.a", Path: "cloud_init"},
			},
			Troubles: []trouble{{Is: "all calls fail after one for HA or replication"}},
			Want:     failed + "Cannot update VM",
		},
		{Edits: first, Want: succeeded},
	}})
}

const importedTemplate = `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`

func TestTemplateIsRemovedWhileItsLinkedCloneIsReinstalled(t *testing.T) {
	const vm, template = "proxmox_vm.a", "proxmox_template.t"
	start := step{Edits: []edit{
		{Of: template, Value: importedTemplate},
		{Of: vm, Value: `{"name":"a","template":"${proxmox_template.t.vmid}","linked_clone":true,"reinstall":{"trigger":"first"}}`},
	}, Want: succeeded}
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		start,
		{Edits: []edit{set(vm, "template", 9000), {Of: template}}, Want: failed + "Cannot destroy VM"},
		{Edits: []edit{set(vm, "template", 9000), {Of: template, Value: importedTemplate}}, Want: succeeded},
		{Edits: []edit{{Of: template}}, Want: succeeded},
	}})
}

func TestCloneOfAnUnfinishedTemplateIsCheckedInTheApply(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{{
		Edits: []edit{
			{Of: "proxmox_template.t", Value: importedTemplate},
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":"${proxmox_template.t.vmid}","linked_clone":true,"replication":{"pve3":{}}}`},
		},
		Troubles: []trouble{{Is: "a task outlasts the timeout"}},
		Want:     failed + "Cannot use VM as a template",
	}}, Obstacles: []outcome{failed + "Cannot replicate the guest: there is nothing to replicate"}})
}

func TestSnapshotAfterAMoveToAStorageWithoutSnapshots(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-dir"`},
			{Of: "proxmox_snapshot.c", Value: `{"name":"before","vmid":"${proxmox_container.c.vmid}"}`},
		}, Want: refused + "Cannot create a snapshot of container on pve1: its storage does not support snapshots"},
	}})
}

func TestPlanWithoutARefreshMissesAnUnconfiguredProtection(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"power":"stopped","disks":{"scsi1":{"on_removal":"destroy","size_gib":1}}}`}}, Want: succeeded},
		{Before: []act{{Do: "protect", On: vm}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "disks"}}, NoRefresh: true, Want: failed + "Cannot update VM: it has changed since the plan"},
	}, Obstacles: []outcome{refused + "scsi1 cannot be removed: the VM is protected"}})
}

func TestAnUnfinishedCloneOnAnotherNodeNeedsARefresh(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.t", Value: `{"as_template":true,` + container("t")[1:]}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: container("c")},
				{Of: "proxmox_container.c", Path: "template"},
				{Of: "proxmox_container.c", Path: "clone_from", Value: `"${proxmox_container.t.vmid}"`},
				{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     succeeded,
		},
		{
			Edits:     []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve1"`}},
			NoRefresh: true,
			Want:      refused + "Cannot migrate container: it has changed since the plan",
		},
	}})
}

func TestAHalfDestroyedContainerIsGrown(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
		}, Want: succeeded},
		{
			Replace:  "proxmox_container.c",
			Troubles: []trouble{{Is: "deletions time out on the storage's lock", After: 1}},
			Want:     failed + "Cannot destroy container: timed out",
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "root_volume.size_gib", Value: "6"}}, Want: failed + "Cannot update container: its storage does not list the volume in rootfs"},
	}, Obstacles: []outcome{failed + "Cannot update container: its storage does not list the volume in rootfs"}})
}

func TestAReinstallDoesNotMoveAVolumeThatIsInTwoSlots(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"local-zfs"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"size_gib":2}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}},
			Edits:  []edit{{Of: "proxmox_vm.a", Value: `{"cloud_init":{"password_wo":"never-print-this-passwordv0","password_wo_version":1},"name":"a","on_destroy":{"unknown_disks":"destroy"},"power":"stopped","reboot":"auto","tags":["one"],"template":9000}`}},
			Want:   succeeded,
		},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"attach":"local-lvm:vm-20001-disk-0"}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"attach":"local-lvm:vm-20001-disk-0"}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v9"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2.storage", Value: `"local-zfs"`},
		}, Want: refused + "Cannot move scsi2 of VM: its volume is also in scsi1"},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi1"}}, Want: succeeded},
		{Edits: []edit{set("proxmox_vm.a", "reinstall.trigger", "v9"), set("proxmox_vm.a", "disks.scsi2.storage", "local-zfs")}, Want: succeeded},
	}})
}

func TestAMountPointIsRemovedWhileItsContainerDoesNotExist(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Pool: "terraform", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "reinstall.erase", Value: `["mp1"]`},
		}, Want: succeeded},
		{
			Edits: []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v4"`}},
			Troubles: []trouble{
				{Is: "a response is lost", After: 2},
				{Is: "killed after a call", After: 5},
			},
			Want: killed,
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp1"}, {Of: "proxmox_container.c", Path: "reinstall.erase"}}, Want: succeeded},
	}})
}

func TestALentDiskPreventsASnapshot(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_snapshot.a", Value: `{"name":"before","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`}},
			Between: []act{{Do: "lend a disk", On: "proxmox_vm.a", Slot: "scsi2"}},
			Want:    failed + "Cannot create a snapshot of VM on pve1: its storage does not support snapshots",
		},
	}, Obstacles: []outcome{refused + "Cannot create a snapshot of VM on pve1: its storage does not support snapshots"}})
}

func TestAnUnmanagedSnapshotWithALentDiskTakesTheName(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{Between: []act{{Do: "lend a disk", On: "proxmox_vm.a", Slot: "scsi1"}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_snapshot.a", Value: `{"name":"before","uid":"${proxmox_vm.a.uid}","vmid":"${proxmox_vm.a.vmid}"}`}},
			Between: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}},
			Want:    failed + "Cannot delete the snapshot before",
		},
	}, Obstacles: []outcome{refused + "Cannot delete the snapshot before", refused + "Cannot delete the snapshot before2"}})
}
