package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func movedFrom(slot string, entry block) block { return merged(entry, block{"moved_from": slot}) }

// wantMoved requires that a VM has some data in one slot, nothing in another, and no unused disk.
func (d *device) wantMoved(t *testing.T, from, to string, data pvelab.VolumeContents) {
	t.Helper()
	d.has(t, map[string]string{from: "", "unused0": ""})
	if got := d.contentsIn(t, to); got != data {
		t.Errorf("%s has the data %v, want %v: %v", to, got, data, d.real(t))
	}
}

func TestDiskMovesToAnotherBusAndBack(t *testing.T) {
	t.Parallel()
	for name, disk := range onlyDisks {
		for way, power := range map[string]block{"stopped": {"power": "stopped"}, "running": {"reboot": "auto"}} {
			t.Run(name+"/"+way, func(t *testing.T) {
				t.Parallel()
				d := newDevice(t, labtest.Version())
				volumesWithoutVM, entry := len(d.lab.Volumes()), merged(disk.entry, block{"discard": true})
				before := merged(disk.vm(block{disk.from: entry}, disk.from), power)
				after := merged(disk.vm(block{disk.to: movedFrom(disk.from, entry)}, disk.to), power)
				mustRun(t, d.Resource, before)
				_, data := d.workOn(t, disk.from)
				for _, said := range d.Save(t, protocol.Step{Config: after}).Planning {
					if way == "stopped" || !strings.Contains(said.Detail, "cannot move the disk "+disk.from) {
						t.Errorf("the plan reports %s: %s", said.Summary, said.Detail)
					}
				}
				d.runAsPredicted(t, protocol.Step{Config: after})
				d.wantMoved(t, disk.from, disk.to, data)
				if vm := d.real(t); vm["boot"] != "order="+disk.to || !strings.Contains(vm[disk.to], "discard=on") || d.State["status"] != before["power"] {
					t.Errorf("the VM is %v with %v", d.State["status"], vm)
				}
				d.runAsPredicted(t, protocol.Step{Config: before})
				d.wantMoved(t, disk.to, disk.from, data)

				mustRun(t, d.Resource, after)
				d.run(t, protocol.Step{Config: after.With(t, "reinstall.trigger", "2")})
				d.has(t, map[string]string{disk.from: "", "unused0": "", "boot": "order=" + disk.to})
				if d.contentsIn(t, disk.to) == data {
					t.Errorf("the reinstall has kept %s", disk.to)
				}
				if mustRun(t, d.Resource, nil); len(d.lab.Volumes()) != volumesWithoutVM {
					t.Errorf("the destroy has left a volume: %v", d.lab.Volumes())
				}
			})
		}
	}
}

// withSATATemplate returns a lab whose template has its system and a data disk on SATA, and the configuration of a clone.
func withSATATemplate(t *testing.T) (*device, block) {
	t.Helper()
	d := newDevice(t, labtest.Version())
	d.template(t, 9050, byhand.Params{"sata0": "local-lvm:2,ssd=1,cache=writeback", "sata1": "local-lvm:1", "net0": "virtio,bridge=vmbr0", "boot": "order=sata0;net0"})
	return d, config(block{"template": 9050, "node": "pve1", "reinstall": block{"trigger": "1", "erase": []any{}}})
}

var offSATA = block{"scsi0": block{"moved_from": "sata0"}, "scsi1": block{"moved_from": "sata1"}}

func TestInheritedDiskMovesWithItsOptionsAndBootOrder(t *testing.T) {
	t.Parallel()
	d, clone := withSATATemplate(t)
	mustRun(t, d.Resource, clone.With(t, "disks.sata0.cache", "none").With(t, "boot_order", []any{"sata0"}))
	volid, data := d.workOn(t, "sata0")
	moved := clone.With(t, "disks.virtio0.moved_from", "sata0")
	d.run(t, protocol.Step{Config: moved}).Planning.WantContains(t, "does not support ssd in virtio0")
	d.has(t, map[string]string{"virtio0": volid + ",cache=writeback,size=2G", "boot": "order=virtio0;net0"})

	d.run(t, protocol.Step{Config: clone})
	d.wantMoved(t, "virtio0", "sata0", data)
	d.has(t, map[string]string{"boot": "order=sata0;net0"})
}

