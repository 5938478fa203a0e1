package history

import "testing"

const plainContainer = `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`

func TestUpdateWithoutARefreshKeepsWhatAKilledOneLeftUnread(t *testing.T) {
	const c = "proxmox_container.c"
	kill := []trouble{{Is: killedAfter}}
	for name, second := range map[string]step{
		"killed":         {Edits: []edit{set(c, "network.net1.mtu", 1400)}, NoRefresh: true, Troubles: kill, Want: killed},
		"successful":     {Edits: []edit{set(c, "network.net1.mtu", 1400)}, NoRefresh: true, Want: succeeded},
		"of another key": {Edits: []edit{{Of: c, Path: "network.net1.mtu"}, set(c, "on_boot", true)}, NoRefresh: true, Want: succeeded},
	} {
		t.Run(name, func(t *testing.T) {
			replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
				{Edits: []edit{{Of: c, Value: plainContainer}, set(c, "network.net1.bridge", "vmbr0")}, Want: succeeded},
				{Edits: []edit{set(c, "network.net1.mtu", 1300)}, Troubles: kill, Want: killed},
				second,
				{Edits: []edit{set(c, "network.net1.mtu", 1300)}, Want: succeeded},
				{Edits: []edit{set(c, "network.net1.rate_mbps", 5)}, Want: succeeded},
			}})
		})
	}
}

func TestTwoKilledRestartsLeaveAChangePending(t *testing.T) {
	const c = "proxmox_container.c"
	kill := []trouble{{Is: killedAfter, After: 1}}
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: c, Value: plainContainer}, set(c, "reboot", "auto"), set(c, "network.net1.bridge", "vmbr0")}, Want: succeeded},
		{Edits: []edit{set(c, "network.net1.mtu", 1300)}, Troubles: kill, Want: killed},
		{Edits: []edit{set(c, "network.net1.mtu", 1400)}, NoRefresh: true, Troubles: kill, Want: killed},
		{Edits: []edit{set(c, "network.net1.mtu", 1300)}, Want: succeeded},
		{Edits: []edit{set(c, "network.net1.rate_mbps", 5)}, Want: succeeded},
	}})
}

func TestRefreshNamesTheSourceOfAKilledMove(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Without: killedInMove, Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{set("proxmox_vm.a", "disks.scsi0.storage", "local-dir")},
			Troubles: []trouble{{Is: storageLocked, After: 1}, {Is: killedAfter}},
			Want:     killed,
		},
	}})
}

func TestRevertLeavesThePowerThatAFailedUpdateAskedFor(t *testing.T) {
	const a, member = "proxmox_vm.a", `{"name":"a","template":9000,"reboot":"auto","wait_for":"agent","rolling_update":{"group":"web"}}`
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: a, Value: member}}, Want: succeeded},
		{Edits: []edit{set(a, "power", "stopped")}, Troubles: []trouble{{Is: "a call is denied", After: 1}}, Want: failed + "Cannot update VM: the API token lacks Sys.Modify on /"},
		{Edits: []edit{{Of: a, Value: member}}, Want: succeeded},
	}})
}

func TestStoppedMemberStaysNotReadyAfterAFailedTurn(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reboot":"auto","wait_for":"agent","rolling_update":{"group":"web"}}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "cpu.cores", Value: "3"}},
			Troubles: []trouble{{Is: "a task fails"}},
			Want:     failed + "Cannot update VM: the storage is full",
		},
		{
			Before: []act{{Do: "stop", On: "proxmox_vm.a"}},
			Edits:  []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reboot":"auto","wait_for":"agent","rolling_update":{"group":"web"}}`}},
			Want:   succeeded,
		},
	}})
}

func TestResumedReinstallWithAPendingRemovalListsItsDevices(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v5"`},
				{Of: "proxmox_vm.a", Path: "disks.scsi2"},
			},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update VM: timed out",
		},
	}})
}
