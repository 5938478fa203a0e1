package history

import "testing"

// interruptedReinstall returns the steps that create a running container, and leave its reinstall unfinished
// after a number of writes.
func interruptedReinstall(ct string, writes int, more ...edit) []step {
	return []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			{Of: ct, Path: "network.net0", Value: `{"bridge":"vmbr0"}`},
			set(ct, "reinstall.trigger", "first"),
		}, Want: succeeded},
		{
			Edits:    append([]edit{{Of: ct, Path: "reinstall", Value: `{"keep":["mp0"],"trigger":"v2"}`}}, more...),
			Troubles: []trouble{{Is: killedAfter, After: writes}},
			Want:     killed,
		},
	}
}

// The plan shows a change of a stopped container, so nothing may be pending or interrupt its traffic.
func TestUndoneReinstallChangesTheContainerBeforeItStarts(t *testing.T) {
	const ct = "proxmox_container.c"
	for name, change := range map[string]edit{
		"bridge":   set(ct, "network.net0.bridge", "vmbr1"),
		"features": set(ct, "features.nesting", false),
		"storage":  set(ct, "root_volume.storage", "local-lvm"),
		"node":     set(ct, "node", "pve2"),
	} {
		t.Run(name, func(t *testing.T) {
			replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: append(interruptedReinstall(ct, 1),
				step{Edits: []edit{{Of: ct, Path: "reinstall", Value: `{"trigger":"first"}`}, change}, Want: succeeded},
			)})
		})
	}
}

func TestContainerThatAReinstallHasDestroyedIsNotShutDown(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: interruptedReinstall(ct, 3, set(ct, "power", "stopped"))})
}

// Only a running container refuses the move in the next plan.
func TestUndoneReinstallStartsTheContainerAfterAChangeHasFailed(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: append(interruptedReinstall(ct, 2), step{
		Edits:    []edit{{Of: ct, Path: "reinstall", Value: `{"trigger":"first"}`}, set(ct, "root_volume.storage", "local-lvm")},
		Troubles: []trouble{{Is: "a task fails", After: 1}},
		Want:     failed + "Cannot update container: the storage is full",
	}), Obstacles: []outcome{refused + "rootfs cannot move while the container runs"}})
}

func TestUndoneReinstallIsKilledWithTheHolderOnAnotherNode(t *testing.T) {
	const ct = "proxmox_container.c"
	for name, reinstall := range map[string]string{"undone": `{"trigger":"first"}`, "resumed": `{"keep":["mp0"],"trigger":"v2"}`} {
		t.Run(name, func(t *testing.T) {
			replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: append(interruptedReinstall(ct, 2),
				step{
					Edits:    []edit{{Of: ct, Path: "reinstall", Value: `{"trigger":"first"}`}, set(ct, "node", "pve2")},
					Troubles: []trouble{{Is: "killed after a call", After: 1}},
					Want:     killed,
				},
				step{Edits: []edit{{Of: ct, Path: "reinstall", Value: reinstall}, set(ct, "node", "pve2")}, Want: succeeded},
			)})
		})
	}
}

func TestContainerIsMigratedAwayFromItsHeldVolume(t *testing.T) {
	const ct = "proxmox_container.c"
	for name, reinstall := range map[string]string{"undone": `{"trigger":"first"}`, "resumed": `{"keep":["mp0"],"trigger":"v2"}`} {
		t.Run(name, func(t *testing.T) {
			replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: append(interruptedReinstall(ct, 2), step{
				Before: []act{{Do: "migrate", On: ct, To: "pve2"}},
				Edits:  []edit{{Of: ct, Path: "reinstall", Value: reinstall}, set(ct, "node", "pve2")},
				Want:   succeeded,
			})})
		})
	}
}

func TestContainerThatAReinstallHasDestroyedIsMigratedAfterwards(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: append(interruptedReinstall(ct, 3),
		step{Edits: []edit{set(ct, "node", "pve2")}, Want: refused + "Cannot migrate container: it does not exist until its reinstall is finished"},
		step{Edits: []edit{set(ct, "node", "pve1")}, Want: succeeded},
		step{Edits: []edit{set(ct, "node", "pve2"), set(ct, "reboot", "auto")}, Want: succeeded},
	)})
}