func TestSourcesFollowAMovedDisk(t *testing.T) {
	t.Parallel()
	d, clone := withSATATemplate(t)
	mustRun(t, d.Resource, clone)
	_, data := d.workOn(t, "sata1")
	backup := d.backUp(t, 20000)
	moved := clone.With(t, "disks", offSATA)
	d.run(t, protocol.Step{Config: moved})
	d.workOn(t, "scsi1")
	wantSlots := func() {
		t.Helper()
		d.has(t, map[string]string{"sata0": "", "sata1": "", "unused0": "", "boot": "order=scsi0;net0"})
	}
	restores := block{"restore_from": backup, "restore_trigger": "1"}
	reinstalls := block{"reinstall": block{"trigger": "2", "erase": []any{"scsi1"}}}

	lineless := moved.With(t, "disks.scsi1", block{"size_gib": 1})
	d.run(t, protocol.Step{Config: lineless})
	for _, step := range []protocol.Step{{Config: merged(lineless, restores)}, {Config: merged(lineless, reinstalls)}, {Config: lineless, Replace: true}} {
		d.Save(t, step).Planning.Errors().WantContains(t, "still has it in sata1", `moved_from = "sata1"`)
	}

	d.runAsPredicted(t, protocol.Step{Config: merged(moved, restores)})
	d.wantMoved(t, "sata1", "scsi1", data)
	wantSlots()
	d.run(t, protocol.Step{Config: merged(moved, reinstalls)})
	if wantSlots(); d.contentsIn(t, "scsi1") == data {
		t.Error("the reinstall has kept scsi1")
	}
	for _, source := range []block{nil, {"restore_from": backup}} {
		mustRun(t, d.Resource, nil)
		d.runAsPredicted(t, protocol.Step{Config: merged(moved, source).With(t, "disks.scsi1.size_gib", 3)})
		wantSlots()
	}
	mustRun(t, d.Resource, nil)
	d.wantPlanError(t, clone.With(t, "disks.scsi0.size_gib", 2), `add moved_from = "sata0" to scsi0`)
}

func TestCloneOfAProtectedTemplateMovesItsDisk(t *testing.T) {
	t.Parallel()
	d := newDevice(t, labtest.Version())
	d.template(t, 9050, byhand.Params{"sata0": "local-lvm:1", "boot": "cdn", "bootdisk": "sata0", "protection": 1})
	d.run(t, protocol.Step{Config: config(block{"template": 9050, "linked_clone": true, "disks": block{"scsi0": block{"moved_from": "sata0"}}})})
	d.has(t, map[string]string{"sata0": "", "unused0": "", "bootdisk": "scsi0", "protection": "1"})
}

func TestImpossibleSlotMovesFailThePlan(t *testing.T) {
	t.Parallel()
	d, clone := withSATATemplate(t)
	clone = merged(clone, block{"power": "running", "reboot": "auto"})
	mustRun(t, d.Resource, clone.With(t, "disks.sata0", block{}))
	moved := clone.With(t, "disks", offSATA)
	for words, config := range map[string]block{
		"it is running":                            moved.With(t, "reboot", "never"),
		"boot_order names its former slot":         moved.With(t, "boot_order", []any{"sata0"}),
		"reinstall.keep names its former slot":     moved.With(t, "reinstall.keep", []any{"sata1"}),
		"the same apply reinstalls or restores it": moved.With(t, "reinstall.trigger", "2"),
		"sata0 has an entry too":                   moved.With(t, "disks.sata0", block{}),
		"sata0 also moves to scsi0":                moved.With(t, "disks.scsi1.moved_from", "sata0"),
		"there is no disk in sata2":                moved.With(t, "disks.scsi1", block{"moved_from": "sata2", "size_gib": 1}),
		"moved_from is unknown":                    moved.With(t, "disks.scsi1.moved_from", protocol.Unknown),
		"the slot is not free":                     clone.With(t, "disks.sata1.moved_from", "sata0"),
		`add moved_from = "sata0" to scsi0`:        clone.With(t, "disks.scsi0.size_gib", 40),
	} {
		d.Save(t, protocol.Step{Config: config}).Planning.Errors().WantContains(t, words)
	}
	d.byHand(t, byhand.Params{"protection": 1})
	d.Save(t, protocol.Step{Config: moved}).Planning.Errors().WantContains(t, "sata0 cannot be moved: the VM is protected")
	_, data := d.workOn(t, "sata0")
	d.run(t, protocol.Step{Config: moved.With(t, "protection", false)})
	d.wantMoved(t, "sata0", "scsi0", data)
}

