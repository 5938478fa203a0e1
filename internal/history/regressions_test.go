package history

import "testing"

func TestDeletingAnOutdatedSeedTimesOut(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"seed":{"storage":"seeds","user_data":"#cloud-config\n"}}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed.user_data", Value: `"#cloud-config\nhostname: b\n"`}}, Troubles: []trouble{{Is: freeLocked}}},
	}})
}

func TestSeedIsResentToTheEndpointsNode(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\n"}`}}, Troubles: []trouble{{Is: lostRequest}}},
	}})
}
