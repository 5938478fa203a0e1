package history

import "testing"

const (
	blockedVM        = refused + "Cannot destroy VM: it has disks that are not configured"
	blockedContainer = refused + "Cannot destroy container: it has disks that are not configured"
	unprovenOldDisk  = "may not be an old disk"
	unprovenLeftover = "A volume that may be a leftover is kept"
)

// afterUnreadyReinstall returns steps that follow a reinstall which has kept its old disk.
func afterUnreadyReinstall(more ...step) []step {
	return append([]step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"wait_for":"agent","on_wait_timeout":"warn","reinstall":{"trigger":"first"}}`}}, Want: succeeded},
		{Edits: []edit{set("proxmox_vm.a", "reinstall.trigger", "v1")}, SilentAgent: true, Want: succeeded},
	}, more...)
}

func TestOldDiskIsDeletedOrBootedOnlyWithItsFingerprint(t *testing.T) {
	const vm = "proxmox_vm.a"
	twin := []act{{Do: "replace unused", On: vm, Slot: "unused1"}}
	revert := []edit{set(vm, "reinstall.trigger", "first")}
	for _, storage := range []string{"local-lvm", "local-thick", "local-dir", "local-btrfs", "local-zfs", "ceph"} {
		t.Run(storage, func(t *testing.T) {
			run := func(last step, obstacles ...outcome) result {
				t.Helper()
				return replay(t, history{Version: "9.2", Storage: storage, Steps: afterUnreadyReinstall(last), Obstacles: obstacles})
			}
			run(step{Want: succeeded}).mustTell(t, "which a reinstall has replaced")
			run(step{Edits: revert, Want: succeeded}).mustTell(t, "replaced by its old disk")
			run(step{Before: twin, Want: succeeded}, blockedVM).mustTell(t, unprovenOldDisk)
			run(step{Before: twin, Edits: revert, Want: succeeded}, blockedVM).mustTell(t, unprovenOldDisk)
		})
	}
}

func TestOldDiskIsProvenAgainByTheApply(t *testing.T) {
	const vm = "proxmox_vm.a"
	twin := []act{{Do: "replace unused", On: vm, Slot: "unused1"}}
	for _, last := range []step{
		{Between: twin, Want: failed + "Cannot update VM: it has changed since the plan"},
		{Between: twin, Edits: []edit{set(vm, "reinstall.trigger", "first")}, Want: failed + "Cannot update VM: it has changed since the plan"},
		{Between: twin, Edits: []edit{{Of: vm}}, Want: failed + "Cannot destroy VM"},
	} {
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: afterUnreadyReinstall(last), Obstacles: []outcome{blockedVM}})
	}
}

func TestRestoredRecordOfAReinstallDeletesNoDataDisk(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: afterUnreadyReinstall(
		step{Before: []act{{Do: "back up", On: vm}}, Want: succeeded},
		step{Edits: []edit{{Of: vm, Path: "disks.scsi1", Value: `{"size_gib":3,"backup":false}`}}, Want: succeeded},
		step{Before: []act{{Do: "restore in place", On: vm}}, Edits: []edit{{Of: vm, Path: "disks.scsi1"}}, Want: succeeded},
	), Obstacles: []outcome{blockedVM}}).mustTell(t, unprovenOldDisk)
}

func TestOldDiskStaysProvenAfterAMigration(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: afterUnreadyReinstall(
		step{Edits: []edit{set(vm, "node", "pve2")}, SilentAgent: true, Want: succeeded},
		step{Edits: []edit{set(vm, "reinstall.trigger", "first")}, Want: succeeded},
	)}).mustTell(t, "replaced by its old disk")
}

func TestLeftoverIsDeletedOnlyWithItsFingerprint(t *testing.T) {
	const ct = "proxmox_container.c"
	twin := []act{{Do: "replace unused", On: ct, Slot: "unused0"}}
	for _, storage := range []string{"local-lvm", "local-dir", "local-zfs", "ceph"} {
		t.Run(storage, func(t *testing.T) {
			run := func(last step, obstacles ...outcome) result {
				t.Helper()
				return replay(t, history{Version: "9.2", Storage: storage, Obstacles: obstacles, Steps: []step{
					{Edits: []edit{
						{Of: ct, Value: container("c")},
						set(ct, "power", "stopped"),
						{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":2}`},
					}, Want: succeeded},
					{Edits: []edit{{Of: ct, Path: "mount_points.mp0"}}, Troubles: []trouble{{Is: callFails, After: 1}}, Want: failed + "Cannot update container: volumes are left on the storage"},
					last,
				}})
			}
			run(step{Want: succeeded}).mustTell(t, "which an earlier apply left behind")
			run(step{Before: twin, Want: succeeded}, blockedContainer).mustTell(t, unprovenLeftover)
			run(step{Between: twin, Want: succeeded}, blockedContainer).mustTell(t, unprovenLeftover)
			run(step{Between: twin, Edits: []edit{{Of: ct}}, Want: failed + "Cannot destroy container"}, blockedContainer)
		})
	}
}

func TestTwinInTheSlotOfAnUnseenDeletionIsKept(t *testing.T) {
	const vm = "proxmox_vm.a"
	for _, noRefresh := range []bool{false, true} {
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
			{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi1":{"on_removal":"destroy","size_gib":2}}}`}}, Want: succeeded},
			{Edits: []edit{{Of: vm, Path: "disks.scsi1"}}, Troubles: []trouble{{Is: taskHangs}}, Want: failed + "Cannot update VM: timed out"},
			{Before: []act{{Do: "add a twin", On: vm, Slot: "scsi1"}}, NoRefresh: noRefresh, Want: succeeded},
		}, Obstacles: []outcome{blockedVM}}).mustTell(t, unprovenLeftover)
	}
}

func TestRemovalOfADiskIsRepeatedAfterAnUnseenFailure(t *testing.T) {
	const vm = "proxmox_vm.a"
	disk := edit{Of: vm, Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":2}`}
	removal := []edit{{Of: vm, Path: disk.Path}}
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000}`}, disk}, Want: succeeded},
		{Edits: removal, Troubles: []trouble{{Is: taskFails}, {Is: outage}}, Want: failed + "Cannot update VM: timed out"},
		{Want: succeeded},
		{Edits: []edit{disk}, Want: succeeded},
		{Edits: removal, Want: succeeded},
	}}).mustTell(t, "configure it again and repeat its removal")
}

func TestRevertKeepsAnOperatorsDiskOfAnotherName(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: afterUnreadyReinstall(step{
		Before: []act{{Do: "stop", On: vm}, {Do: "add a disk", On: vm, Slot: "scsi0"}},
		Edits:  []edit{set(vm, "reinstall.trigger", "first")},
		Want:   succeeded,
	}), Obstacles: []outcome{blockedVM}}).mustTell(t, "The revert keeps disks that the reinstall did not create")
}
