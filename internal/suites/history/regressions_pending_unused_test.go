package history

import "testing"

// besidePendingLeftover returns a history in which an operator displaces scsi2 while a leftover is a pending unused
// disk of the running VM. The displaced disk has to survive, so the destroy is refused for it.
func besidePendingLeftover(acts ...act) history {
	return history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "reboot", Value: `"auto"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi0.ssd", Value: "true"},
				{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`},
			},
			Troubles: []trouble{{Is: "all calls fail after one", After: 3}}, // The first call writes the update's record.
			Want:     failed + "Cannot update VM: volumes are left on the storage",
		},
		{Before: acts, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}}
}

func TestPendingLeftoverOverwritesNoDetachedDisk(t *testing.T) {
	h := besidePendingLeftover(act{Do: "detach", On: "proxmox_vm.a", Slot: "scsi2"}, act{Do: "stop", On: "proxmox_vm.a"})
	h.Steps[2].Edits = []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2"}, {Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"size_gib":2}`}}
	replay(t, h)
}

func TestLeftoverCloudInitVolumeIsAttachedAsADisk(t *testing.T) {
	replay(t, besidePendingLeftover(act{Do: "attach unused", On: "proxmox_vm.a", Slot: "unused255", To: "scsi2"}))
}

func TestPendingUnusedEntryStaysWhenItsAttachedDiskIsWritten(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","on_destroy":{"unknown_disks":"destroy"},"power":"running","reboot":"auto","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: vm, Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v3\n"}`}},
			Troubles: []trouble{{Is: "all calls fail after one", After: 3}}, // The first call writes the update's record.
			Want:     failed + "Cannot update VM: volumes are left on the storage",
		},
		{Before: []act{{Do: "attach unused", On: vm, Slot: "unused255", To: "scsi2"}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "disks.scsi2", Value: `{"backup":false}`}}, Want: succeeded},
	}})
}
