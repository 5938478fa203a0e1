package history

import (
	"strings"
	"testing"
)

func TestChangeOfAPendingDiskIsAnnouncedWithoutARefresh(t *testing.T) {
	for version, option := range map[string]string{"8.4": "ssd", "9.2": "discard"} {
		replay(t, history{Version: version, Storage: "local-thick", Steps: []step{
			{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
			{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi0", Value: `{"cache":"writeback","` + option + `":true}`}}, Want: succeeded},
			{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi0.cache"}}, NoRefresh: true, Want: succeeded},
			{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi0." + option}}, NoRefresh: true, Want: succeeded},
		}})
	}
}

func TestJobAfterARoundTripOverThreeNodes(t *testing.T) {
	to := func(node string) act { return act{Do: "migrate", On: "proxmox_vm.a", To: node} }
	create := step{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"node":"pve2","power":"stopped","replication":{"pve3":{}}}`}}, Want: succeeded}
	trip := step{Before: []act{to("pve3"), to("pve1"), to("pve2")}, Want: succeeded}

	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{create, trip}, Obstacles: []outcome{refused + "Cannot destroy VM: it is under HA or replicated"}})
	adopt := step{Edits: []edit{{Of: "proxmox_vm.a", Path: "replication.pve1", Value: "{}"}}, Want: succeeded}
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{create, trip, adopt}})
}

func TestDiscardedDiskOfAReinstallDoesNotBlockReplication(t *testing.T) {
	const replicated = `{"name":"a","template":9000,"reinstall":{"trigger":"first"},"replication":{"pve2":{}}}`
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: replicated}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "replication"},
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"second"`},
				{Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"local-dir"`},
			},
			Troubles: []trouble{{Is: taskHangs}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Value: replicated}}, Want: succeeded},
	}})
}

func TestReinstallThatFindsAnotherDiskLeavesTheVMRunning(t *testing.T) {
	r := replay(t, history{Version: "8.4", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reinstall":{"erase":["scsi1"],"trigger":"first"},"disks":{"scsi1":{"size_gib":30}}}`},
			{Of: "proxmox_vm.a", Path: "on_destroy.unknown_disks", Value: `"destroy"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"second"`}},
			Troubles: []trouble{{Is: taskHangs}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Before: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi1"}}, Want: failed + "Cannot update VM"},
	}})
	if diary := strings.Join(r.diary, "\n"); !strings.Contains(diary, "changed since the reinstall started") || strings.Contains(diary, "left stopped") {
		t.Error(diary)
	}
}

func TestUnfinishedContainerIsRestartedToLoseAMountPoint(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "reboot", Value: `"auto"`},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"shared-nfs"`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_container.c", Path: "root_volume.storage", Value: `"local-zfs"`},
				{Of: "proxmox_container.c", Path: "replication", Value: `{"pve2":{}}`},
			},
			Troubles: []trouble{{Is: lateOutage}},
			Want:     failed + "Cannot update container",
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "replication"}, {Of: "proxmox_container.c", Path: "mount_points"}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func TestEFIDiskOfAFailedUpdateIsDeletedAtTheNextStop(t *testing.T) {
	const stopped = `{"name":"a","template":9000,"power":"stopped"}`
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: stopped}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "efi_disk", Value: `{"on_removal":"destroy"}`}, {Of: "proxmox_vm.a", Path: "ha", Value: "{}"}},
			Troubles: []trouble{{Is: lateOutage}},
			Want:     failed + "Cannot update VM",
		},
		{Before: []act{{Do: "start", On: "proxmox_vm.a"}}, Edits: []edit{{Of: "proxmox_vm.a", Value: stopped}}, Want: succeeded},
	}})
}

func TestThreeFailedUpdatesLeaveNoVolume(t *testing.T) {
	const (
		vm      = "proxmox_vm.a"
		plain   = `{"name":"a","template":9000,"reboot":"auto","efi_disk":{"on_removal":"destroy"}}`
		unknown = refused + "Cannot destroy VM: it has disks that are not configured"
	)
	seed := edit{Of: vm, Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\n"}`}
	revert := step{Edits: []edit{{Of: vm, Value: plain}, seed}, Want: succeeded}
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: vm, Value: plain}}, Want: succeeded},
		{Edits: []edit{seed}, Troubles: []trouble{{Is: callDenied, After: 1}}, Want: failed + "Cannot update VM: the API token lacks Sys.Modify on /"},
		{Before: []act{{Do: "add a disk", On: vm, Slot: "scsi1"}}, Edits: []edit{{Of: vm}}, Want: unknown},
		{Want: succeeded},
		{Edits: []edit{set(vm, "disks.scsi0.storage", "shared-nfs")}, Troubles: []trouble{{Is: callFailsLate}}, Want: failed + "Cannot update VM"},
		revert,
		{
			Edits:    []edit{set(vm, "disks.scsi0.cache", "writeback"), set(vm, "efi_disk", nil)},
			Troubles: []trouble{{Is: callFailsLate}},
			Want:     failed + "Cannot update VM",
		},
		revert,
	}, Obstacles: []outcome{unknown}})
}

