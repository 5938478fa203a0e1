package volume_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const dataBytes = 200 << 20

var stopped = object{"power": "stopped", "storage": "local-zfs"}

// moving is a volume with data, and the stopped VM 20001, which uses it.
type moving struct {
	lab        *protocol.Lab
	volume, vm *protocol.Resource
	source     string
	data       pvelab.VolumeContents
}

func newMoving(t *testing.T, storage string) *moving {
	t.Helper()
	m := &moving{lab: newLab(t, "9.3")}
	m.volume, m.vm, m.source = inUse(t, m.lab, storage, stopped)
	protocol.Must(t, m.lab.FillVolume("pve1", m.source, dataBytes))
	m.write(t)
	refresh(t, m.lab, m.volume, m.vm)
	return m
}

// write changes the data in the source, as the VM would.
func (m *moving) write(t *testing.T) {
	t.Helper()
	protocol.Must(t, m.lab.WriteVolume("pve1", m.source))
	held := m.held()
	m.data = held[slices.IndexFunc(held, func(v pvelab.Volume) bool { return v.ID == m.source })].Contents
}

// held returns the volumes of the holder.
func (m *moving) held() []pvelab.Volume {
	return slices.DeleteFunc(m.lab.Volumes(), func(v pvelab.Volume) bool { return v.VMID != 20000 })
}

func (m *moving) id() string { return fmt.Sprint(m.volume.State["volume_id"]) }

// settle applies a configuration to the volume and then starts its VM, and checks that this VM has the data. It returns
// the diagnostics of both.
func (m *moving) settle(t *testing.T, config object) protocol.Diagnostics {
	t.Helper()
	diagnostics := apply(t, m.lab, m.volume, config)
	running := vmWith(m.id(), with(stopped, object{"power": "running"}))
	diagnostics = append(diagnostics, apply(t, m.lab, m.vm, running)...)
	wantEmpty(t, m.lab, m.volume, config)
	wantEmpty(t, m.lab, m.vm, running)
	hasData := func(v pvelab.Volume) bool { return v.ID == m.id() && v.Contents == m.data && !v.Damaged }
	if user := configOf(t, m.lab, 20001); !slices.ContainsFunc(m.held(), hasData) || !strings.HasPrefix(user["scsi1"], m.id()+",") {
		t.Errorf("the VM has %s and the holder %v, want %s with the data %v", user["scsi1"], m.held(), m.id(), m.data)
	}
	return diagnostics
}

func (m *moving) wantOnly(t *testing.T, prefix string) {
	t.Helper()
	if held := m.held(); len(held) != 1 || !strings.HasPrefix(held[0].ID, prefix) || configOf(t, m.lab, 20000)["protection"] != "1" {
		t.Errorf("the holder has %v, want only %s, and its protection", held, prefix)
	}
}

func TestVolumeMovesWithItsData(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		from, to, format string
		edit             object
	}{
		"format":             {"shared-nfs", "shared-nfs", "raw", object{"format": "raw"}},
		"to files":           {"local-lvm", "shared-nfs", "qcow2", nil},
		"to a block storage": {"shared-nfs", "local-lvm", "raw", nil},
		"grown and renamed":  {"local-lvm", "local-zfs", "raw", object{"size_gib": 2.0, "name": "renamed"}},
		"off its node":       {"local-lvm", "shared-nfs", "qcow2", object{"node": "pve2"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMoving(t, c.from)
			config := volumeOn(c.to, c.edit)
			plan, said := m.volume.Plan(t, config)
			_, saidOfVM := m.vm.Plan(t, vmWith(protocol.Unknown, stopped))
			if said = append(said, saidOfVM.Errors()...); plan == nil || len(plan.Replace) != 0 || len(said) != 0 {
				t.Fatalf("want an update without diagnostics: %s", said)
			}
			if said := m.settle(t, config); said.Contains("volume") {
				t.Errorf("want no warning of the volume: %s", said)
			}
			m.volume.State.Want(t, object{"storage": c.to, "format": c.format, "protected": true})
			m.wantOnly(t, c.to)
		})
	}
}

func TestDetachedVolumeMovesToALocalStorageOfAnotherNode(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.3")
	volume, _ := created(t, lab, "shared-nfs")
	before, config := lab.Volumes(), volumeOn("local-zfs", object{"node": "pve2"})
	if saved := volume.Run(t, protocol.Step{Config: config, Unknown: []string{"storage"}}); saved.Verb != protocol.Update || len(saved.Diagnostics()) != 0 {
		t.Fatalf("the plan is %s: %s", saved.Verb, saved.Diagnostics())
	}
	wantEmpty(t, lab, volume, config)
	wantHolder(t, lab, "pve2", "stopped")
	if lost := lab.LostSince(before); len(lost) != 0 {
		t.Errorf("the data of %v is lost", lost)
	}
}

