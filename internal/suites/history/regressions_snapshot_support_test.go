package history

import "testing"

func TestSnapshotOfAReplacementOnAStorageWithoutSnapshots(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_snapshot.a", Value: `{"name":"before","vmid":"${proxmox_vm.a.vmid}"}`}},
			Replace: "proxmox_vm.a",
			Want:    failed + "Cannot create the snapshot of guest: its storage does not support snapshots",
		},
		{Edits: []edit{{Of: "proxmox_snapshot.a"}}, Want: succeeded},
	}})
}
