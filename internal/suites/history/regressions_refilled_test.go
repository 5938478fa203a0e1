package history

import (
	"strings"
	"testing"
)

func TestDiskInTheSlotOfAnUnseenDeletionIsKept(t *testing.T) {
	for noun, guest := range map[outcome]struct {
		address, block, slot, device string
		ends                         outcome
	}{
		"VM":        {"proxmox_vm.a", `{"name":"a","template":9000}`, "scsi1", `{"on_removal":"destroy","size_gib":1}`, ": timed out"},
		"container": {"proxmox_container.c", container("c"), "mp1", `{"on_removal":"destroy","size_gib":1,"path":"/mp1"}`, ": volumes are left on the storage"},
	} {
		t.Run(string(noun), func(t *testing.T) {
			path := said{}.attributeOf(guest.slot)
			replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
				{Edits: []edit{{Of: guest.address, Value: guest.block}, {Of: guest.address, Path: path, Value: guest.device}}, Want: succeeded},
				{
					Edits:    []edit{{Of: guest.address, Path: "power", Value: `"stopped"`}, {Of: guest.address, Path: path}},
					Troubles: []trouble{{Is: "all calls fail after one", After: 1}},
					Want:     failed + "Cannot update " + noun + guest.ends,
				},
				{Before: []act{{Do: "add a disk", On: guest.address, Slot: guest.slot}}, Want: succeeded},
			}, Obstacles: []outcome{refused + "Cannot destroy " + noun + ": it has disks that are not configured"}})
		})
	}
}

func TestSlotIsRefilledAfterItsVolumeHasGrown(t *testing.T) {
	const c = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: c, Value: container("c")},
			{Of: c, Path: "mount_points.mp0", Value: `{"path":"/mp0","size_gib":1}`},
			{Of: c, Path: "on_destroy.unknown_disks", Value: `"destroy"`},
			{Of: c, Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{
			Edits:  []edit{{Of: c, Path: "mount_points.mp0.size_gib", Value: "4"}},
			During: act{Do: "add a disk", On: c, Slot: "mp0", After: 2},
			Want:   failed + "Cannot update container: it has changed since the plan",
		},
	}, Obstacles: []outcome{refused + "mp0 cannot shrink: it is larger than configured"}})
}

func TestReinstallIsRepeatedAsPlannedIfOneOldDiskIsBack(t *testing.T) {
	const a = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: a, Value: `{"name":"a","template":9000,"power":"stopped","disks":{"scsi2":{"size_gib":2}},"reinstall":{"erase":["scsi2"],"trigger":"first"}}`},
			{Of: a, Path: "on_destroy.unknown_disks", Value: `"destroy"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: a, Path: "reinstall.trigger", Value: `"v1"`}},
			Troubles: []trouble{{Is: killedAfter, After: 1}},
			Want:     killed,
		},
		{Before: []act{{Do: "attach unused", On: a, Slot: "unused3", To: "scsi2"}}, Want: succeeded},
	}})
}

func TestConfiguredVolumeStaysInTheStateWhenItIsMoved(t *testing.T) {
	const a = "proxmox_vm.a"
	vm := edit{Of: a, Value: `{"name":"a","template":9000,"power":"stopped"}`}
	tpm := edit{Of: a, Path: "tpm", Value: `{"on_removal":"destroy"}`}
	revertedDeletion := func(volume edit) []step {
		return []step{
			{Edits: []edit{vm, volume}, Want: succeeded},
			{Edits: []edit{{Of: a, Path: volume.Path}}, Troubles: []trouble{{Is: taskFails}, {Is: outage}}, Want: failed + "Cannot update VM: timed out"},
			{Edits: []edit{volume}, Want: succeeded},
		}
	}
	for name, each := range map[string]struct {
		slot  string
		steps []step
	}{
		"added by an operator": {"tpmstate0", []step{
			{Edits: []edit{vm}, Want: succeeded},
			{Before: []act{{Do: "add a disk", On: a, Slot: "tpmstate0"}}, Edits: []edit{tpm}, Want: succeeded},
		}},
		"added by a killed apply": {"tpmstate0", []step{
			{Edits: []edit{vm}, Want: succeeded},
			{Edits: []edit{tpm}, Troubles: []trouble{{Is: killedAfter}}, Want: killed},
			{Want: succeeded},
		}},
		"disk whose deletion has failed":      {"scsi1", revertedDeletion(edit{Of: a, Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`})},
		"TPM state whose deletion has failed": {"tpmstate0", revertedDeletion(tpm)},
	} {
		t.Run(name, func(t *testing.T) {
			moved := step{Before: []act{{Do: "move", On: a, Slot: each.slot, To: "local-zfs"}}, Want: succeeded}
			r := replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: append(each.steps, moved)})
			if _, later, _ := strings.Cut(strings.Join(r.diary, "\n"), "operator: {move"); later == "" || strings.Contains(later, ": update") {
				t.Errorf("want an empty plan after the move, got%s", later)
			}
		})
	}
}

