package history

import "testing"

func TestChangeOfSlotIsRefusedOnlyIfTheGuestOwnsTheVolume(t *testing.T) {
	const vm, ct, disk = "proxmox_vm.a", "proxmox_container.c", `{"on_removal":"destroy","size_gib":1}`
	for want, before := range map[outcome][]act{
		refused + "scsi1 would be a new, empty volume, and scsi2 would be destroyed": nil,
		succeeded: {{Do: "lend a disk", On: vm, Slot: "scsi2"}, {Do: "delete unused", On: vm, Slot: "unused0"}},
	} {
		replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
			{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000}`}, {Of: vm, Path: "disks.scsi2", Value: disk}}, Want: succeeded},
			{Before: before, Edits: []edit{{Of: vm, Path: "disks.scsi2"}, {Of: vm, Path: "disks.scsi1", Value: disk}}, Want: want},
		}})
	}

	// A running container only detaches the volume.
	const leftUnused = refused + "mp1 would be a new, empty volume, and the data of mp0 would be left unused"
	const mount = `{"on_removal":"destroy","size_gib":1,"path":"/data"}`
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: ct, Value: container("c")}, {Of: ct, Path: "mount_points.mp0", Value: mount}}, Want: succeeded},
		{Edits: []edit{{Of: ct, Path: "mount_points.mp0"}, {Of: ct, Path: "mount_points.mp1", Value: mount}}, Want: leftUnused},
	}})
}

func TestKilledWhileARestartDeletesAMountPoint(t *testing.T) {
	const ct, mount = "proxmox_container.c", `{"on_removal":"destroy","size_gib":1,"path":"/data"}`
	// After a kill between the detach and the deletion, nothing proves who has detached the volume, so it stays.
	// The container is started in between.
	stays := []outcome{refused + "Cannot destroy container: it has disks that are not configured"}
	obstacles := map[int][]outcome{2: stays, 3: stays, 4: stays}
	for calls := range 6 {
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
			{Edits: []edit{{Of: ct, Value: container("c")}, set(ct, "reboot", "auto"), {Of: ct, Path: "mount_points.mp0", Value: mount}}, Want: succeeded},
			{Edits: []edit{{Of: ct, Path: "mount_points.mp0"}}, Troubles: []trouble{{Is: killedAfter, After: calls}}, Want: killed},
			{Want: succeeded},
		}, Obstacles: obstacles[calls]})
	}
}

func TestAdviceAboutTheSizeOfALentDisk(t *testing.T) {
	const vm, cannotGrow = "proxmox_vm.a", refused + "Cannot grow scsi2 of VM: the volume belongs to another guest"
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi2":{"on_removal":"destroy","size_gib":2}}}`}}, Want: succeeded},
		{Before: []act{{Do: "lend a disk", On: vm, Slot: "scsi2"}, {Do: "delete unused", On: vm, Slot: "unused0"}}, Want: cannotGrow},
	}, Obstacles: []outcome{cannotGrow}})
}

func TestAdviceToRemoveTheOldSlotInASeparateApply(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi1":{"on_removal":"destroy","size_gib":1}}}`}}, Want: succeeded},
		{
			Edits:   []edit{{Of: vm, Path: "disks", Value: `{"scsi2":{"size_gib":21}}`}},
			Between: []act{{Do: "replace a disk", On: vm, Slot: "scsi1"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "scsi2 would be a new, empty volume, and scsi1 would be destroyed"}})
}
