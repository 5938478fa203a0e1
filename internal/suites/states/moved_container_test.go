package states

import (
	"maps"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// migrateByHand moves the container as an operator does.
func (w *world) migrateByHand(node string) {
	w.t.Helper()
	w.do("POST", w.path("migrate"), params{"target": node, "restart": "1"})
	w.until(func() bool { return w.listed("node") == node && w.isUp() })
	time.Sleep(2 * round)
}

// wantStay checks that an apply only warns of a container on a node, and does not restart it.
func (w *world) wantStay(node string) {
	w.t.Helper()
	stops := w.stops()
	run := w.guest.Run(w.t, protocol.Step{Config: w.config})
	run.Planning.Single(w.t, "is not migrated back", `reboot = "auto"`, "allowed_nodes")
	if w.listed("node") != node || w.stops() != stops || len(run.Diagnostics().Errors()) > 0 {
		w.t.Fatalf("the container is on %s after %d stops, want it undisturbed on %s: %s", w.listed("node"), w.stops()-stops, node, run.Diagnostics())
	}
}

// wantOn checks that an apply ends with the container on a node, and with a silent plan.
func (w *world) wantOn(node string) {
	w.t.Helper()
	if w.apply(); w.listed("node") != node {
		w.t.Fatalf("the container is on %s, want %s", w.listed("node"), node)
	}
	if next := w.guest.Run(w.t, protocol.Step{Config: w.config}); next.Verb != protocol.NoOp || len(next.Planning) > 0 {
		w.t.Errorf("the next plan is %s: %s", next.Verb, next.Planning)
	}
}

func TestMovedContainerIsNotRestartedUnasked(t *testing.T) {
	t.Parallel()
	onlyNode, onlyAllowed := o{"allowed_nodes": nil}, o{"node": nil, "allowed_nodes": []any{home}}
	for name, c := range map[string]struct {
		before, edit o
		want         string
	}{
		"reboot":               {onlyNode, o{"reboot": "auto"}, home},
		"present node":         {onlyNode, o{"node": target}, target},
		"third node":           {onlyNode, o{"node": spare}, spare},
		"stop":                 {onlyNode, o{"power": "stopped"}, home},
		"allowed node":         {nil, o{"allowed_nodes": []any{home, spare, target}}, target},
		"other allowed nodes":  {onlyAllowed, o{"allowed_nodes": []any{spare}}, spare},
		"node beside the list": {nil, o{"node": spare}, spare},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			before := o{"reboot": nil}
			maps.Copy(before, c.before)
			inWorld(t, container, before, func(w *world) {
				w.migrateByHand(target)
				w.wantStay(target)
				w.set(o{"tags": []any{"edited"}})
				w.wantStay(target)
				w.wantStay(target)
				w.set(c.edit)
				w.wantOn(c.want)
			})
		})
	}
}

func TestAcceptedMoveOfContainerIsNoLaterRequest(t *testing.T) {
	t.Parallel()
	inWorld(t, container, o{"reboot": nil, "allowed_nodes": nil}, func(w *world) {
		w.migrateByHand(target)
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config, Ignore: []string{"node"}})
		w.set(o{"node": target})
		w.wantSilentPlan()
		w.migrateByHand(spare)
		w.wantStay(spare)
	})
}

func TestMovedContainerWithoutRecordStays(t *testing.T) {
	t.Parallel()
	inWorld(t, container, o{"reboot": nil, "allowed_nodes": nil}, func(w *world) {
		w.guest.SetPrivate(w.t, "home", nil)
		w.migrateByHand(target)
		w.wantStay(target)
		w.set(o{"node": target})
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestUnknownRebootDecidesOnMovedContainer(t *testing.T) {
	t.Parallel()
	for reboot, want := range map[string]string{"never": target, "auto": home} {
		t.Run(reboot, func(t *testing.T) {
			t.Parallel()
			inWorld(t, container, o{"reboot": nil, "allowed_nodes": nil}, func(w *world) {
				w.migrateByHand(target)
				w.set(o{"reboot": reboot})
				problems := w.guest.Run(w.t, protocol.Step{Config: w.config, Unknown: []string{"reboot"}}).Diagnostics().Errors()
				if len(problems) > 0 || w.listed("node") != want {
					w.t.Errorf("the container is on %s, want %s: %s", w.listed("node"), want, problems)
				}
			})
		})
	}
}
