package vm_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const firstLUN, secondLUN = "san:0.0.1.scsi-361", "san:0.0.2.scsi-362"

// withSAN returns a VM whose lab has two LUNs. The test fails if the first ends with other data or another size.
func withSAN(t *testing.T) *device {
	t.Helper()
	d := newDevice(t, "9.2")
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/storage", byhand.Params{"storage": "san", "type": "iscsi", "portal": "192.0.2.9", "target": "iqn.2003-01.org.example:a"}, nil))
	protocol.Must(t, d.lab.AddLUN(firstLUN, 1<<30))
	protocol.Must(t, d.lab.AddLUN(secondLUN, 1<<30))
	protocol.Must(t, d.lab.WriteVolume("pve1", firstLUN))
	before := slices.DeleteFunc(d.lab.Volumes(), func(v pvelab.Volume) bool { return v.ID != firstLUN })[0]
	t.Cleanup(func() {
		if !slices.Contains(d.lab.Volumes(), before) {
			t.Error("the LUN was changed")
		}
	})
	return d
}

func onLUN(disk, more block) block {
	return config(merged(block{"node": "pve1", "disks": block{"scsi1": merged(block{"lun": firstLUN}, disk)}}, more))
}

// settleWithLUN applies a step, and expects a LUN or nothing in scsi1, no announced loss of it, and an empty plan.
// It returns the plan's diagnostics.
func (d *device) settleWithLUN(t *testing.T, step protocol.Step, want string) protocol.Diagnostics {
	t.Helper()
	saved := d.Run(t, step)
	if said := saved.Diagnostics(); len(said.Errors()) > 0 || said.Contains(firstLUN) {
		t.Fatal(said)
	}
	if got := volumeIn(d.real(t)["scsi1"]); got != want {
		t.Fatalf("scsi1 is %q, want %q", got, want)
	}
	d.WantSettled(t, protocol.Step{Config: step.Config})
	return saved.Planning
}

func TestLUNOutlivesItsVM(t *testing.T) {
	t.Parallel()
	d := withSAN(t)
	disk := block{"on_removal": "destroy", "backup": false}
	for _, step := range []protocol.Step{
		{Config: onLUN(nil, block{"power": "running"})},
		{Config: onLUN(disk, block{"power": "running", "node": "pve2"})},
		{Config: onLUN(disk, nil), Replace: true},
		{Config: onLUN(disk, block{"template": 9001, "reinstall": block{}})},
		{Config: onLUN(disk, block{"name": "renamed", "vmid": 20001, "replace": "auto"})},
		{Config: onLUN(disk, block{"storage": "local-lvm", "replace": "auto"})},
	} {
		d.settleWithLUN(t, step, firstLUN)
	}
	d.settleWithLUN(t, protocol.Step{Config: config(nil)}, "")
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/snapshot", byhand.Params{"snapname": "before"}))
	d.settleWithLUN(t, protocol.Step{Config: onLUN(disk, nil)}, firstLUN)
	_, refusal := d.lab.Manage(t, "proxmox_snapshot").Plan(t, block{"vmid": 20000, "name": "after"})
	refusal.Errors().WantContains(t, "does not support snapshots")
	if _, said := d.lab.InvokeAction(t, "proxmox_rollback", block{"vmid": 20000, "snapshot": "before"}); len(said.Errors()) > 0 || d.real(t)["scsi1"] != "" {
		t.Fatalf("the rollback has not detached the LUN: %s", said)
	}
	d.settleWithLUN(t, protocol.Step{Config: onLUN(disk, nil)}, firstLUN)
	if said := d.Run(t, protocol.Step{}).Diagnostics(); d.State != nil || said.Contains("san") {
		t.Error(said)
	}
}

func TestLUNThatWasAttachedByHand(t *testing.T) {
	t.Parallel()
	d := withSAN(t)
	d.apply(t, config(nil))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi1": firstLUN, "scsi2": secondLUN}))
	described := func(size int, storage, trigger string) block {
		return onLUN(block{"lun": nil, "size_gib": size, "storage": storage}, block{"reinstall": block{"trigger": trigger}})
	}
	d.Run(t, protocol.Step{Config: described(1, "san", "a")}).Planning.Errors().Single(t, "Cannot add scsi1", "only lun = ")
	d.settleWithLUN(t, protocol.Step{Config: onLUN(nil, block{"reinstall": block{"trigger": "a"}})}, firstLUN)
	mustRun(t, d.Resource, described(1, "san", "a"))
	d.wantPlanError(t, described(2, "san", "a"), "Cannot grow", "iSCSI LUN")
	d.wantPlanError(t, described(1, "local-lvm", "a"), "Cannot move", "iSCSI LUN")
	d.settleWithLUN(t, protocol.Step{Config: described(1, "san", "b")}, firstLUN).WantContains(t, "scsi1: kept")

	imported, _ := d.lab.Import(t, "proxmox_vm", "20000", nil)
	imported.State.At(t, "disks", "scsi1").Want(t, block{"lun": firstLUN, "volume": nil})
	imported.WantEmpty(t, imported.Generated(t))
	if said := d.Run(t, protocol.Step{}).Diagnostics(); d.State != nil {
		t.Errorf("a LUN blocks the destroy: %s", said)
	}
}

