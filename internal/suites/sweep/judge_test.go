package sweep

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// tell adds a run to the story.
func (w *world) tell(what string, run *protocol.Saved) {
	var changes []string
	if run.Verb == protocol.Update {
		changes = protocol.Differences(run.Before, run.After)
	}
	w.rebuild.notePlan(run)
	w.story = append(w.story, fmt.Sprintf("%s: %s %v %s", what, run.Verb, changes, run.Diagnostics()))
}

// fail ends a case. The rule is the same text in all cases that fail for one cause.
func (w *world) fail(rule, format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("broken: %s\n%s\n%s", rule, fmt.Sprintf(format, args...), strings.Join(w.story, "\n"))
}

// wantUnharmed requires that no contents are lost, and that nothing of others has changed. It holds after every run.
func (w *world) wantUnharmed(now truth) {
	w.t.Helper()
	for _, lost := range w.LostSince(w.start.volumes) {
		for slot, v := range w.start.disks {
			if v == lost && !w.givesUp(slot) {
				w.fail("the contents of a volume are lost", "%s had %s", slot, v.ID)
			}
		}
	}
	if _, changed := differences(now.others, w.start.others); len(changed) != 0 {
		w.fail("something of others has changed", "%s", changed)
	}
}

func (w *world) givesUp(slot string) bool {
	return w.destroys || slices.Contains(w.deletes, slot) || w.replacesAsPlanned(slot)
}

// wantRunning requires that a guest which ran, and is wanted running, runs.
func (w *world) wantRunning(after string, now truth, config o) {
	w.t.Helper()
	if isWanted := config != nil && config["power"] != "stopped"; w.start.isRunning() && isWanted && !now.isRunning() {
		w.fail("the guest is down after "+after, "it is %v", now.guest)
	}
}

// wantBroken requires that an edit with which the guest does not work neither succeeds nor leaves a silent plan.
func (w *world) wantBroken(after string, run *protocol.Saved) {
	w.t.Helper()
	if len(run.Diagnostics().Errors()) == 0 {
		w.fail("the edit breaks the guest, but "+after+" succeeds", "it is %v", w.look().guest)
	}
}

// wantDone applies a configuration. It requires that this succeeds, that the next plan is empty, and that the guest is
// what a fresh apply gives.
func (w *world) wantDone(after string, config o, fresh fields) {
	w.t.Helper()
	run, next := w.converge(after, config)
	now := w.look()
	w.wantUnharmed(now)
	if failed := run.Diagnostics().Errors(); len(failed) != 0 {
		w.fail(after+" fails: "+failed[0].Summary, "the guest is %v", now.guest)
	}
	w.wantRunning(after, now, config)
	if next.Verb != protocol.NoOp {
		w.fail("the plan is not empty after "+after, "the guest is %v", now.guest)
	}
	if keys, values := differences(now.guest, fresh); len(keys) != 0 {
		w.fail(fmt.Sprintf("after %s, the plan is empty, but the guest differs from a fresh one in %s", after, strings.Join(keys, ", ")), "%s", values)
	}
	w.wantOwnVolumes(after, now, config)
}

// wantOwnVolumes requires that each slot has the contents that it had, and that only removed disks are unused.
func (w *world) wantOwnVolumes(after string, now truth, config o) {
	w.t.Helper()
	for slot, v := range now.disks {
		had, existed := w.start.disks[slot]
		if !existed {
			had, existed = w.start.disks[w.otherSlotOf(slot)]
		}
		isKept := slices.ContainsFunc(now.volumes, func(other pvelab.Volume) bool { return other.Contents == had.Contents })
		if existed && isKept && v.Contents != had.Contents {
			w.fail("after "+after+", a slot does not have its volume", "%s has %s instead of %s", slot, v.ID, had.ID)
		}
	}
	removed := o{}
	for _, each := range []o{w.created, w.edited} {
		disks, _ := each[w.disks].(o)
		maps.Copy(removed, disks)
	}
	maps.DeleteFunc(removed, func(slot string, _ any) bool {
		return w.givesUp(slot) || w.otherSlotOf(slot) != "" || config.Get(w.t, w.disk(slot)) != nil
	})
	if len(now.unused) > len(removed) {
		w.fail("after "+after+", the plan is empty, but a volume is left unused", "%v", now.unused)
	}
}

// otherSlotOf returns the slot that a disk moves from or to in one of the configurations, or "".
func (w *world) otherSlotOf(slot string) string {
	for _, config := range []o{w.before, w.edited} {
		disks, _ := config[w.disks].(o)
		for to := range disks {
			switch from, _ := config.Get(w.t, w.disk(to)+".moved_from").(string); {
			case from == slot:
				return to
			case from != "" && to == slot:
				return from
			}
		}
	}
	return ""
}
