package history

import "testing"

func TestOperatorsDiskGetsTheNameOfOneJustDeleted(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi1":{"on_removal":"destroy","size_gib":1}}}`}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "disks.scsi1"}}, During: act{Do: "add a disk", On: vm, Slot: "scsi2", After: 5}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}}).mustTell(t, "scsi2=local-btrfs:20001/vm-20001-disk-1.raw")
}
