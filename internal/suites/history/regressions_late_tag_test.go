package history

import "testing"

func TestRevertOfTheFirstTagsResetsTheWholeList(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "tags", Value: `["one"]`}},
			Troubles: []trouble{{Is: callFailsLate}},
			Want:     failed + "Cannot update VM",
		},
		{Before: []act{{Do: "tag", On: "proxmox_vm.a", To: "late"}}, Edits: []edit{{Of: "proxmox_vm.a", Path: "tags"}}, Want: succeeded},
	}})
}