// killedReinstall is like [interruptedReinstall] with a kill, and with an operator's acts before the reinstall.
func killedReinstall(ct string, writes int, before ...act) []step {
	steps := interruptedReinstall(ct, writes)
	steps[1].Before, steps[1].Troubles, steps[1].Want = before, []trouble{{Is: "killed after a call", After: writes}}, killed
	return steps
}

func TestUndoneReinstallMovesAHeldVolumeOrLeavesPowerToHA(t *testing.T) {
	const ct = "proxmox_container.c"
	for name, change := range map[string]edit{"storage": set(ct, "mount_points.mp0.storage", "local-lvm"), "ha": set(ct, "ha.state", "stopped")} {
		t.Run(name, func(t *testing.T) {
			replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: append(killedReinstall(ct, 2),
				step{Edits: []edit{{Of: ct, Path: "reinstall", Value: `{"trigger":"first"}`}, change}, Want: succeeded},
			)})
		})
	}
}

func TestContainerIsStartedAfterThePlanOfAnUndo(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: append(killedReinstall(ct, 2), step{
		Edits:   []edit{{Of: ct, Path: "reinstall", Value: `{"trigger":"first"}`}, set(ct, "node", "pve2")},
		Between: []act{{Do: "start", On: ct}},
		Want:    failed + "Cannot update container: it has changed since the plan",
	})})
}

func TestContainerMovesToItsReplicaDuringAReinstall(t *testing.T) {
	const ct = "proxmox_container.c"
	undo, move := edit{Of: ct, Path: "reinstall", Value: `{"trigger":"first"}`}, set(ct, "node", "pve2")
	migrate := []act{{Do: "migrate", On: ct, To: "pve2"}}
	for name, test := range map[string]struct {
		next      step
		obstacles []outcome
	}{
		"killed undo": {
			step{Edits: []edit{undo, move}, Troubles: []trouble{{Is: "killed after a call", After: 2}}, Want: killed},
			[]outcome{refused + "Cannot destroy container: it is under HA or replicated"},
		},
		"undone":  {next: step{Before: migrate, Edits: []edit{undo, move}, Want: succeeded}},
		"resumed": {next: step{Before: migrate, Edits: []edit{move}, Want: succeeded}},
	} {
		t.Run(name, func(t *testing.T) {
			steps := append(killedReinstall(ct, 3, act{Do: "replicate", On: ct, To: "pve2"}), test.next)
			replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: steps, Obstacles: test.obstacles})
		})
	}
}

// The second kill comes before or after the destroy. Only a running container refuses the move in the last step.
func TestContainerThatWasStartedDuringAReinstallRunsAfterwards(t *testing.T) {
	const ct = "proxmox_container.c"
	for name, writes := range map[string]int{"stopped": 2, "destroyed": 3} {
		t.Run(name, func(t *testing.T) {
			replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: append(killedReinstall(ct, 0, act{Do: "stop", On: ct}),
				step{Before: []act{{Do: "start", On: ct}}, Troubles: []trouble{{Is: "killed after a call", After: writes}}, Want: killed},
				step{Want: succeeded},
				step{Edits: []edit{set(ct, "root_volume.storage", "local-lvm")}, Want: refused + "rootfs cannot move while the container runs"},
			)})
		})
	}
}

