package sweep

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	acceptsReinstall = "An interrupted apply has reinstalled a guest"
	keepsOtherSource = "A guest was reinstalled from another source than the configured one"
	acceptsRestore   = "An interrupted apply has restored a guest"
)

// afterKillInLastStep runs a test once the node has finished an operation whose apply was killed.
func afterKillInLastStep(t *testing.T, k *kind, op operation, test func(*world)) {
	t.Helper()
	op.replaces = append(op.replaces, k.systemSlot)
	s, last := op.on(t, k, k.name, k.plain(t)), fault{mishap: killed}
	s.inWorld(t, s.created, func(w *world) {
		_, writes, _ := w.disturb(fault{mishap: noMishap})
		last.step, last.skip = writes[len(writes)-1], len(writes)-1
	})
	s.inWorld(t, s.created, func(w *world) {
		if w.disturb(last); len(w.rebuild.used) == 0 {
			w.fail("the node has not finished the rebuild", "the guest is %v", w.look().guest)
		}
		test(w)
		w.wantRebuiltOnce("a later apply")
	})
}

// wantApplied applies a configuration, and requires its verb, and that its plan has only one warning, or none for "".
func (w *world) wantApplied(config o, verb protocol.Verb, warning string) {
	w.t.Helper()
	run := w.apply("an apply", config)
	var said []string
	for _, each := range run.Diagnostics() {
		said = append(said, each.Summary)
	}
	if want := slices.DeleteFunc([]string{warning}, func(s string) bool { return s == "" }); run.Verb != verb || !slices.Equal(slices.Compact(said), want) {
		w.fail("an apply differs", "want %s with %q", verb, want)
	}
}

func TestReinstallThatEndsAfterAKill(t *testing.T) {
	t.Parallel()
	const image = "local:import/debian-13-genericcloud-amd64.qcow2"
	byTrigger := operation{from: edits{"reinstall.trigger": "1"}, to: edits{"reinstall.trigger": "2"}}
	for _, k := range []*kind{vm, container} {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			op := byTrigger
			op.to = and(op.to, edits{"template": k.newTemplate})
			afterKillInLastStep(t, k, op, func(w *world) {
				w.wantApplied(w.reverted, protocol.NoOp, keepsOtherSource)
				w.wantApplied(w.reverted.With(w.t, "on_boot", true), protocol.Update, keepsOtherSource)
				w.wantApplied(w.reverted.With(w.t, "on_boot", true), protocol.NoOp, keepsOtherSource)
				w.wantApplied(w.edited, protocol.Update, acceptsReinstall)
				w.wantApplied(w.edited, protocol.NoOp, "")
			})
		})
	}
	t.Run("image", func(t *testing.T) {
		t.Parallel()
		op := operation{from: edits{"reinstall": o{}}, to: edits{"template": omitted, "disks.scsi0.import_from": image}}
		afterKillInLastStep(t, vm, op, func(w *world) {
			w.wantApplied(w.edited, protocol.Update, acceptsReinstall)
			w.wantApplied(w.edited, protocol.NoOp, "")
		})
	})
}

func TestRestoreThatEndsAfterAKill(t *testing.T) {
	t.Parallel()
	for _, k := range []*kind{vm, container} {
		for name, next := range map[string]func(*world) o{"again": func(w *world) o { return w.edited }, "revert": func(w *world) o { return w.reverted }} {
			t.Run(k.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				afterKillInLastStep(t, k, operation{to: k.restores(), replaces: []string{k.dataSlot}}, func(w *world) {
					w.wantApplied(next(w), protocol.Update, acceptsRestore)
					w.wantApplied(next(w), protocol.NoOp, "")
				})
			})
		}
	}
}
