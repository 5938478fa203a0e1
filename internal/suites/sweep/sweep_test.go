package sweep

import (
	"flag"
	"hash/crc32"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

var everything = flag.Bool("all", false, "run all cases instead of a sample")

// The sample has one in subjectShare of the subjects, and one in faultShare of their faults.
const subjectShare, faultShare = 9, 18

// isChosen reports whether a subject or a case runs. The sample depends only on their names.
func isChosen(name string, share uint32) bool {
	hasPattern := strings.Contains(flag.Lookup("test.run").Value.String(), "/")
	return *everything || hasPattern || crc32.ChecksumIEEE([]byte(name))%share == 0
}

func TestSweep(t *testing.T) {
	t.Parallel()
	for _, s := range subjects(t) {
		if !isChosen(s.id, subjectShare) {
			continue
		}
		t.Run(s.id, func(t *testing.T) {
			t.Parallel()
			sweep := &sweep{subject: s}
			var faults []fault
			s.inWorld(t, s.created, func(w *world) {
				run, writes, tasks := w.disturb(fault{mishap: noMishap})
				if len(writes) == 0 {
					w.fail("the operation changes nothing", "its plan is %s", run.Verb)
				}
				faults = faultsOf(writes, tasks)
			})
			for _, f := range append([]fault{{mishap: noMishap}}, faults...) {
				if isChosen(s.id+f.String(), faultShare) {
					t.Run(f.String(), func(t *testing.T) { sweep.try(t, f) })
				}
			}
		})
	}
}

// sweep runs the cases of one subject.
type sweep struct {
	subject
	once sync.Once
	// freshEdited and freshReverted are the guests that those configurations give in an empty lab.
	freshEdited, freshReverted fields
}

// try lets a fault hit the operation, and applies again. If the first apply has failed, it also reverts first.
func (s *sweep) try(t *testing.T, f fault) {
	s.once.Do(func() {
		if s.inWorld(t, s.reverted, func(w *world) { s.freshReverted = w.look().guest }); !s.breaks {
			s.inWorld(t, edited(t, s.edited, without(s.kind.restores())), func(w *world) { s.freshEdited = w.look().guest })
		}
	})
	needsRevert := true
	t.Run("again", func(t *testing.T) {
		s.inWorld(t, s.created, func(w *world) {
			first := w.applyFirst(f)
			needsRevert = w.canRevert() && (f.mishap == noMishap || len(first.Diagnostics().Errors()) != 0)
			w.wantSurvived(first, f)
			s.applyAgain(w)
		})
	})
	if !needsRevert {
		return
	}
	t.Run("revert", func(t *testing.T) {
		s.inWorld(t, s.created, func(w *world) {
			if w.applyFirst(f); !w.canRevert() {
				t.Skip("the state has no guest")
			}
			s.revert(w)
		})
	})
}

func (w *world) applyFirst(f fault) *protocol.Saved {
	first, _, _ := w.disturb(f)
	return first
}

// canRevert reports false for a creation that has left no state, whose revert does not reach the provider.
func (w *world) canRevert() bool { return !w.creates || w.resource.State != nil }

// wantSurvived judges the disturbed apply. An update that meets a single fault leaves the guest running.
func (w *world) wantSurvived(first *protocol.Saved, f fault) {
	now := w.look()
	w.wantUnharmed(now)
	if w.breaks {
		w.wantBroken("the first apply", first)
	}
	hasOneFault := !w.breaks || f.mishap == noMishap
	if hasOneFault && f.mishap != killed && w.trouble == nil && !w.mayStayDown() {
		w.wantRunning("the first apply", now, w.edited)
		w.wantOldOrRebuilt("the first apply", now)
	}
	if failed := first.Diagnostics().Errors(); len(failed) != 0 && f.isHarmless() && !w.breaks && w.trouble == nil {
		w.fail("the first apply fails after "+string(f.mishap), "%s", failed)
	}
}

func (s *sweep) applyAgain(w *world) {
	const what = "the second apply"
	if !w.breaks {
		w.wantDone(what, w.edited, s.freshEdited)
		w.wantRebuilt(what)
		w.wantRebuiltOnce(what)
		return
	}
	run, now := w.apply(what, w.edited), w.look()
	w.wantUnharmed(now)
	w.wantBroken(what, run)
	w.wantRunning(what, now, w.edited)
	w.wantOldOrRebuilt(what, now)
	w.wantDone("a late revert", w.reverted, s.freshReverted)
	w.wantOldBack("a late revert")
}

func (s *sweep) revert(w *world) {
	hasUndoneDisk := w.breaks && !w.rebuilds() && w.look().hasNewUnused(w.start)
	w.wantDone("the revert", w.reverted, s.freshReverted)
	w.wantOldBack("the revert")
	switch {
	case hasUndoneDisk: // A disk that a rollback has detached does not block a destroy.
		w.destroys = true
		w.wantDone("the destroy", nil, fields{})
	case !w.breaks && !w.creates && !w.destroys:
		w.wantDone("the edit after the revert", w.edited, s.freshEdited)
		w.wantRebuilt("the edit after the revert")
	}
}
