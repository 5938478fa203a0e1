package history

import "testing"

func TestReplicationOfALinkedCloneOnSharedStorage(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "linked_clone", Value: "true"}, {Of: "proxmox_vm.a", Path: "replication", Value: `{"pve3":{}}`}}},
	}})
}

func TestReplicationOfAContainerWithMountPointsOnSharedStorage(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "replication", Value: `{"pve2":{}}`}, {Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`}}},
	}})
}

func TestFailedCreationOfAVolumeLeavesNoHolder(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"ceph"}`}}, Troubles: []trouble{{Is: "a task fails"}}},
	}})
}

func TestFailedCloneLeavesTheContainerTemplateUnlocked(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "template"}, {Of: "proxmox_container.c", Path: "clone_from", Value: `"${proxmox_container.t.vmid}"`}, {Of: "proxmox_container.t", Value: `{"as_template":true,"hostname":"t","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}},
		{Before: []act{{Do: "take the VMID", On: "proxmox_container.c"}}, Troubles: []trouble{{Is: "a task fails"}}},
	}})
}

func TestBackupOfAnEarlierContainerTakesAFixedVMID(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "power", Value: `"stopped"`}, {Of: "proxmox_container.c", Path: "vmid", Value: "20100"}}},
		{Between: []act{{Do: "back up", On: "proxmox_container.c"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "restore_from", Value: `"shared-nfs:backup/vzdump-lxc-20100-2000_01_01-00_01_24.tar"`}}},
		{Before: []act{{Do: "restore", On: "proxmox_container.c"}}},
	}})
}

func TestKilledReplacementTakesAFixedVMID(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-dir", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "vmid", Value: "20100"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`}}, Replace: "proxmox_container.c", Troubles: []trouble{{Is: "killed after a call", After: 4}}},
	}})
}

func TestRestoredVMDropsTheSeedOfItsBackup(t *testing.T) {
	const vm, seed = "proxmox_vm.a", `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`
	for _, newSeed := range []string{"", seed} {
		r := play(t, history{Version: "9.2", Storage: "local-lvm"}, counts{}, func(w *world) (step, bool) {
			g := w.now.guestOf(w.state.values(vm))
			switch len(w.history.Steps) {
			case 0:
				return step{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000}`}, {Of: vm, Path: "seed", Value: seed}}}, true
			case 1:
				return step{Before: []act{{Do: "back up", On: vm}}}, true
			case 2:
				return step{Edits: []edit{{Of: vm, Path: "template"}, {Of: vm, Path: "seed", Value: newSeed}, set(vm, "restore_from", w.now.lastBackup(g))}}, true
			}
			if get(w.state.values(vm), "restore_from") == nil || g == nil || !g.running {
				w.fail("the restored VM does not run", "")
			}
			return step{}, false
		})
		if r.failure != nil {
			t.Error(r)
		}
	}
}

func TestReinstallAddsAnInterfaceWithItsDefaults(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: container("c")}, {Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}, {Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "template", Value: `"local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"`}, {Of: "proxmox_container.c", Path: "network.net1", Value: `{"bridge":"vmbr0"}`}}},
	}})
}

func TestRestoreOfALargerVolumeIsRefusedInThePlan(t *testing.T) {
	const ct = "proxmox_container.c"
	r := play(t, history{Version: "9.2", Storage: "shared-nfs"}, counts{}, func(w *world) (step, bool) {
		switch len(w.history.Steps) {
		case 0:
			return step{Edits: []edit{{Of: ct, Value: container("c")}, {Of: ct, Path: "root_volume.size_gib", Value: "5"}}}, true
		case 1:
			return step{Before: []act{{Do: "back up", On: ct}}}, true
		case 2:
			backup := w.now.lastBackup(w.now.guestOf(w.state.values(ct)))
			return step{Edits: []edit{{Of: ct, Path: "template"}, {Of: ct, Path: "root_volume.size_gib", Value: "2"}, set(ct, "restore_from", backup)}}, true
		}
		return step{}, false
	})
	if r.failure != nil {
		t.Error(r)
	}
}

func TestLinkedCloneThatCannotBeReplicatedIsRejected(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`}, {Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`}, {Of: "proxmox_vm.a", Path: "replication", Value: `{"pve3":{}}`}, {Of: "proxmox_vm.a", Path: "linked_clone", Value: "true"}}},
	}})
}

func TestLinkedContainerThatCannotBeReplicatedIsRejected(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.t", Value: container("t")}, {Of: "proxmox_container.t", Path: "as_template", Value: "true"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","clone_from":"${proxmox_container.t.vmid}","linked_clone":true,"replication":{"pve3":{}}}`}}},
	}})
}

func TestCloneWhoseOnlyDiskMovesToSharedStorageIsNotReplicated(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "disks.scsi0.storage", Value: `"shared-nfs"`}, {Of: "proxmox_vm.a", Path: "replication", Value: `{"pve3":{}}`}}},
	}})
}

func TestRestoredUnfinishedGuestIsNamed(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Troubles: []trouble{{Is: "a task outlasts the timeout"}}},
		{Before: []act{{Do: "back up", On: "proxmox_vm.a"}}, Edits: []edit{{Of: "proxmox_vm.a"}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}},
		{Between: []act{{Do: "restore", On: "proxmox_vm.a"}}},
	}})
}

func TestUnfinishedCloneMovesToItsNodeWithoutARefresh(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`}, {Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`}, {Of: "proxmox_vm.a", Path: "linked_clone", Value: "true"}, {Of: "proxmox_vm.a", Path: "node", Value: `"pve2"`}}},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "linked_clone"}}, Troubles: []trouble{{Is: "a task outlasts the timeout"}}},
		{NoRefresh: true},
	}})
}

func TestUnfinishedContainerIsNotReplicatedToItsOwnNode(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}, {Of: "proxmox_container.c", Path: "replication", Value: `{"pve3":{}}`}, {Of: "proxmox_container.c", Path: "reinstall.trigger", Value: `"v2"`}}, Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "node", Value: `"pve3"`}}},
	}})
}

func TestFailedCreationOfAVolumeNamesItsHolder(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"shared-nfs"}`}}, Troubles: []trouble{{Is: "a task outlasts the timeout"}}},
		{Edits: []edit{{Of: "proxmox_volume.a"}}},
	}})
}

func TestDiskAddedAfterThePlanOfAnEarlyTaintedVM(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-btrfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"on_removal":"destroy","size_gib":1}`}}, Troubles: []trouble{{Is: "a task fails", After: 1}}},
		{Between: []act{{Do: "add a disk", On: "proxmox_vm.a", Slot: "scsi2"}}},
	}})
}

func TestUnfinishedVMThatWasStartedIsStopped(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}, Troubles: []trouble{{Is: "a task outlasts the timeout"}}},
		{Before: []act{{Do: "start", On: "proxmox_vm.a"}}},
	}})
}

func TestUnfinishedVMIsStartedAfterThePlan(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}, {Of: "proxmox_vm.a", Path: "power", Value: `"stopped"`}}, Troubles: []trouble{{Is: "a task outlasts the timeout"}}},
		{Between: []act{{Do: "start", On: "proxmox_vm.a"}}},
	}})
}

func TestReinstallOfUnfinishedContainerTimesOut(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "vmid", Value: "20100"}, {Of: "proxmox_container.c", Path: "reinstall", Value: `{"trigger":"first"}`}}, Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}}},
		{Troubles: []trouble{{Is: "a task outlasts the timeout"}}},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "template", Value: `"local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"`}}, Troubles: []trouble{{Is: "a task outlasts the timeout"}}},
	}})
}
