package history

import "testing"

// With disks of these sizes, the operator's migration ends just before the apply begins.
func TestMigrationWaitsUntilHAHasEndedTheLastOne(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve1"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.size_gib", Value: "5"},
			{Of: "proxmox_vm.a", Path: "disks.scsi1.size_gib", Value: "4"},
			{Of: "proxmox_vm.a", Path: "ha", Value: "{}"},
		}, Want: succeeded},
		{Before: []act{{Do: "migrate", On: "proxmox_vm.a", To: "pve2"}}, Want: succeeded},
	}})
}
