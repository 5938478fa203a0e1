package volume_test

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	snapshotName = "before-upgrade"
	snapshotLine = "terraform-proxmox-snapshots="
)

// snapshotted is a volume, and the stopped VM that uses it.
type snapshotted struct {
	lab        *protocol.Lab
	volume, vm *protocol.Resource
	volid      string
}

// eachSnapshotStorage runs a test on qcow2, which takes a snapshot's name twice, and on RBD, which
// does not.
func eachSnapshotStorage(t *testing.T, test func(*testing.T, snapshotted)) {
	t.Helper()
	for _, kind := range []string{"dir", "rbd"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := snapshotted{lab: newLab(t, "9.2")}
			s.volume, s.volid = created(t, s.lab, s.lab.DiskStorage(kind))
			s.vm = s.lab.Manage(t, "proxmox_vm")
			apply(t, s.lab, s.vm, s.config(true))
			test(t, s)
		})
	}
}

func (s snapshotted) config(attached bool) object {
	config := vmWith(s.volid, object{"power": "stopped", "storage": "local-lvm"})
	if !attached {
		config["disks"] = nil
	}
	return config
}

func (s snapshotted) named(name string) object {
	return object{"vmid": s.vm.State["vmid"], "name": name}
}

// write changes the volume's data, and returns the volume as it is then.
func (s snapshotted) write(t *testing.T) []pvelab.Volume {
	t.Helper()
	protocol.Must(t, s.lab.WriteVolume("pve1", s.volid))
	return slices.DeleteFunc(s.lab.Volumes(), func(v pvelab.Volume) bool { return v.ID != s.volid })
}

// wantRollbackWorks takes a snapshot, and checks that a rollback brings back the data of that moment.
func (s snapshotted) wantRollbackWorks(t *testing.T, name string) {
	t.Helper()
	saved := s.write(t)
	if diagnostics := apply(t, s.lab, s.lab.Manage(t, "proxmox_snapshot"), s.named(name)); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	s.write(t)
	if _, diagnostics := s.lab.InvokeAction(t, "proxmox_rollback", object{"vmid": s.vm.State["vmid"], "snapshot": name}); len(diagnostics.Without("erases all newer data")) != 0 {
		t.Fatal(diagnostics)
	}
	if lost := s.lab.LostSince(saved); len(lost) != 0 {
		t.Errorf("the rollback did not bring back %v", lost)
	}
	wantEmpty(t, s.lab, s.vm, s.config(true))
}

func (s snapshotted) wantNameRefused(t *testing.T) {
	t.Helper()
	s.lab.NextRun(t)
	wantRefused(t, s.lab.Manage(t, "proxmox_snapshot"), s.named(snapshotName), s.volid, "of an earlier VM", "another name", "notes of VM 20000")
}

func TestDestroyDeletesSnapshotsOfADetachedVolume(t *testing.T) {
	t.Parallel()
	eachSnapshotStorage(t, func(t *testing.T, s snapshotted) {
		s.write(t)
		do(t, s.lab, "POST", userPath+"/snapshot", "snapname", snapshotName)
		apply(t, s.lab, s.vm, s.config(false))
		apply(t, s.lab, s.vm, nil)
		apply(t, s.lab, s.vm, s.config(true))
		s.wantRollbackWorks(t, snapshotName)
	})
}

func TestSnapshotNameOfAVMDeletedByHandIsRefused(t *testing.T) {
	t.Parallel()
	eachSnapshotStorage(t, func(t *testing.T, s snapshotted) {
		apply(t, s.lab, s.lab.Manage(t, "proxmox_snapshot"), s.named(snapshotName))
		s.write(t)
		do(t, s.lab, "DELETE", userPath)
		s.vm = s.lab.Manage(t, "proxmox_vm")
		early := s.lab.Manage(t, "proxmox_snapshot").Save(t, protocol.Step{Config: object{"vmid": 20001, "name": snapshotName}})
		apply(t, s.lab, s.vm, s.config(true))
		early.Apply(t).Errors().WantContains(t, "of an earlier VM")
		s.wantNameRefused(t)
		s.wantRollbackWorks(t, "another")
		s.wantNameRefused(t)
	})
}

