package history

import "testing"

// A seed that a killed apply has inserted has its own node and time, and not those of a seed that was removed earlier.
func TestAKilledApplyAddsARemovedSeedAgain(t *testing.T) {
	const vm = "proxmox_vm.a"
	add := edit{Of: vm, Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v2\n"}`}
	remove := edit{Of: vm, Path: "seed"}
	for _, node := range []string{"pve1", "pve2"} {
		for name, last := range map[string]edit{"kept": add, "removed": remove, "destroyed": {Of: vm}} {
			t.Run(node+"/"+name, func(t *testing.T) {
				replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
					{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000}`}, add}, Want: succeeded},
					{Edits: []edit{remove}, Want: succeeded},
					{Edits: []edit{set(vm, "node", node)}, Want: succeeded},
					{Edits: []edit{add}, Troubles: []trouble{{Is: "killed after a call", After: 1}}, Want: killed},
					{Edits: []edit{last}, Want: succeeded},
				}})
			})
		}
	}
}
