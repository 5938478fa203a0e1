package history

import "testing"

func TestDestroyDeletesTheDriveThatAFailedUpdateHasLeft(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`},
				{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v6\n"}`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 2}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Replace: "proxmox_vm.a", Want: succeeded},
	}})
}

func TestJobThatAKilledUpdateCreatesAgainIsRemoved(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`},
		}, Want: succeeded},
		{
			Replace:  "proxmox_container.c",
			Troubles: []trouble{{Is: "killed after a call", After: 1}},
			Want:     killed,
		},
		{Troubles: []trouble{{Is: "killed after a call", After: 1}}, Want: killed},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "replication"}}, Want: succeeded},
	}})
}