func TestInvalidLUNs(t *testing.T) {
	t.Parallel()
	d := withSAN(t)
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/storage", byhand.Params{"storage": "thick", "type": "lvm", "vgname": "vg0", "base": secondLUN}, nil))
	for range 2 { // For a new VM, and for an existing one.
		for want, invalid := range map[string]block{
			"Cannot set size_gib":            onLUN(block{"size_gib": 2}, nil),
			"Cannot set storage":             onLUN(block{"storage": "local-lvm"}, nil),
			"Cannot set import_from":         onLUN(block{"import_from": "local:import/a.qcow2"}, nil),
			"must be the volume id of a LUN": onLUN(block{"lun": "local-lvm:8"}, nil),
			"LUNs: " + firstLUN:              onLUN(block{"lun": "san:0.0.3.scsi-363"}, nil),
			"volume group of storage thick":  onLUN(block{"lun": secondLUN}, nil),
			"it has only LUNs":               onLUN(block{"lun": nil, "storage": "san", "size_gib": 1}, nil),
			"scsi0 already has another disk": config(block{"disks": block{"scsi0": block{"lun": firstLUN}}}),
			"Cannot use a LUN twice":         config(block{"disks": block{"scsi1": block{"lun": firstLUN}, "scsi2": block{"lun": firstLUN}}}),
		} {
			d.Run(t, protocol.Step{Config: invalid}).Planning.Errors().WantContains(t, want)
		}
		d.apply(t, config(nil))
	}
	d.lab.Restrict(t, map[string]string{"/": "VM.Audit,VM.Config.Disk,VM.Config.Options,VM.PowerMgmt,Datastore.Audit,Datastore.AllocateSpace,Sys.Audit"})
	d.wantPlanError(t, onLUN(nil, nil), "Datastore.Allocate", "/storage/san")
}

func TestLUNHasOneUser(t *testing.T) {
	t.Parallel()
	d := withSAN(t)
	first := onLUN(nil, block{"vmid": nil})
	d.settleWithLUN(t, protocol.Step{Config: first}, firstLUN)
	other := &device{d.lab.Manage(t, "proxmox_vm"), d.lab}
	second := block{"name": "other", "vmid": 20050, "template": nil}
	other.Run(t, protocol.Step{Config: onLUN(nil, second)}).Planning.Errors().Single(t, "in use by VM 20000", "shared = true")
	lvm := block{"name": "thick", "lvm": block{"volume_group": "vg0", "base": firstLUN}}
	d.lab.Manage(t, "proxmox_storage").Run(t, protocol.Step{Config: lvm}).Planning.Errors().Single(t, "would overwrite it")
	san, _ := d.lab.Import(t, "proxmox_storage", "san", nil)
	san.Run(t, protocol.Step{}).Diagnostics().Single(t, "Cannot delete storage san: it is in use", "20000", "its LUNs")

	d.Run(t, protocol.Step{Config: first, Replace: true, CreateFirst: true}).Applying.Errors().Single(t, "remove create_before_destroy")
	d.settleWithLUN(t, protocol.Step{Config: first, Replace: true}, firstLUN)
	other.settleWithLUN(t, protocol.Step{Config: onLUN(block{"shared": true}, second)}, firstLUN)
}

func TestLUNIsOneDiskUnderEveryStorage(t *testing.T) {
	t.Parallel()
	const firstAgain, secondAgain, third = "sanb:0.0.7.dm-uuid-mpath-361", "sanb:0.0.1.scsi-362", "sanb:0.0.2.scsi-363"
	d := withSAN(t)
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/storage", byhand.Params{"storage": "sanb", "type": "iscsi", "portal": "192.0.2.10", "target": "iqn.2003-01.org.example:b"}, nil))
	for _, volid := range []string{firstAgain, secondAgain, third} {
		protocol.Must(t, d.lab.AddLUN(volid, 1<<30))
	}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/storage", byhand.Params{"storage": "thick", "type": "lvm", "vgname": "vg0", "base": secondLUN}, nil))
	d.wantPlanError(t, onLUN(block{"lun": secondAgain}, nil), "volume group of storage thick", "are the same disk")
	d.wantPlanError(t, onLUN(block{"lun": nil, "host_device": "/dev/disk/by-id/wwn-0x62"}, nil), "volume group of storage thick")
	d.wantPlanError(t, config(block{"disks": block{"scsi1": block{"lun": firstLUN}, "scsi2": block{"lun": firstAgain}}}), "Cannot use a LUN twice")

	other := &device{d.lab.Manage(t, "proxmox_vm"), d.lab}
	second := block{"name": "other", "vmid": 20050, "template": nil}
	d.lab.Restart(t)
	early := other.Save(t, protocol.Step{Config: onLUN(block{"lun": firstAgain}, second)})
	if early.Verb != protocol.Create {
		t.Fatal(early.Planning)
	}
	d.lab.Restart(t)
	d.settleWithLUN(t, protocol.Step{Config: onLUN(nil, nil)}, firstLUN)
	early.Apply(t).Errors().Single(t, "in use by VM 20000")
	lvm := block{"name": "second", "lvm": block{"volume_group": "vg1", "base": firstAgain}}
	d.lab.Manage(t, "proxmox_storage").Run(t, protocol.Step{Config: lvm}).Planning.Errors().Single(t, "would overwrite it", "are the same disk")

	other.settleWithLUN(t, protocol.Step{Config: onLUN(block{"lun": third}, second)}, third)
	d.settleWithLUN(t, protocol.Step{Config: onLUN(block{"lun": firstAgain}, nil)}, firstAgain)
}

