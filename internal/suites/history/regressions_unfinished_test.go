package history

import "testing"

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
