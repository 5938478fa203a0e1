package history

import "testing"

// withPendingOption returns the steps that give a running VM's system disk a pending option.
func withPendingOption(more ...step) []step {
	return append([]step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi0":{"storage":"local-dir"}}}`}}, Want: succeeded},
		{Edits: []edit{set("proxmox_vm.a", "disks.scsi0.discard", true)}, Want: succeeded},
	}, more...)
}

var (
	moveSystemDisk = set("proxmox_vm.a", "disks.scsi0.storage", "local-zfs")
	allowReboot    = set("proxmox_vm.a", "reboot", "auto")
)

func TestMoveKeepsPendingOptions(t *testing.T) {
	byOperator := act{Do: "set an option", On: "proxmox_vm.a", Slot: "scsi0", To: "cache=writethrough"}
	for _, edits := range [][]edit{
		{moveSystemDisk},
		{moveSystemDisk, allowReboot},
		{moveSystemDisk, set("proxmox_vm.a", "disks.scsi0.size_gib", 5)},
		{set("proxmox_vm.a", "disks.scsi0.format", "qcow2")},
	} {
		replay(t, history{Version: "9.2", Storage: "local-dir", Steps: withPendingOption(
			step{Before: []act{byOperator}, Edits: edits, Want: succeeded},
			step{Edits: []edit{allowReboot}, Want: succeeded},
		)})
	}
}

func TestMoveWithPendingOptionsIsInterrupted(t *testing.T) {
	troubles := map[trouble]outcome{
		{Is: taskFails}: failed + "Cannot update VM: the storage is full",
		{Is: taskHangs}: failed + "Cannot update VM: timed out",
	}
	for call := range 3 { // The options are reverted, the disk is moved, and they are set again.
		troubles[trouble{Is: killedAfter, After: call}] = killed
		troubles[trouble{Is: lostResponse, After: call}] = succeeded
	}
	for each, want := range troubles {
		replay(t, history{Version: "9.2", Storage: "local-dir", Steps: withPendingOption(
			step{Edits: []edit{moveSystemDisk}, Troubles: []trouble{each}, Want: want},
			step{Edits: []edit{allowReboot}, Want: succeeded},
		)})
	}
}

// Proxmox VE's own move leaves the pending value behind, as that of earlier releases did.
func TestVMIsNotRebootedIntoADeletedVolume(t *testing.T) {
	const refusal = "Cannot update VM: the pending value of scsi0 names a volume that does not exist"
	move := []act{{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "local-zfs"}}
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: withPendingOption(
		step{Edits: []edit{moveSystemDisk}, Between: move, Want: failed + refusal},
		step{Edits: []edit{set("proxmox_vm.a", "disks.scsi0.storage", nil), allowReboot}, Want: refused + refusal},
	), Obstacles: []outcome{refused + refusal, refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestFailedMoveStillRemovesAPendingOptionLater(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"shared-nfs"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.ssd", Value: "true"},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi0.ssd"},
				{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"local-btrfs"`},
			},
			Troubles: []trouble{{Is: "reads fail", After: 2}},
			Want:     failed + "Cannot update VM",
		},
	}})
}
