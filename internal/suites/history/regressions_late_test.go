package history

import "testing"

const vmWithDataDisk = `{"name":"a","template":9000,"on_destroy":{"unknown_disks":"destroy"},"disks":{"scsi1":{"on_removal":"destroy","size_gib":1}}}`

func TestDiskThatTakesARemovedSlotDuringTheApplyIsKept(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: vm, Value: vmWithDataDisk}, {Of: vm, Path: "on_destroy"}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "disks.scsi1"}}, During: act{Do: "add a disk", On: vm, Slot: "scsi1", After: 5}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestRevertRemovesADiskThatATaskAddsAfterTheTimeout(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: vm, Value: vmWithDataDisk}, {Of: vm, Path: "power", Value: `"stopped"`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: vm, Path: "disks.scsi2.size_gib", Value: "2"}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Edits: []edit{{Of: vm, Path: "disks.scsi2"}}, Want: succeeded},
	}})
}

func TestDiskThatIsSwappedWithANewOneDoesNotGrow(t *testing.T) {
	const vm = "proxmox_vm.a"
	for name, disk := range map[string]string{"empty": `{"size_gib":2}`, "imported": `{"size_gib":9,"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}`} {
		t.Run(name, func(t *testing.T) {
			replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
				{Edits: []edit{{Of: vm, Value: vmWithDataDisk}}, Want: succeeded},
				{
					Edits:  []edit{{Of: vm, Path: "disks.scsi2", Value: disk}},
					During: act{Do: "swap", On: vm, Slot: "scsi1", To: "scsi2", After: 3},
					Want:   failed + "Cannot update VM: it has changed since the plan",
				},
			}, Obstacles: []outcome{refused + "scsi1 is larger than configured"}})
		})
	}
}

func TestUnusedDiskThatReplacesANewOneDoesNotGrow(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: vm, Value: vmWithDataDisk}}, Want: succeeded},
		{
			Before: []act{{Do: "detach", On: vm, Slot: "scsi1"}},
			Edits:  []edit{{Of: vm, Path: "disks", Value: `{"scsi2":{"size_gib":2}}`}},
			During: act{Do: "attach unused", On: vm, Slot: "unused0", To: "scsi2", After: 3},
			Want:   failed + "Cannot update VM: it has changed since the plan",
		},
	}})
}

func TestDiskThatTakesTheSlotOfAVanishedOneIsKept(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: vm, Value: vmWithDataDisk}, {Of: vm, Path: "on_destroy"}}, Want: succeeded},
		{
			Before:  []act{{Do: "detach", On: vm, Slot: "scsi1"}, {Do: "delete unused", On: vm, Slot: "unused0"}},
			Edits:   []edit{{Of: vm, Path: "disks.scsi1"}},
			Between: []act{{Do: "add a disk", On: vm, Slot: "scsi1"}},
			Want:    failed + "Cannot update VM: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestRevertOfAPendingChangeRestartsNothingAfterAManualRestart(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "console.tty_count", Value: "1"},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "console.tty_count", Value: "3"}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "reboot", Value: `"auto"`},
				{Of: "proxmox_container.c", Path: "console.tty_count", Value: "1"},
			},
			Between: []act{
				{Do: "stop", On: "proxmox_container.c"},
				{Do: "start", On: "proxmox_container.c"},
			},
			Want: succeeded,
		},
	}})
}
