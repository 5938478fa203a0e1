package history

import (
	"strings"
	"testing"
)

const templateWithoutDrive = `{"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t"}`

func (r result) mustTell(t *testing.T, text string) {
	t.Helper()
	if diary := strings.Join(r.diary, "\n"); !strings.Contains(diary, text) {
		t.Errorf("want %q in\n%s", text, diary)
	}
}

func TestMoveThatTimesOutNamesTheLostPendingOption(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi0":{"storage":"local-thick"}}}`}}, Want: succeeded},
		{Before: []act{{Do: "set an option", On: vm, Slot: "scsi0", To: "cache=writethrough"}}, Want: succeeded},
		{Edits: []edit{set(vm, "disks.scsi0.storage", "ceph")}, Troubles: []trouble{{Is: taskHangs}}, Want: failed + "Cannot update VM: timed out"},
		{Edits: []edit{set(vm, "disks.scsi0.storage", "local-thick")}, Want: succeeded},
	}}).mustTell(t, "its pending options (cache=writethrough")
}

func TestDriveOfAFailedUpdateStays(t *testing.T) {
	const vm, seed = "proxmox_vm.a", `{"storage":"shared-nfs","user_data":"#cloud-config\n"}`
	const plain = `{"name":"a","power":"stopped","template":"${proxmox_template.t.vmid}"}`
	revertOf := func(first []edit, changes ...edit) result {
		first = append([]edit{{Of: "proxmox_template.t", Value: templateWithoutDrive}, {Of: vm, Value: plain}}, first...)
		return replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
			{Edits: first, Want: succeeded},
			{Edits: append(changes, edit{Of: vm, Path: "ha", Value: "{}"}), Troubles: []trouble{{Is: lateOutage}}, Want: failed + "Cannot update VM"},
			{Edits: first, Want: succeeded},
		}})
	}
	addSeed, addCloudInit := edit{Of: vm, Path: "seed", Value: seed}, set(vm, "cloud_init.user", "admin")
	revertOf(nil, addSeed)
	revertOf(nil, addCloudInit)
	revertOf([]edit{addSeed}, set(vm, "seed", nil), addCloudInit).mustTell(t, "cloud-init may ignore the seed")
}

func TestMTUOfADisturbedUpdateAwaitsAStart(t *testing.T) {
	const ct, fails = "proxmox_container.c", failed + "Cannot update container"
	start := []act{{Do: "start", On: ct}}
	for name, disturbed := range map[string]step{
		"started before a plan without a refresh": {Before: start, NoRefresh: true, Want: succeeded},
		"started after the plan":                  {Between: start, Want: succeeded},
		"rejected":                                {Before: start, Troubles: []trouble{{Is: callFails}}, Want: fails},
		"written despite an error":                {Before: start, Troubles: []trouble{{Is: callFailsLate}}, Want: fails},
		"not read back":                           {Before: start, Troubles: []trouble{{Is: outage}}, Want: fails},
		"killed":                                  {Before: start, Troubles: []trouble{{Is: killedAfter}}, Want: killed},
	} {
		t.Run(name, func(t *testing.T) {
			disturbed.Edits = []edit{set(ct, "network.net1.mtu", 1400)}
			for _, next := range []edit{set(ct, "network.net1.bridge", "vmbr1"), set(ct, "network.net1.mtu", nil)} {
				replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
					{Edits: []edit{{Of: ct, Value: container("c")}, set(ct, "network.net1.bridge", "vmbr0")}, Want: succeeded},
					{Before: []act{{Do: "stop", On: ct}}, Want: succeeded},
					disturbed,
					{Edits: []edit{next}, Want: succeeded},
				}})
			}
		})
	}
}

func TestVMFollowsATemplateWhoseReplacementHasFailed(t *testing.T) {
	const template = "proxmox_template.t"
	for isElsewhere, want := range map[bool]string{false: "base-9101-disk-0", true: "may be reinstalled"} {
		replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
			{Edits: []edit{
				{Of: template, Value: templateWithoutDrive},
				{Of: "proxmox_vm.a", Value: `{"name":"a","template":"${proxmox_template.t.vmid}","reinstall":{"trigger":"first"}}`},
			}, Want: succeeded},
			{Edits: []edit{set(template, "disks.scsi0.size_gib", 9)}, Troubles: []trouble{{Is: killedBefore, After: 1}}, Want: killed},
			{OtherMachine: isElsewhere, Want: succeeded},
		}}).mustTell(t, want)
	}
}

func TestStoppedMemberEndsItsFailedTurnOnceItRuns(t *testing.T) {
	const vm = "proxmox_vm.a"
	member := []edit{{Of: vm, Value: `{"name":"a","template":9000,"reboot":"auto","wait_for":"agent","rolling_update":{"group":"web"}}`}}
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: member, Want: succeeded},
		{
			Edits:    []edit{set(vm, "cpu.cores", 3), set(vm, "disks.scsi1.size_gib", 1)},
			Troubles: []trouble{{Is: taskFails}},
			Want:     failed + "Cannot update VM: the storage is full",
		},
		{Before: []act{{Do: "stop", On: vm}}, Edits: member, Want: succeeded},
		{Before: []act{{Do: "start", On: vm}}, Want: succeeded},
	}}).mustTell(t, "rolling_update.ready: false -> ")
}

