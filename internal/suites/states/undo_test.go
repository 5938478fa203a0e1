package states

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// lines returns the guest's configuration in PVE with its pending changes, one line for each key.
func (w *world) lines() []string {
	var lines []string
	entries, _ := w.do("GET", w.path("pending"), nil).([]any)
	for _, entry := range entries {
		if line, _ := entry.(map[string]any); line["key"] != "digest" {
			lines = append(lines, byhand.WithoutRecord(fmt.Sprint(line)))
		}
	}
	return slices.Sorted(slices.Values(lines))
}

func (w *world) wantRunningWith(lines []string) {
	w.t.Helper()
	if !w.isUp() {
		w.t.Error("the guest is down")
	}
	if now := w.lines(); !slices.Equal(now, lines) {
		w.t.Errorf("the guest has\n%s\ninstead of\n%s", strings.Join(now, "\n"), strings.Join(lines, "\n"))
	}
}

// failReboot lets the start of the next reboot fail, and each attempt that follows it.
func (w *world) failReboot() (cause string) {
	switch {
	case w.config["ha"] != nil:
		return w.failStarts(4) // HA tries twice on each of two nodes.
	case w.kind == container, w.config["stop"] != nil:
		return w.failStarts(1) // It is stopped and started.
	}
	return w.failStarts(2)
}

// wantEditAgain checks that the next plan shows the edit, and that the earlier configuration plans empty.
func (w *world) wantEditAgain(earlier o) {
	w.t.Helper()
	if plan := w.guest.Save(w.t, protocol.Step{Config: w.config}); plan.Verb != protocol.Update {
		w.t.Errorf("the next plan is %s: %s", plan.Verb, plan.Planning)
	}
	w.guest.WantSettled(w.t, protocol.Step{Config: earlier})
}

// volumes returns a value for the guest's map of data volumes, which has the given one.
func (w *world) volumes(volume o) (slot string, attributes o) {
	slot, name := "scsi1", "disks"
	if w.kind == container {
		slot, name = "mp0", "mount_points"
	}
	if volume == nil {
		return slot, o{name: o{}}
	}
	volume = maps.Clone(volume)
	if volume["storage"] = "shared-nfs"; w.kind == container {
		volume["path"] = "/data"
	}
	return slot, o{name: o{slot: volume}}
}

func TestUpdateThatDoesNotStartIsUndone(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]o{
		"reboot":         nil,
		"without power":  {"power": nil},
		"stop and start": {"stop": o{"shutdown_timeout": "0s"}},
		"under HA":       {"ha": o{}},
		"protected":      {"protection": true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forBothKinds(t, before, func(w *world) {
				earlier, lines := w.config, w.lines()
				w.set(needsRestart(w))
				w.set(o{"description": "edited", "tags": []any{"edited"}})
				cause := w.failReboot()
				said := w.try()
				said.Single(w.t, "it did not start, so the update was rolled back", cause, "description", "tags")
				if said.Contains(`"error"`) || said.Contains("then start it") {
					w.t.Errorf("the error has advice for a guest that is down: %s", said)
				}
				w.wantRunningWith(lines)
				w.wantEditAgain(earlier)
				w.apply()
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
			})
		})
	}
}

func TestUndoOutlastsTheEndOfAFailedContainerStart(t *testing.T) {
	t.Parallel()
	inWorld(t, container, nil, func(w *world) {
		lines := w.lines()
		w.set(needsRestart(w))
		w.failStarts(2)
		w.try().Single(w.t, "so the update was rolled back")
		w.wantRunningWith(lines)
	})
}