func TestLUNIsNotRestored(t *testing.T) {
	t.Parallel()
	for _, included := range []bool{true, false} {
		d := withSAN(t)
		vm := onLUN(block{"backup": included}, nil)
		d.apply(t, vm)
		vm["restore_from"] = (&acctest.Target{Hand: d.lab.Hand, Node: "pve1"}).BackUp(t, 20000)
		d.Tainted = true
		if included {
			d.Run(t, protocol.Step{Config: vm}).Planning.Errors().Single(t, "only LUNs", "Set the storage attribute")
			vm["storage"] = "local-lvm"
		}
		said := d.settleWithLUN(t, protocol.Step{Config: vm}, firstLUN)
		if hasCopy := strings.HasPrefix(d.real(t)["unused0"], "local-lvm:"); hasCopy != included || said.Contains("LUN is not restored") != included {
			t.Errorf("with backup = %t, the VM has a copy: %t. %s", included, hasCopy, said)
		}
	}
}

func TestLUNThatWasMovedByHand(t *testing.T) {
	t.Parallel()
	for _, goesBack := range []bool{true, false} {
		d := withSAN(t)
		d.apply(t, onLUN(nil, nil))
		protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/move_disk", byhand.Params{"disk": "scsi1", "storage": "local-lvm", "delete": 1}))
		for _, template := range []int{9000, 9001} {
			d.Run(t, protocol.Step{Config: onLUN(nil, block{"template": template})}).Planning.Errors().Single(t, "in place of the LUN")
		}
		replaced := d.Save(t, protocol.Step{Config: onLUN(block{"lun": nil, "storage": "local-lvm", "size_gib": 1}, block{"template": 9001})})
		if failed := replaced.Planning.Errors(); len(failed) != 0 {
			t.Errorf("without the lun attribute, a replacement fails: %s", failed)
		}
		if goesBack {
			protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"delete": "scsi1"}))
			d.settleWithLUN(t, protocol.Step{Config: onLUN(nil, nil)}, firstLUN)
		} else {
			d.settleWithLUN(t, protocol.Step{Config: onLUN(block{"lun": nil}, nil)}, volumeIn(d.real(t)["scsi1"]))
		}
	}
}

func TestLUNMayHaveAUserOnAnOfflineNode(t *testing.T) {
	t.Parallel()
	d := withSAN(t)
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve3/qemu", byhand.Params{"vmid": 300, "scsi0": firstLUN}))
	protocol.Must(t, d.lab.Faults().NodeOffline("pve3"))
	d.Save(t, protocol.Step{Config: onLUN(nil, nil)}).Planning.Warnings().WantContains(t, "VMs on pve3 cannot be read")
	lvm := block{"name": "thick", "lvm": block{"volume_group": "vg0", "base": firstLUN}}
	d.lab.Manage(t, "proxmox_storage").Save(t, protocol.Step{Config: lvm}).Planning.Warnings().WantContains(t, "VMs on pve3 cannot be read")
}

func TestLUNIsNotOnTheStorageOfItsVM(t *testing.T) {
	t.Parallel()
	d := withSAN(t)
	d.apply(t, onLUN(nil, nil))
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/storage", byhand.Params{"storage": "pool", "type": "rbd", "monhost": "192.0.2.1", "content": "images"}, nil))
	said := d.settleWithLUN(t, protocol.Step{Config: onLUN(nil, block{"storage": "pool"})}, firstLUN)
	if !said.Contains("scsi0 on") || said.Contains("scsi1 on") {
		t.Errorf("want the advice to move only scsi0: %s", said)
	}
	cached := block{"scsi2": block{"lun": secondLUN, "aio": "native", "cache": "writeback"}}
	d.wantPlanError(t, config(block{"storage": "pool", "disks": cached}), "Native I/O")
}