func TestUnknownStorageThatStaysMovesNothing(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.3")
	volume, _, volid := inUse(t, lab, "shared-nfs", nil)
	if saved := volume.Run(t, protocol.Step{Config: volumeOn("shared-nfs", nil), Unknown: []string{"storage"}}); len(saved.Diagnostics()) != 0 {
		t.Fatal(saved.Diagnostics())
	}
	volume.State.Want(t, object{"volume_id": volid, "format": "qcow2"})
}

func TestRefusedMoveHasAWayOut(t *testing.T) {
	t.Parallel()
	type call []string
	for words, c := range map[string]struct{ obstacle, remedy call }{
		`apply power = "stopped"`:   {call{"POST", userPath + "/status/start"}, call{"POST", userPath + "/status/stop"}},
		"(snapshot nightly), and":   {call{"POST", userPath + "/snapshot", "snapname", "nightly"}, call{"DELETE", userPath + "/snapshot/nightly"}},
		"(snapshot own), and":       {call{"POST", holderPath + "/snapshot", "snapname", "own"}, call{"DELETE", holderPath + "/snapshot/own"}},
		"only a proxmox_vm follows": {call{"POST", "/nodes/pve1/qemu", "vmid", "100", "scsi0", "local-lvm:vm-20000-disk-0"}, call{"PUT", "/nodes/pve1/qemu/100/config", "delete", "scsi0"}},
	} {
		t.Run(words, func(t *testing.T) {
			t.Parallel()
			m, config := newMoving(t, "local-lvm"), volumeOn("local-zfs", nil)
			early := m.volume.Save(t, protocol.Step{Config: config})
			do(t, m.lab, c.obstacle[0], c.obstacle[1], c.obstacle[2:]...)
			early.Apply(t).Errors().WantContains(t, words, `set storage = "local-lvm"`)
			m.wantOnly(t, m.source)
			do(t, m.lab, c.remedy[0], c.remedy[1], c.remedy[2:]...)
			m.settle(t, config)
		})
	}
}

func TestDestroyIsNotBlockedByAMoveOrANewAddress(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.3")
	volume, _, _ := inUse(t, lab, "local-lvm", nil)
	lab.Destroys = true
	refresh(t, lab, volume)
	_, moved := volume.Plan(t, volumeOn("local-zfs", nil))
	refresh(t, lab, volume)
	volume.Plan(t, nil)
	if _, added := lab.Manage(t, "proxmox_volume").Plan(t, volumeOn("local-lvm", nil)); len(moved)+len(added) != 0 {
		t.Errorf("want no diagnostics, got %s and %s", moved, added)
	}
}

func TestMoveMustSuitTheVM(t *testing.T) {
	t.Parallel()
	m, local := newMoving(t, "shared-nfs"), volumeOn("local-lvm", nil)
	wantRefused(t, m.volume, with(local, object{"node": "pve2"}), `set node = "pve1"`)

	refresh(t, m.lab, m.volume, m.vm)
	m.volume.Plan(t, local)
	m.lab.Manage(t, "proxmox_volume").Plan(t, volumeOn("shared-nfs", object{"name": "logs"}))
	wantRefused(t, m.vm, vmWith(protocol.Unknown, with(stopped, object{"ha": object{}})), "local storage with ha")
	wantRefused(t, m.vm, vmWith(m.source, stopped), "Cannot keep the old id")

	refresh(t, m.lab, m.volume, m.vm)
	m.vm.Plan(t, vmWith(m.source, stopped))
	wantRefused(t, m.volume, local, "a VM would keep its old id")
	m.settle(t, local)
}

func TestMoveNeedsTheRightToDeleteItsSource(t *testing.T) {
	t.Parallel()
	m := newMoving(t, "local-lvm")
	m.lab.Restrict(t, map[string]string{
		"/":                  "Sys.Audit Datastore.Audit VM.Audit VM.Allocate VM.Config.Disk VM.Config.Options",
		"/storage/local-zfs": "Datastore.Audit Datastore.AllocateSpace",
	})
	wantRefused(t, m.volume, volumeOn("local-zfs", nil), "Datastore.AllocateSpace", "/storage/local-lvm")
}

