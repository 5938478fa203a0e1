package history

// excuses has all accepted limits. A judge accepts no excuse that is missing here.
var excuses = map[excuse]limit{
	killedInMove: {atMost: 2, failure: "a volume is orphaned", history: history{Version: "9.2", Storage: "shared-nfs", Steps: []step{{
		Edits:    []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi0":{"storage":"local-dir"}}}`}},
		Troubles: []trouble{{Is: storageLocked, After: 1}, {Is: killedAfter}},
		Want:     killed,
	}}}},
	migrationSource: {atMost: 1, failure: "a volume is orphaned", history: history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "node", Value: `"pve1"`}},
			Troubles: []trouble{{Is: "a storage's lock times out"}},
			Want:     failed + "Cannot update VM",
		},
	}}},
	noTemporaryVM: {failure: "a volume is orphaned", history: history{Version: "9.2", Storage: "local-zfs", Steps: []step{{
		Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}},
		Troubles: []trouble{
			{Is: "a task fails", After: 1},
			{Is: "a storage's lock times out", After: 1},
		},
		Want: failed + "Cannot create VM: volumes are left on the storage",
	}}}},
	outlivingTemporaryVM: {failure: "a guest is in no state", history: history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
				{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			},
			Troubles: []trouble{
				{Is: "a storage's lock times out", After: 1},
				{Is: "deletions time out on the storage's lock"},
			},
			Want: failed + "Cannot create container: timed out",
		},
		{Edits: []edit{{Of: "proxmox_container.c"}}, Want: succeeded},
	}}},
	reroutedJob: {failure: "the destroy fails: refused: Cannot destroy VM: it is under HA or replicated", history: history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"node":"pve2","power":"stopped","replication":{"pve3":{}}}`}}, Want: succeeded},
		{Before: []act{
			{Do: "migrate", On: "proxmox_vm.a", To: "pve3"},
			{Do: "migrate", On: "proxmox_vm.a", To: "pve1"},
			{Do: "migrate", On: "proxmox_vm.a", To: "pve2"},
		}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it is under HA or replicated"}}},
	restoredTwin: {failure: "data is lost without the plan's word", history: history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v1"`}},
			Between: []act{{Do: "back up", On: "proxmox_container.c"}},
			Want:    succeeded,
		},
		{
			Replace: "proxmox_container.c",
			Between: []act{{Do: "restore", On: "proxmox_container.c"}},
			Want:    succeeded,
		},
	}}},
	staleEFIDisk: {failure: "a device of a proxmox_vm is changed that the plan did not show", history: history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi1":{"size_gib":1}},"efi_disk":{"on_removal":"detach"}}`}}, Want: succeeded},
		{Before: []act{{Do: "back up", On: "proxmox_vm.a"}}, Want: succeeded},
		{
			Edits:   []edit{{Of: "proxmox_vm.a", Path: "efi_disk"}},
			Between: []act{{Do: "restore", On: "proxmox_vm.a"}},
			Want:    succeeded,
		},
	}}},
	outlivedSnapshot: {failure: "a rollback does not reach the snapshot's contents", history: history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.format", Value: `"qcow2"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
			{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"shared-nfs"}`},
		}, Want: succeeded},
		{Before: []act{
			{Do: "snapshot", On: "proxmox_vm.a", To: "before"},
			{Do: "delete", On: "proxmox_vm.a"},
		}, Want: succeeded},
		{Between: []act{{Do: "snapshot", On: "proxmox_vm.a", To: "before"}}, Want: succeeded},
		{RollBack: "proxmox_vm.a", Want: succeeded},
	}}},
	lostPendingOption: {failure: "a revert leaves what the failed update of a proxmox_vm has changed", history: history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi0":{"storage":"local-thick"}}}`}}, Want: succeeded},
		{Before: []act{{Do: "set an option", On: "proxmox_vm.a", Slot: "scsi0", To: "cache=writethrough"}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"ceph"`}},
			Troubles: []trouble{{Is: "a task outlasts the timeout"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"local-thick"`}}, Want: succeeded},
	}}},
	addedDrive: {failure: "a revert changes what the failed update of a proxmox_vm has not", history: history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"power":"stopped","cloud_init":{"user":"v0"},"ha":{}}`}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v2\n"}`},
				{Of: "proxmox_vm.a", Path: "ha"},
				{Of: "proxmox_vm.a", Path: "cloud_init"},
			},
			Troubles: []trouble{{Is: "all calls fail after one for HA or replication"}},
			Want:     failed + "Cannot update VM",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"power":"stopped","cloud_init":{"user":"v0"},"ha":{}}`}}, Want: succeeded},
	}}},
	slotsOfResumedReinstall: {failure: "the plan shows a removal that does not happen", history: history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, set("proxmox_container.c", "reinstall.trigger", "first")}, Want: succeeded},
		{
			Edits:   []edit{set("proxmox_container.c", "reinstall.trigger", "v3")},
			Between: []act{{Do: "lend a disk", On: "proxmox_container.c", Slot: "mp1"}},
			Want:    failed + "Cannot update container: it has changed since the plan",
		},
	}, Obstacles: []outcome{failed + "Cannot update container"}}},
	slotsOfRevert: {failure: "the plan shows a removal that does not happen", history: history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"wait_for":"agent","on_wait_timeout":"warn","reinstall":{"trigger":"first"}}`}}, Want: succeeded},
		{
			Edits:       []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
			SilentAgent: true,
			Want:        succeeded,
		},
		{
			Before: []act{{Do: "stop", On: "proxmox_vm.a"}, {Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi0"}},
			Edits:  []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"first"`}},
			Want:   succeeded,
		},
	}, Obstacles: []outcome{blockedVM}}},
	diskOfTaintedGuest: {failure: "data is lost against the configuration", history: history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi1":{"size_gib":1}}}`}},
			Troubles: []trouble{{Is: taskFails, After: 1}},
			Want:     failed + "Cannot create VM: the storage is full",
		},
		{Between: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}}, Want: failed + "Cannot destroy VM: it has changed since the plan"},
	}}},
}
