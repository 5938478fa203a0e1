package history

import "testing"

func TestOperatorsDiskGetsTheNameOfOneJustDeleted(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi1":{"on_removal":"destroy","size_gib":1}}}`}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "disks.scsi1"}}, During: act{Do: "add a disk", On: vm, Slot: "scsi2", After: 5}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}}).mustTell(t, "scsi2=local-btrfs:20001/vm-20001-disk-1.raw")
}

func TestOperatorDisconnectsAMemberDuringAnApply(t *testing.T) {
	const vm, group = "proxmox_vm.a", `{"group":"web","ready_command":["true"],"ready_timeout":"3m","ready_url":"` + readyURL + `"}`
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: vm, Value: `{"name":"a","template":9000,"reboot":"auto","cpu":{"cores":3}}`},
			{Of: "proxmox_vm.b", Value: `{"name":"b","template":9000,"rolling_update":` + group + `}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: vm, Path: "cpu"}, {Of: vm, Path: "rolling_update", Value: group}, {Of: vm, Path: "network.net1", Value: `{"bridge":"vmbr0"}`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{During: act{Do: "add a NIC", On: vm, Slot: "net1", After: 3}, Want: succeeded},
	}})
}