func TestPendingOptionKeepsTheSizeFromBeforeAFailedResize(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: withPendingOption(
		step{Edits: []edit{set("proxmox_vm.a", "disks.scsi0.size_gib", 4)}, Troubles: []trouble{{Is: callFails, After: 1}}, Want: failed + "Cannot update VM"},
		step{Edits: []edit{set("proxmox_vm.a", "disks.scsi0.size_gib", nil), set("proxmox_vm.a", "disks.scsi0.backup", false)}, Want: succeeded},
	)})
}

func TestMemberThatAFailedUpdateHasStoppedRejoinsItsGroup(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"cloud_init":{"password_wo":"never-print-this-passwordv0","password_wo_version":1},"cpu":{"cores":1},"disks":{"scsi0":{"format":"qcow2"},"scsi1":{"format":"qcow2","size_gib":1},"scsi2":{"format":"qcow2","on_removal":"destroy","size_gib":21}},"memory":{"mib":1024},"name":"a","node":"pve1","reboot":"auto","rolling_update":{"after_command":["echo","uncordon","{name}"],"before_command":["echo","drain","{name}"],"group":"web","ready_command":["true"],"ready_timeout":"3m","ready_url":"http://members.test/{name}"},"tags":["one"],"template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}},
			Troubles: []trouble{{Is: "a call is denied", After: 1}},
			Want:     failed + "Cannot update VM: the API token lacks Sys.Modify on /",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"cloud_init":{"password_wo":"never-print-this-passwordv0","password_wo_version":1},"cpu":{"cores":1},"disks":{"scsi0":{"format":"qcow2"},"scsi1":{"format":"qcow2","size_gib":23},"scsi2":{"format":"qcow2","on_removal":"destroy","size_gib":21}},"memory":{"mib":1024},"name":"a","node":"pve1","reboot":"auto","rolling_update":{"after_command":["echo","uncordon","{name}"],"before_command":["echo","drain","{name}"],"group":"web","ready_command":["true"],"ready_timeout":"3m","ready_url":"http://members.test/{name}"},"tags":["one"],"template":9000}`}}, Want: succeeded},
	}})
}

func TestARevertTurnsTheBackupOfADiskOnAgain(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"power":"stopped","disks":{"scsi2":{"size_gib":2}}}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2.backup", Value: "true"}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2.backup", Value: "false"}, {Of: "proxmox_vm.a", Path: "on_boot", Value: "true"}},
			Troubles: []trouble{{Is: "a write fails after it has taken effect"}},
			Want:     failed + "Cannot update VM",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi2.backup", Value: "true"}, {Of: "proxmox_vm.a", Path: "on_boot"}}, Want: succeeded},
	}})
}

func TestRevertKeepsAnOperatorsPendingDisk(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: afterUnreadyReinstall(step{
		Before: []act{{Do: "add a disk", On: vm, Slot: "scsi0", Fails: true}}, // PVE does not unplug the boot disk.
		Edits:  []edit{set(vm, "reinstall.trigger", "first")},
		Want:   succeeded,
	}), Obstacles: []outcome{blockedVM}}).mustTell(t, "The revert keeps disks that the reinstall did not create")
}