func TestSettingsThatWerePendingAreUndone(t *testing.T) {
	t.Parallel()
	forBothKinds(t, nil, func(w *world) {
		earlier, lines := w.config, w.lines()
		w.set(needsRestart(w))
		w.set(o{"reboot": nil})
		w.apply()
		w.set(o{"reboot": "auto"})
		w.failReboot()
		w.try().Single(w.t, "was rolled back", "were pending before this apply")
		w.wantRunningWith(lines)
		if plan := w.guest.Save(w.t, protocol.Step{Config: w.config}); plan.Verb != protocol.Update {
			w.t.Errorf("the next plan is %s", plan.Verb)
		}
		w.config = earlier
		w.apply()
		w.wantRunningWith(lines)
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestUndoKeepsAGrownVolume(t *testing.T) {
	t.Parallel()
	forBothKinds(t, nil, func(w *world) {
		slot, small := w.volumes(o{"size_gib": 1})
		w.set(small)
		w.apply()
		want := strings.Replace(w.current(slot), "size=1G", "size=2G", 1)
		_, grown := w.volumes(o{"size_gib": 2, "backup": false})
		w.set(grown)
		w.set(needsRestart(w))
		w.failReboot()
		if w.try().Single(w.t, "was rolled back"); w.current(slot) != want || !w.isUp() {
			w.t.Errorf("the guest is down, or has %s instead of %s", w.current(slot), want)
		}
	})
}

func TestUndoDetachesANewVolume(t *testing.T) {
	t.Parallel()
	forBothKinds(t, nil, func(w *world) {
		slot, added := w.volumes(o{"size_gib": 1})
		earlier := w.config
		w.set(added)
		w.set(needsRestart(w))
		w.failReboot()
		said := w.try()
		volid := w.current("unused0")
		if said.Single(w.t, "The new volume "+volid+" is detached from "+slot); w.current(slot) != "<nil>" || !w.isUp() {
			w.t.Errorf("the guest is down, or has %s", w.current(slot))
		}
		w.wantEditAgain(earlier)
		if w.apply(); !strings.HasPrefix(w.current(slot), volid) || w.current("unused0") != "<nil>" {
			w.t.Errorf("the guest has %s and the unused %s, want only %s", w.current(slot), w.current("unused0"), volid)
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestVolumeIsDeletedOnlyOnceTheGuestIsUp(t *testing.T) {
	t.Parallel()
	forBothKinds(t, nil, func(w *world) {
		slot, added := w.volumes(o{"size_gib": 1, "on_removal": "destroy"})
		w.set(added)
		w.apply()
		earlier, lines, volumes := w.config, w.lines(), len(w.Volumes())
		_, removed := w.volumes(nil)
		w.set(removed)
		w.set(needsRestart(w))
		w.set(o{"protection": true})
		w.failReboot()
		w.try().Single(w.t, "was rolled back", slot)
		w.wantRunningWith(lines)
		w.wantEditAgain(earlier)
		if w.apply(); len(w.Volumes()) != volumes-1 || w.current("protection") != "1" {
			w.t.Errorf("%d volumes are left of %d, and protection is %s", len(w.Volumes()), volumes, w.current("protection"))
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

// preventStarts lets each start fail at once, until the returned function is called.
func (w *world) preventStarts() (mend func()) {
	fault, err := w.Faults().AddTask(pvelab.TaskFault{Type: "qmstart|vzstart", Exit: "storage is not online", Times: -1})
	protocol.Must(w.t, err)
	return func() { w.Faults().Remove(fault) }
}

// leaveStopped lets an update fail whose earlier settings do not start either.
func (w *world) leaveStopped() {
	w.set(needsRestart(w))
	mend := w.preventStarts()
	w.try().Single(w.t, "does not start with its earlier settings either", "apply again, which starts")
	if mend(); w.isUp() {
		w.t.Fatal("the guest is up")
	}
}

func TestNextApplyStartsAGuestThatWasLeftStopped(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]o{"without HA": {"power": nil}, "under HA": {"power": nil, "ha": o{}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forBothKinds(t, before, func(w *world) {
				earlier, lines := w.config, w.lines()
				w.leaveStopped()
				w.config = earlier
				w.apply()
				w.wantRunningWith(lines)
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
			})
		})
	}
}

func TestNoApplyStartsAFencedGuest(t *testing.T) {
	t.Parallel()
	for name, fence := range map[string]o{
		"vm.stop":          {"node": home, "vmid": vmid},
		"node.stop-guests": {"node": home, "foreign": true},
	} {
		inWorld(t, vm, o{"power": nil}, func(w *world) {
			w.leaveStopped()
			fence["action"] = name
			w.Restart(w.t)
			w.guest.Refresh(w.t)
			if said := w.Manage(w.t, "proxmox_fence_action").Apply(w.t, fence); len(said.Errors()) > 0 {
				w.t.Fatal(said)
			}
			if w.apply(); w.isUp() {
				w.t.Errorf("the apply has started the VM after %s", name)
			}
			w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
		})
	}
}

// killAfterStop applies the configuration until the guest is down, and keeps the state from before.
func (w *world) killAfterStop() {
	plan := w.guest.Save(w.t, protocol.Step{Config: w.config})
	before := *w.guest
	defer w.preventStarts()()
	ctx, kill := context.WithCancel(w.t.Context())
	go func() {
		for w.isUp() {
			time.Sleep(10 * time.Millisecond)
		}
		kill()
	}()
	plan.Apply(protocol.WithContext(ctx, w.t))
	*w.guest = before
	time.Sleep(time.Minute)
}

func TestUpdateIsUndoneAfterAKill(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"power": nil}, func(w *world) {
		earlier, lines := w.config, w.lines()
		w.set(needsRestart(w))
		if w.killAfterStop(); w.isUp() {
			w.t.Fatal("the guest is up")
		}
		cause := w.failStarts(1)
		w.try().Single(w.t, "was rolled back", cause)
		w.wantRunningWith(lines)
		changes := len(w.powerChanges())
		w.config = earlier
		if w.apply(); len(w.powerChanges()) != changes {
			w.t.Error("the revert has restarted the guest")
		}
		w.wantRunningWith(lines)
	})
}

func TestMarkerHasNoConfidentialValue(t *testing.T) {
	t.Parallel()
	inWorld(t, container, o{"environment": []any{"TOKEN=first-secret"}}, func(w *world) {
		w.set(o{"environment": []any{"TOKEN=second-secret"}})
		w.killAfterStop()
		if notes := w.current("description"); !strings.Contains(notes, "changing") || strings.Contains(notes, "secret") {
			w.t.Error("the marker is not reopened, or has the environment")
		}
	})
}

// muteUntilUndone keeps the VM's agent silent until the VM has been stopped twice.
func (w *world) muteUntilUndone() {
	w.Faults().MuteAgent(vmid, true)
	changes := len(w.powerChanges())
	go func() {
		for w.t.Context().Err() == nil && len(w.powerChanges()) < changes+3 {
			time.Sleep(time.Second)
		}
		w.Faults().MuteAgent(vmid, false)
	}()
}

func TestUpdateWhoseGuestIsNotReady(t *testing.T) {
	t.Parallel()
	for policy, want := range map[any]string{nil: "timed out waiting", "fail": "timed out waiting", "warn": "", "rollback": "did not become ready, so the update was rolled back"} {
		waits := o{"agent": o{"enabled": true}, "wait_for": "agent", "on_wait_timeout": policy, "timeouts": o{"update": "2m"}}
		inWorld(t, vm, waits, func(w *world) {
			earlier, lines := w.config, w.lines()
			w.set(needsRestart(w))
			w.muteUntilUndone()
			if want == "" {
				w.apply().WantContains(w.t, "timed out waiting")
			} else {
				w.try().Single(w.t, want)
			}
			if policy == "rollback" {
				w.wantRunningWith(lines)
				w.wantEditAgain(earlier)
				return
			}
			if w.Faults().MuteAgent(vmid, false); want != "" {
				w.apply()
			}
			w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
		})
	}
}

// waitsInVain returns attributes with which the guest waits for an address that it does not get.
func (w *world) waitsInVain() o {
	w.InjectFault(w.t, pvelab.Fault{Path: ".*/(interfaces|agent/.*)", Status: 500, Text: "QEMU guest agent is not running", Times: -1})
	if w.kind == vm {
		return o{"agent": o{"enabled": true}, "wait_for": "addresses"}
	}
	return o{"network": o{"net0": o{"bridge": "vmbr0", "ipv4": o{"method": "dhcp"}}}, "wait_for": "addresses"}
}

// later runs a function some time after the guest's next start.
func (w *world) later(act func()) {
	changes := len(w.powerChanges())
	go func() {
		for len(w.powerChanges()) == changes || !w.isUp() {
			time.Sleep(time.Second)
		}
		time.Sleep(20 * time.Second)
		act()
	}()
}

func TestWaitEndsWhenItsGuestStops(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"power": "stopped", "on_wait_timeout": "warn"}, func(w *world) {
		w.set(w.waitsInVain())
		w.set(o{"power": "running"})
		w.later(func() { w.do("POST", w.path("status/stop"), nil) })
		began := time.Now()
		if w.try().Single(w.t, "it has stopped"); time.Since(began) > time.Minute {
			w.t.Errorf("the wait has taken %s of the fake clock", time.Since(began))
		}
	})
}

func TestWaitOutlastsAReboot(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"power": "stopped", "timeouts": o{"update": "3m"}}, func(w *world) {
		w.set(w.waitsInVain())
		w.set(o{"power": "running"})
		w.later(func() { w.do("POST", w.path("status/reboot"), nil) })
		w.try().Single(w.t, "timed out waiting")
	})
}

func TestGuestThatDiesAfterItsUpdateIsUndone(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"agent": o{"enabled": true}, "wait_for": "agent"}, func(w *world) {
		lines := w.lines()
		w.set(needsRestart(w))
		w.muteUntilUndone()
		w.later(func() { w.Faults().Crash(vmid) })
		w.try().Single(w.t, "was rolled back", "the guest has stopped")
		w.wantRunningWith(lines)
	})
}