func TestMoveToAFullStorageKeepsTheSource(t *testing.T) {
	t.Parallel()
	for storage, words := range map[string]string{"local-lvm": "the copy may be damaged", "shared-nfs": "the copy may be damaged"} {
		m, config := newMoving(t, "local-zfs"), volumeOn(storage, nil)
		do(t, m.lab, "POST", "/nodes/pve1/qemu", "vmid", "500", "scsi0", storage+":5000")
		ballast, _, _ := strings.Cut(configOf(t, m.lab, 500)["scsi0"], ",")
		status, _ := do(t, m.lab, "GET", "/nodes/pve1/storage/"+storage+"/status").(map[string]any)
		free, _ := status["avail"].(float64)
		protocol.Must(t, m.lab.FillVolume("pve1", ballast, int64(free)-dataBytes/2))

		saved := m.volume.Run(t, protocol.Step{Config: config})
		saved.Planning.Warnings().WantContains(t, "too little free space")
		saved.Applying.Errors().WantContains(t, words, "The volume is still "+m.source)
		m.wantOnly(t, m.source)
		wantEmpty(t, m.lab, m.volume, volumeOn("local-zfs", nil))
		protocol.Must(t, m.lab.FillVolume("pve1", ballast, 0))
		m.settle(t, config)
	}
}

func TestStartDuringTheCopyUndoesTheMove(t *testing.T) {
	t.Parallel()
	for _, actions := range [][]string{{"start"}, {"start", "stop"}} {
		m, config := newMoving(t, "local-lvm"), volumeOn("local-zfs", nil)
		held := m.lab.Hold(t, pvelab.TaskFault{Type: "qmmove"})
		go func() {
			defer m.lab.Faults().Remove(held)
			if m.lab.Faults().Reached(t.Context(), held) != nil {
				return
			}
			for _, action := range actions {
				if _, err := m.lab.Do("POST", userPath+"/status/"+action, nil); err != nil {
					t.Error(err)
				}
			}
		}()
		m.volume.Apply(t, config).Errors().WantContains(t, "The volume is still "+m.source)
		m.wantOnly(t, m.source)
	}
}

func TestSourceThatCannotBeDeletedIsAWarning(t *testing.T) {
	t.Parallel()
	m := newMoving(t, "local-lvm")
	remove := m.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: holderPath + "/config", Times: -1, Status: http.StatusBadRequest, Text: "not now"})
	m.settle(t, volumeOn("local-zfs", nil)).Warnings().WantContains(t, "The source of a moved volume was not deleted", m.source)
	remove()
	apply(t, m.lab, m.vm, nil)
	apply(t, m.lab, m.volume, nil)
	if left := m.held(); len(left) != 0 {
		t.Errorf("%v remain, want none", left)
	}
}

const olderCopy = "the copy may be older"

func (m *moving) inPVE(t *testing.T, method, path string, with byhand.Params) {
	t.Helper()
	var upid any
	protocol.Must(t, m.lab.Hand.Call(t.Context(), method, path, with, &upid))
	if upid, isTask := upid.(string); isTask {
		protocol.Must(t, m.lab.Hand.Wait(t.Context(), upid))
	}
}

func (m *moving) wantNoSwitch(t *testing.T) {
	t.Helper()
	m.lab.NextRun(t)
	m.vm.Save(t, protocol.Step{Config: vmWith(m.id(), stopped)}).Planning.Errors().Single(t, olderCopy, m.source, "To keep the source", "To keep the copy")
}

func TestVMIsNotSwitchedToAnOlderCopy(t *testing.T) {
	t.Parallel()
	for _, keepsSource := range []bool{true, false} {
		m, config := newMoving(t, "local-lvm"), volumeOn("local-zfs", nil)
		remove := m.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: holderPath + "/config", Times: -1, Status: http.StatusBadRequest, Text: "not now"})
		apply(t, m.lab, m.volume, config)
		remove()
		copied := m.data
		m.inPVE(t, http.MethodPost, userPath+"/status/start", nil)
		m.write(t)
		m.wantNoSwitch(t)
		m.inPVE(t, http.MethodPost, userPath+"/status/stop", nil)
		m.wantNoSwitch(t)

		m.inPVE(t, http.MethodPut, holderPath+"/config", byhand.Params{"protection": 0})
		if keepsSource {
			m.inPVE(t, http.MethodPut, holderPath+"/config", byhand.Params{"delete": "scsi0"})
			m.inPVE(t, http.MethodPut, holderPath+"/config", byhand.Params{"scsi0": m.source})
		} else {
			m.inPVE(t, http.MethodPut, holderPath+"/config", byhand.Params{"delete": "unused0"})
			m.data = copied
		}
		m.settle(t, config)
	}
}

func TestSourceIsNotDeletedUnderAVMThatHasJustStarted(t *testing.T) {
	t.Parallel()
	m := newMoving(t, "local-lvm")
	saved := m.volume.Save(t, protocol.Step{Config: volumeOn("local-zfs", nil)})
	// The first write records the move, and the second that it is done.
	held, err := m.lab.Faults().Add(pvelab.Fault{Method: http.MethodPut, Path: holderPath + "/config", Skip: 1, Hold: true})
	protocol.Must(t, err)
	go func() {
		defer m.lab.Faults().Remove(held)
		if m.lab.Faults().Reached(t.Context(), held) == nil {
			if _, err := m.lab.Do("POST", userPath+"/status/start", nil); err != nil {
				t.Error(err)
			}
		}
	}()
	saved.Apply(t).Single(t, "is kept, because its VM was started", m.source)
	if held := m.held(); len(held) != 2 {
		t.Errorf("the holder has %v, want the source and the copy", held)
	}
	m.wantNoSwitch(t)
}