func TestVolumeThatIsCreatedAgainIsRecordedAtOnce(t *testing.T) {
	const a = "proxmox_vm.a"
	for path, value := range map[string]string{"tpm": `{"on_removal":"destroy"}`, "disks.scsi1": `{"on_removal":"destroy","size_gib":1}`} {
		t.Run(path, func(t *testing.T) {
			volume := edit{Of: a, Path: path, Value: value}
			replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
				{Edits: []edit{{Of: a, Value: `{"name":"a","template":9000,"power":"running"}`}, volume}, Want: succeeded},
				{Edits: []edit{{Of: a, Path: path}}, Troubles: []trouble{{Is: taskHangs}}, Want: failed + "Cannot update VM: timed out"},
				{Edits: []edit{volume, {Of: a, Path: "on_destroy.unknown_disks", Value: `"destroy"`}}, Want: succeeded},
			}})
		})
	}
}

func TestSlotIsFreeAfterItsPendingDeletion(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"tpm":{"on_removal":"destroy"}}`}}, Want: succeeded},
		{Before: []act{{Do: "back up", On: vm}}, Edits: []edit{{Of: vm, Path: "tpm"}}, Want: succeeded},
		{Before: []act{{Do: "restore", On: vm}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}

// pendingDeletion returns the steps after which a running VM is to delete sata1 at its next stop.
func pendingDeletion() []step {
	return []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"sata1":{"on_removal":"destroy","size_gib":1}}}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks"}}, Want: succeeded},
	}
}

func TestOperatorsDiskInTheSlotOfAPendingDeletionIsKept(t *testing.T) {
	const vm = "proxmox_vm.a"
	for name, ending := range map[string]step{
		"operator stops":   {Before: []act{{Do: "stop", On: vm}}, Want: succeeded},
		"apply stops":      {Edits: []edit{set(vm, "power", "stopped")}, Want: succeeded},
		"apply reboots":    {Edits: []edit{set(vm, "reboot", "auto")}, Want: succeeded},
		"no refresh of it": {Before: []act{{Do: "stop", On: vm}}, NoRefresh: true, Edits: []edit{set(vm, "description", "b")}, Want: succeeded},
	} {
		t.Run(name, func(t *testing.T) {
			refill := step{Before: []act{{Do: "add a disk", On: vm, Slot: "sata1"}}, Want: succeeded}
			replay(t, history{
				Version: "9.2", Storage: "local-lvm", Steps: append(pendingDeletion(), ending, refill),
				Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"},
			})
		})
	}
}

func TestPendingDeletionBlocksNoDestroy(t *testing.T) {
	for _, noRefresh := range []bool{false, true} {
		destroy := step{NoRefresh: noRefresh, Edits: []edit{{Of: "proxmox_vm.a"}}, Want: succeeded}
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: append(pendingDeletion(), destroy)})
	}
}

func TestDiskOfABackupGoesWithTheRestoredVM(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"power":"stopped","tpm":{"on_removal":"destroy"}}`}}, Want: succeeded},
		{Before: []act{{Do: "back up", On: vm}}, Edits: []edit{{Of: vm, Path: "tpm"}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "restore_from", Value: lastBackup}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "restore_from"}}, Want: succeeded},
	}})
}

func TestSlotIsGivenUpAlthoughTheLastWriteOfAReinstallFails(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "8.4", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			{Of: ct, Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
			set(ct, "reinstall.trigger", "first"),
			set(ct, "power", "stopped"),
		}, Want: succeeded},
		{
			Edits:    []edit{set(ct, "protection", true), set(ct, "reinstall.trigger", "v2"), {Of: ct, Path: "mount_points.mp1"}},
			Troubles: []trouble{{Is: "a call fails", After: 4}},
			Want:     succeeded,
		},
		{Edits: []edit{set(ct, "protection", false)}, Want: succeeded},
		{Before: []act{{Do: "add a disk", On: ct, Slot: "mp1"}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}
