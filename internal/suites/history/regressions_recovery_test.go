package history

import "testing"

func TestLinesThatAreDeletedAfterARecovery(t *testing.T) {
	const vm = "proxmox_vm.a"
	for _, template := range []string{"9000", ""} {
		t.Run("template="+template, func(t *testing.T) {
			replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
				{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"vmid":20100,"power":"stopped","memory":{"mib":4096},"cpu":{"cores":3}}`}}, Want: succeeded},
				{Before: []act{{Do: "back up", On: vm}}, Edits: []edit{{Of: vm, Path: "cpu.cores", Value: "4"}}, Want: succeeded},
				{Edits: []edit{{Of: vm, Path: "restore_from", Value: lastBackup}, {Of: vm, Path: "template", Value: template}}, Want: succeeded},
				{Edits: []edit{{Of: vm, Path: "memory"}, {Of: vm, Path: "cpu"}}, Want: succeeded},
			}})
		})
	}
}

func TestContainerRunsAgainAfterARestoreWhoseShutdownTimedOut(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}}, Want: succeeded},
		{Before: []act{{Do: "back up", On: "proxmox_container.c"}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "restore_from", Value: lastBackup}},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "restore_from"}, {Of: "proxmox_container.c", Path: "restore_trigger"}}, Want: succeeded},
	}})
}

func TestFailedDestroyOfAnUndoneReinstallIsForgotten(t *testing.T) {
	const c = "proxmox_container.c"
	replay(t, history{Version: "9.3", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: c, Value: container("c")},
			set(c, "reinstall.trigger", "first"),
			set(c, "rolling_update", object{"group": "web", "ready_url": readyURL}),
		}, Want: succeeded},
		{
			Edits:    []edit{set(c, "reinstall.trigger", "second")},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update container: timed out",
		},
		{
			Edits:    []edit{set(c, "reinstall.trigger", "first"), set(c, "node", "pve2")},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 2}},
			Want:     failed + "Cannot update container: timed out",
		},
	}})
}