func TestVMThatWasStartedAfterThePlanKeepsItsSlots(t *testing.T) {
	t.Parallel()
	d, clone := withSATATemplate(t)
	mustRun(t, d.Resource, clone)
	plan, _ := d.Plan(t, clone.With(t, "disks", offSATA))
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/status/start", nil))
	plan.Apply(t).Errors().WantContains(t, "it was stopped, and is running now")
	d.has(t, map[string]string{"scsi0": "", "scsi1": ""})
	d.WantSettled(t, protocol.Step{Config: clone})
}

func TestSlotMoveWithOtherEditsOfTheDisk(t *testing.T) {
	t.Parallel()
	d, clone := withSATATemplate(t)
	clone = merged(clone, block{"power": "running", "disks": block{"sata0": block{"size_gib": 2}}})
	mustRun(t, d.Resource, clone)
	_, data := d.workOn(t, "sata0")
	mustRun(t, d.Resource, clone.With(t, "disks.sata0.discard", true)) // It stays pending.
	moved := merged(clone, block{"reboot": "auto", "disks": block{"scsi0": block{"moved_from": "sata0", "size_gib": 3, "storage": "local-zfs", "discard": true}}})

	d.Run(t, protocol.Step{Config: moved.With(t, "memory.mib", 4000000)}).Diagnostics().Errors().WantContains(t, "rolled back")
	d.wantMoved(t, "scsi0", "sata0", data)
	d.has(t, map[string]string{"boot": "order=sata0;net0"})
	d.run(t, protocol.Step{Config: moved})
	d.wantMoved(t, "sata0", "scsi0", data)
	d.has(t, map[string]string{"scsi0": "local-zfs:vm-20000-disk-0,cache=writeback,discard=on,size=3G,ssd=1"})
}

func TestSlotMoveIsRepeatedAfterARollbackToASnapshot(t *testing.T) {
	t.Parallel()
	d, disk := newDevice(t, labtest.Version()), onlyDisks["imported"]
	stopped := block{"power": "stopped"}
	mustRun(t, d.Resource, merged(disk.vm(block{disk.from: disk.entry}, disk.from), stopped))
	_, data := d.workOn(t, disk.from)
	d.snapshot(t, "before")
	moved := merged(disk.vm(block{disk.to: movedFrom(disk.from, disk.entry)}, disk.to), stopped)
	mustRun(t, d.Resource, moved)
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/snapshot/before/rollback", nil))
	if said := d.run(t, protocol.Step{Config: moved}).Planning; len(said) != 0 {
		t.Errorf("the plan warns: %s", said)
	}
	d.wantMoved(t, disk.from, disk.to, data)
}

func TestTemplateMovesItsDiskInPlace(t *testing.T) {
	t.Parallel()
	d, entry := newTemplate(t, labtest.Version()), block{"import_from": image, "storage": "local-lvm"}
	with := func(slot string, entry block) block { return block{"name": "golden", "disks": block{slot: entry}} }
	mustRun(t, d.Resource, with("sata0", entry))
	uid, volid := d.State["uid"], volumeIn(d.real(t)["sata0"])
	d.Save(t, protocol.Step{Config: with("scsi0", entry)}).Planning.Errors().WantContains(t, `add moved_from = "sata0" to scsi0`)
	if verb := d.Save(t, protocol.Step{Config: with("scsi0", entry).With(t, "replace", "auto")}).Verb; verb == protocol.Refused || verb == protocol.Update {
		t.Errorf(`with replace = "auto", the plan is %s`, verb)
	}
	for _, step := range []struct {
		from, to string
		entry    block
	}{{"sata0", "scsi0", movedFrom("sata0", entry)}, {"scsi0", "sata0", entry}} {
		said := d.run(t, protocol.Step{Config: with(step.to, step.entry)}).Planning
		d.has(t, map[string]string{step.from: "", "unused0": "", "boot": "order=" + step.to})
		if volumeIn(d.real(t)[step.to]) != volid || d.State["uid"] != uid || len(said) != 0 {
			t.Errorf("the template is %v, after the warnings %s", d.real(t), said)
		}
	}
	mustRun(t, d.Resource, nil)
}