func TestRollbackToANameOfAnEarlierVMIsRefused(t *testing.T) {
	t.Parallel()
	s := snapshotted{lab: newLab(t, "9.2")}
	s.volume, s.volid = created(t, s.lab, s.lab.DiskStorage("dir"))
	s.vm = s.lab.Manage(t, "proxmox_vm")
	apply(t, s.lab, s.vm, s.config(true))
	apply(t, s.lab, s.lab.Manage(t, "proxmox_snapshot"), s.named(snapshotName))
	do(t, s.lab, "DELETE", userPath)
	apply(t, s.lab, s.lab.Manage(t, "proxmox_vm"), s.config(true))
	data := s.write(t)
	do(t, s.lab, "POST", userPath+"/snapshot", "snapname", snapshotName)
	s.lab.NextRun(t)
	rollback := object{"vmid": 20001, "snapshot": snapshotName}
	s.lab.PlanAction(t, "proxmox_rollback", rollback).Errors().WantContains(t, "of an earlier VM", "qemu-img snapshot -d")
	_, diagnostics := s.lab.InvokeAction(t, "proxmox_rollback", rollback)
	diagnostics.Errors().WantContains(t, "of an earlier VM")
	if lost := s.lab.LostSince(data); len(lost) != 0 {
		t.Errorf("the rollback erased %v", lost)
	}

	// The way out: without the line in the holder's notes, the name is accepted.
	lines := slices.Collect(strings.Lines(configOf(t, s.lab, 20000)["description"]))
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, snapshotLine) })
	do(t, s.lab, "PUT", holderPath+"/config", "description", strings.Join(lines, ""))
	s.lab.NextRun(t)
	if diagnostics := s.lab.PlanAction(t, "proxmox_rollback", rollback); len(diagnostics.Without("erases all newer data")) != 0 {
		t.Error(diagnostics)
	}
}

func TestSnapshotsThatADestroyCannotDeleteAreRecorded(t *testing.T) {
	t.Parallel()
	eachSnapshotStorage(t, func(t *testing.T, s snapshotted) {
		do(t, s.lab, "POST", userPath+"/snapshot", "snapname", snapshotName)
		s.lab.InjectFault(t, pvelab.Fault{Method: "DELETE", Path: userPath + "/snapshot/.*", Status: 403, Text: "Permission check failed (/vms/20001, VM.Snapshot)"})
		apply(t, s.lab, s.vm, nil).WantContains(t, "Cannot delete the snapshots inside a proxmox_volume")
		apply(t, s.lab, s.vm, s.config(true))
		s.wantNameRefused(t)
	})
}

func TestDeletedSnapshotsFreeTheirNames(t *testing.T) {
	t.Parallel()
	eachSnapshotStorage(t, func(t *testing.T, s snapshotted) {
		snapshot := s.lab.Manage(t, "proxmox_snapshot")
		apply(t, s.lab, snapshot, s.named(snapshotName))
		wantEmpty(t, s.lab, s.volume, volumeOn(strings.Split(s.volid, ":")[0], nil))
		apply(t, s.lab, snapshot, nil)
		if notes := configOf(t, s.lab, 20000)["description"]; strings.Contains(notes, snapshotLine) {
			t.Errorf("the holder's notes still list a snapshot: %s", notes)
		}
		apply(t, s.lab, snapshot, s.named(snapshotName))
		do(t, s.lab, "DELETE", userPath+"/snapshot/"+snapshotName)
		apply(t, s.lab, s.vm, nil)
		apply(t, s.lab, s.vm, s.config(true))
		s.wantRollbackWorks(t, snapshotName)
	})
}

func TestSnapshotThatCannotBeRecordedWarns(t *testing.T) {
	t.Parallel()
	eachSnapshotStorage(t, func(t *testing.T, s snapshotted) {
		s.lab.Restrict(t, map[string]string{"/": "Sys.Audit Datastore.Audit VM.Audit VM.Snapshot"})
		s.lab.Manage(t, "proxmox_snapshot").Apply(t, s.named(snapshotName)).Single(t, "not recorded", "VM.Config.Options")
	})
}