// interrupt applies a configuration, and ends the run after the given number of writes, as a kill does. It reports
// whether the apply was cut short.
func (m *moving) interrupt(t *testing.T, config object, writes int) bool {
	t.Helper()
	killed := m.lab.Manage(t, "proxmox_volume")
	*killed = *m.volume
	saved := killed.Save(t, protocol.Step{Config: config})
	id, err := m.lab.Faults().Add(pvelab.Fault{Path: holderPath + "/(config|move_disk)", Skip: writes, Times: -1, Status: http.StatusBadRequest, Text: "killed"})
	protocol.Must(t, err)
	defer m.lab.Faults().Remove(id)
	return saved.Apply(t).Contains("killed")
}

func TestInterruptedMoveLosesNothing(t *testing.T) {
	t.Parallel()
	before, after := volumeOn("local-lvm", nil), volumeOn("local-zfs", object{"name": "renamed"})
	for name, next := range map[string]object{"repeated": after, "reverted": before} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for writes := 0; ; writes++ {
				m := newMoving(t, "local-lvm")
				if !m.interrupt(t, after, writes) {
					if writes < 6 {
						t.Errorf("the move has only %d writes", writes)
					}
					return
				}
				isDone := strings.Contains(configOf(t, m.lab, 20000)["description"], "scsi0 done")
				if !isDone {
					m.write(t) // The VM still starts with the source.
				}
				m.settle(t, next)
				if !isDone {
					m.wantOnly(t, fmt.Sprint(next["storage"]))
				}
				apply(t, m.lab, m.vm, nil)
				apply(t, m.lab, m.volume, nil)
				if left := m.held(); len(left) != 0 {
					t.Errorf("after %d writes: %v remain, want none", writes, left)
				}
			}
		})
	}
}

// copyIsUnproven is the number of writes after which the holder has the copy, and its notes say that it is not proven.
const copyIsUnproven = 2

func TestInterruptedUndoOfAMoveLosesNothing(t *testing.T) {
	t.Parallel()
	for writes := range 3 {
		m, config := newMoving(t, "local-lvm"), volumeOn("local-lvm", nil)
		if !m.interrupt(t, volumeOn("local-zfs", nil), copyIsUnproven) || len(m.held()) != 2 || !m.interrupt(t, config, writes) {
			t.Fatalf("after %d writes: want two interrupted applies, and a copy: %v", writes, m.held())
		}
		m.settle(t, config)
		m.wantOnly(t, m.source)
	}
}

func TestUnprovenCopyIsKeptWhileAGuestUsesIt(t *testing.T) {
	t.Parallel()
	m := newMoving(t, "local-lvm")
	m.interrupt(t, volumeOn("local-zfs", nil), copyIsUnproven)
	do(t, m.lab, "POST", "/nodes/pve1/qemu", "vmid", "100", "scsi0", "local-zfs:vm-20000-disk-0")
	m.volume.Run(t, protocol.Step{Config: volumeOn("local-lvm", nil)}).Applying.Errors().WantContains(t, "the copy local-zfs:vm-20000-disk-0 is in use by VM 100")
	do(t, m.lab, "DELETE", "/nodes/pve1/qemu/100")
	apply(t, m.lab, m.vm, nil)
	if said := apply(t, m.lab, m.volume, nil); len(said) != 0 || len(m.held()) != 0 {
		t.Errorf("the destroy leaves %v, want nothing and no diagnostics: %s", m.held(), said)
	}
}

func TestNewAddressNeedsAMovedBlock(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.3")
	old, _ := created(t, lab, "local-lvm")
	config := volumeOn("local-lvm", nil)

	refresh(t, lab, old)
	old.Plan(t, nil)
	wantRefused(t, lab.Manage(t, "proxmox_volume"), config, "moved {")
	if plan, said := lab.Manage(t, "proxmox_volume").Plan(t, with(config, object{"name": "other"})); plan == nil {
		t.Errorf("another name is refused: %s", said)
	}

	refresh(t, lab, old)
	lab.Manage(t, "proxmox_volume").Plan(t, config)
	wantRefused(t, old, nil, "moved {")

	wantVerb(t, old, protocol.Step{Config: config, Replace: true}, protocol.Replace)
	old.Tainted = true
	wantVerb(t, old, protocol.Step{Config: config}, protocol.Replace)
}