func TestPendingSizeIsCorrectedOnlyAsPlanned(t *testing.T) {
	const vm = "proxmox_vm.a"
	for _, size := range []any{nil, 4, 7} {
		replay(t, history{Version: "8.4", Storage: "local-dir", Steps: []step{
			{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi0":{"size_gib":4}}}`}}, Want: succeeded},
			{
				Edits:    []edit{set(vm, "disks.scsi0.size_gib", 7)},
				Between:  []act{{Do: "set an option", On: vm, Slot: "scsi0", To: "discard=on"}},
				Troubles: []trouble{{Is: taskHangs}},
				Want:     failed + "Cannot update VM: timed out",
			},
			{Edits: []edit{set(vm, "disks.scsi0.size_gib", size), set(vm, "disks.scsi0.discard", true)}, Want: succeeded},
		}})
	}
}

func TestRevertDoesNotBringBackAnOperatorsTag(t *testing.T) {
	const vm = "proxmox_vm.a"
	plain := []edit{{Of: vm, Value: `{"name":"a","template":9000}`}}
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: plain, Want: succeeded},
		{Before: []act{{Do: "tag", On: vm, To: "late1"}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "tags", Value: `["one"]`}}, Troubles: []trouble{{Is: callFailsLate}}, Want: failed + "Cannot update VM"},
		{Edits: plain, Want: succeeded},
	}}).mustTell(t, "loses the tags late1")
}

func TestSourceOfAMoveThatOutlastsItsApplyIsNamed(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits:    []edit{set(vm, "disks.scsi0.storage", "local-dir")},
			Troubles: []trouble{{Is: storageLocked, After: 1}, {Is: taskHangs}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Want: succeeded},
	}}).mustTell(t, "pvesm free shared-nfs:20001/vm-20001-disk-0.raw")
}

func TestRevertWithoutARefreshLeavesTheReinstallToTheNextApply(t *testing.T) {
	const ct = "proxmox_container.c"
	first := []edit{{Of: ct, Value: container("c")}, set(ct, "reinstall.trigger", "first")}
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: first, Want: succeeded},
		{
			Edits:    []edit{set(ct, "reinstall.trigger", "second"), set(ct, "on_boot", true)},
			Troubles: []trouble{{Is: taskHangs, After: 2}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Edits: first, NoRefresh: true, Want: succeeded},
		{Want: succeeded},
	}}).mustTell(t, "An unfinished reinstall has created it from another template")
}

func TestContainerWhoseDestroyHangsIsNotCalledStopped(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: ct, Value: container("c")}, set(ct, "reinstall.trigger", "first")}, Want: succeeded},
		{Edits: []edit{set(ct, "template", archives[1])}, Troubles: []trouble{{Is: taskHangs, After: 3}}, Want: failed + "Cannot update container: timed out"},
		{Want: succeeded},
	}}).mustTell(t, "The guest may be gone")
}

func TestRevertTakesBackAPowerChangeThatHAFinishesLate(t *testing.T) {
	for address, block := range map[string]string{"proxmox_vm.a": `{"name":"a","template":9000}`, "proxmox_container.c": container("c")} {
		want := map[string]outcome{vmType: "VM", containerType: "container"}[typeOf(address)]
		for from, to := range map[string]string{"running": "stopped", "stopped": "running"} {
			first := []edit{{Of: address, Value: block}, {Of: address, Path: "ha", Value: "{}"}, set(address, "stop.force", true), set(address, "power", from)}
			replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
				{Edits: first, Want: succeeded},
				{Edits: []edit{set(address, "power", to)}, Troubles: []trouble{{Is: taskHangs}}, Want: failed + "Cannot update " + want + ": timed out"},
				{Edits: first, Want: succeeded},
			}}).mustTell(t, "power: <nil> -> "+from)
		}
	}
}

func TestVolumeOfAKilledCreateIsNotAttachedTwice(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"local-lvm"}`}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"disks":{"scsi3":{"volume":"${proxmox_volume.a.volume_id}"}}}`}},
			Troubles: []trouble{{Is: killedAfter, After: 2}},
			Want:     killed,
		},
		{Want: failed + "Cannot create VM"},
	}}).mustTell(t, "is in use by VM 20002")
}

func TestMountPointThatAKilledUpdateAddsAgainStays(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}}, Want: succeeded},
		{
			Edits:    []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/other","size_gib":1}`}},
			Troubles: []trouble{{Is: "killed after a call"}},
			Want:     killed,
		},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "mount_points.mp0"}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}