func TestOldDiskThatAnOperatorHasAttachedGoesWithItsSlot(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "wait_for", Value: `"agent"`},
			{Of: "proxmox_vm.a", Path: "on_wait_timeout", Value: `"warn"`},
			{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"first"`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v4"`},
				{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
			},
			SilentAgent: true,
			Want:        succeeded,
		},
		{
			Before:      []act{{Do: "attach unused", On: "proxmox_vm.a", Slot: "unused1", To: "scsi2"}},
			Edits:       []edit{{Of: "proxmox_vm.a", Path: "disks"}},
			SilentAgent: true,
			Want:        succeeded,
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestRevertGivesAnUnlistedSlotItsOldDiskBack(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`},
			{Of: "proxmox_vm.a", Path: "vmid", Value: "20100"},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`}},
			Troubles: []trouble{{Is: killedAfter, After: 1}},
			Want:     killed,
		},
		{Before: []act{{Do: "attach unused", On: "proxmox_vm.a", Slot: "unused1", To: "scsi2"}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"description":"v0","disks":{"scsi0":{"ssd":true}},"name":"a","power":"stopped","reinstall":{"trigger":"first"},"tags":["one"],"template":9000,"vmid":20100}`}}, Want: succeeded},
		{
			Before: []act{{Do: "tag", On: "proxmox_vm.a", To: "late6"}},
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v6"`},
				{Of: "proxmox_vm.a", Path: "reinstall.erase", Value: `["scsi2"]`},
				{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
			},
			Troubles: []trouble{{Is: "a call is denied", After: 1}},
			Want:     failed + "Cannot update VM: the API token lacks Sys.Modify on /",
		},
		{
			Edits:     []edit{{Of: "proxmox_vm.a", Value: `{"description":"v0","disks":{"scsi0":{"ssd":true}},"name":"a","power":"stopped","reinstall":{"trigger":"first"},"tags":["one"],"template":9000,"vmid":20100}`}},
			NoRefresh: true,
			Want:      succeeded,
		},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

func TestRollbackWithoutARefreshKeepsTheOldDisksOfAnEarlierReinstall(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "wait_for", Value: `"agent"`},
			{Of: "proxmox_vm.a", Path: "on_wait_timeout", Value: `"warn"`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"erase":["scsi1","scsi2"],"rollback":true,"trigger":"first"}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "reinstall.rollback"},
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`},
			},
			SilentAgent: true,
			Want:        succeeded,
		},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "reinstall.rollback", Value: "true"},
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v2"`},
			},
			SilentAgent: true,
			NoRefresh:   true,
			Between:     []act{{Do: "delete unused", On: "proxmox_vm.a", Slot: "unused5"}},
			Want:        failed + "Cannot update VM: the reinstall failed, and was rolled back, but the old system is not ready",
		},
	}, Obstacles: []outcome{blockedVM}})
}

func TestADiskIsKeptAfterAnUnfinishedReinstallHasReplacedIt(t *testing.T) {
	const vm = "proxmox_vm.a"
	keeps := []edit{set(vm, "reinstall.rollback", true), {Of: vm, Path: "reinstall.keep", Value: `["scsi1"]`}, {Of: vm, Path: "reinstall.erase"}}
	reinstalls := append([]edit{set(vm, "reinstall.trigger", "third")}, keeps...)
	const isNew, mayRollBack = "scsi1: kept. This is the new disk", "scsi1: kept, unless a rollback"
	for name, tc := range map[string]struct {
		retry step
		note  string
	}{
		"finished":    {step{Edits: keeps, Want: succeeded}, isNew},
		"ready":       {step{Edits: reinstalls, Want: succeeded}, mayRollBack},
		"rolled back": {step{Edits: reinstalls, SilentAgent: true, Want: failed + "Cannot update VM: the reinstall failed, and was rolled back, but the old system is not ready"}, mayRollBack},
	} {
		t.Run(name, func(t *testing.T) {
			r := replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
				{Edits: []edit{
					{Of: vm, Value: `{"name":"a","template":9000,"wait_for":"agent","on_wait_timeout":"warn","reinstall":{"erase":["scsi1"],"trigger":"first"}}`},
					{Of: vm, Path: "disks.scsi1", Value: `{"size_gib":1}`},
				}, Want: succeeded},
				{Edits: []edit{set(vm, "reinstall.trigger", "second")}, SilentAgent: true, Want: succeeded},
				tc.retry,
			}})
			wantInDiary(t, r, tc.note, true)
			wantInDiary(t, r, "so did its rollback", false)
		})
	}
}
