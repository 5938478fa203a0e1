package history

import "testing"

func TestMigrationAwayFromAnOldReplicaDeletesNothing(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "power", Value: `"running"`},
			{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_container.c", Path: "replication", Value: `{"pve2":{}}`},
			{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-zfs"`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "node", Value: `"pve2"`},
				{Of: "proxmox_container.c", Path: "root_volume.size_gib", Value: "4"},
			},
			Between: []act{{Do: "replicate", On: "proxmox_container.c", To: "pve3"}},
			Want:    succeeded,
		},
		{
			Before: []act{{Do: "move", On: "proxmox_container.c", Slot: "rootfs", To: "ceph"}},
			Edits:  []edit{{Of: "proxmox_container.c", Path: "power", Value: `"running"`}},
			Want:   succeeded,
		},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
				{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"ceph"`},
			},
			OtherToken: true,
			Want:       succeeded,
		},
		{
			Between: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve1"}},
			Want:    succeeded,
		},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it is under HA or replicated"}})
}

func TestReplicatedGuestReturnsToTheCopyThatAMigrationLeft(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			set(ct, "power", "stopped"),
			set(ct, "node", "pve3"),
			{Of: ct, Path: "replication", Value: `{"pve1":{}}`},
		}, Want: succeeded},
		{
			Edits:    []edit{set(ct, "node", "pve2")},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update container",
		},
		{Edits: []edit{set(ct, "node", "pve3")}, Want: succeeded},
	}})
}

func TestMigrationDeletesTheReplicaOfAMovedDisk(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`},
		}, Want: succeeded},
		{
			Before: []act{
				{Do: "replicate", On: "proxmox_vm.a", To: "pve1"},
				{Do: "move", On: "proxmox_vm.a", Slot: "scsi0", To: "ceph"},
			},
			Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve1"`}},
			Want:  succeeded,
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it is under HA or replicated"}})
}

func TestOldReplicaOutlivesANewGuestOnItsNode(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", IgnoreChecks: true, Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve3"`},
		}, Want: succeeded},
		{Before: []act{{Do: "delete", On: "proxmox_vm.a"}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}, Want: failed + "Cannot update VM"},
		{Before: []act{{Do: "delete", On: "proxmox_vm.a"}}, Want: refused + "Cannot replicate the VM to its own node, pve2"},
	}, Obstacles: []outcome{refused + "Cannot replicate the VM to its own node, pve2"}})
}
