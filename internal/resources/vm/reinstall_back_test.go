package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func withScratchDisk(storage string) block {
	return block{"storage": storage, "disks": block{"scsi2": block{"size_gib": 1}}, "erase": []any{"scsi2"}}
}

func (d *device) slotOf(t *testing.T, volid string) string {
	t.Helper()
	for slot, drive := range d.real(t) {
		if volumeIn(drive) == volid {
			return slot
		}
	}
	t.Fatalf("the VM does not have %s: %v", volid, d.real(t))
	return ""
}

func TestRevertWithAFullDiskOnRBD(t *testing.T) {
	t.Parallel()
	const system, scratch = "ceph:vm-20000-disk-0", "ceph:vm-20000-disk-1"
	for _, disk := range []string{"the same", "of another size"} {
		t.Run(disk, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			disks := withScratchDisk(d.lab.DiskStorage("rbd"))
			d.apply(t, awaitedVM("1", disks))
			protocol.Must(t, d.lab.FillVolume("pve1", scratch, 1022<<20))
			old := d.lab.Contents(20000)
			d.applyUnready(t, awaitedVM("2", disks))
			if disk == "the same" {
				d.converge(t, awaitedVM("1", disks)).WantContains(t, scratch+". It has no fingerprint")
				d.wantContents(t, "scsi0", old["scsi0"])
				d.wantContents(t, "scsi2", old["scsi2"])
				d.wantUnused(t)
				return
			}
			d.byHand(t, byhand.Params{"delete": d.slotOf(t, scratch)}, byhand.Params{"scsi5": "ceph:2"}, byhand.Params{"delete": "scsi5"})
			d.converge(t, awaitedVM("1", disks)).WantContains(t, "The revert cannot bring the old disks back")
			d.wantUnused(t, system, scratch)
		})
	}
}

func TestRevertKeepsTheOldDisksThatItCannotBringBack(t *testing.T) {
	t.Parallel()
	const system, scratch = "local-zfs:vm-20000-disk-0", "local-zfs:vm-20000-disk-1"
	disks := withScratchDisk("local-zfs")
	for loss, lose := range map[string]func(*testing.T, *device){
		"changed": func(t *testing.T, d *device) { protocol.Must(t, d.lab.WriteVolume("pve1", scratch)) },
		"deleted": func(t *testing.T, d *device) { d.byHand(t, byhand.Params{"delete": d.slotOf(t, scratch)}) },
		"slot is empty": func(t *testing.T, d *device) {
			volid := volumeIn(d.real(t)["scsi2"])
			d.byHand(t, byhand.Params{"delete": "scsi2"})
			d.byHand(t, byhand.Params{"delete": d.slotOf(t, volid)})
		},
	} {
		for when, failures := range map[string][]string{"at once": nil, "after a retry": {"2"}, "after a failed revert": {"1"}, "after another source": {"3"}} {
			t.Run(loss+"/"+when, func(t *testing.T) {
				t.Parallel()
				d := newDevice(t, "9.2")
				d.apply(t, awaitedVM("1", disks))
				protocol.Must(t, d.lab.WriteVolume("pve1", system))
				old := d.lab.Contents(20000)["scsi0"]
				d.applyUnready(t, awaitedVM("2", disks))
				lose(t, d)
				for _, trigger := range failures {
					d.applyUnready(t, awaitedVM(trigger, disks))
				}
				said := d.converge(t, awaitedVM("1", disks))
				if d.slotOf(t, system) != "scsi0" { // A retry fills the empty slot, which restores the way back.
					said.WantContains(t, "The revert cannot bring the old disks back, and keeps them", "set attach")
					d.converge(t, awaitedVM("1", merged(disks, block{"disks": block{"scsi2": block{"size_gib": 1}, "scsi3": block{"attach": system}}})))
				}
				d.wantContents(t, d.slotOf(t, system), old)
			})
		}
	}
}

func TestAnOperatorsDiskOutlivesTheWayBack(t *testing.T) {
	t.Parallel()
	disks := withScratchDisk("local-lvm")
	for name, trigger := range map[string]string{"revert": "1", "rollback of the retry": "2", "rollback of another source": "3"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, awaitedVM("1", disks))
			old := d.lab.Contents(20000)["scsi2"]
			d.failReinstall(t, awaitedVM("2", disks), http.MethodPost, "/status/start")
			d.byHand(t, byhand.Params{"scsi2": "local-lvm:1"})
			operators, contents := volumeIn(d.real(t)["scsi2"]), d.lab.Contents(20000)["scsi2"]
			if name == "revert" {
				d.converge(t, awaitedVM(trigger, disks)).WantContains(t, "keeps "+operators+" as unused")
			} else {
				rollsBack := merged(disks, block{"reinstall": block{"trigger": trigger, "rollback": true}})
				d.applyUnready(t, awaitedVM(trigger, rollsBack)).WantContains(t, "has "+operators+" as unused")
				d.converge(t, awaitedVM("1", disks))
			}
			d.wantContents(t, "scsi2", old)
			d.wantContents(t, d.slotOf(t, operators), contents)
		})
	}
}

func TestTheNewDiskOfAFailedRollbackIsNoOldDisk(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]block{"started": nil, "stopped": {"power": "stopped"}, "unchecked": {"wait_for": nil}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, awaitedVM("1", nil))
			fix := d.lab.InjectFault(t, pvelab.Fault{Path: ".*/status/start", Times: -1, Status: http.StatusBadRequest, Text: "injected"})
			d.Apply(t, awaitedVM("2", block{"reinstall": block{"trigger": "2", "rollback": true}})).WantContains(t, "and so did its rollback")
			fix()
			d.converge(t, awaitedVM("1", then)).WantContains(t, "has its old disks back", "deletes local-lvm:vm-20000-disk-1, which the failed reinstall")
			d.wantUnused(t)
			if slot := d.slotOf(t, firstDisk); slot != "scsi0" {
				t.Errorf("the old disk is in %s", slot)
			}
		})
	}
}
