package states

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestStopByHANeedsForce(t *testing.T) {
	t.Parallel()
	inHA, stopped := o{"ha": o{}, "power": nil}, o{"power": "stopped"}
	for name, c := range map[string]struct {
		before, edit o
		byHand       func(*world)
	}{
		"power":            {before: inHA, edit: stopped},
		"written false":    {before: o{"ha": o{}, "stop": o{"force": false}}, edit: stopped},
		"ha.state":         {before: inHA, edit: o{"ha": o{"state": "stopped"}}},
		"disabled":         {before: inHA, edit: o{"ha": o{"state": "disabled"}}},
		"new HA resource":  {before: o{"power": nil}, edit: o{"ha": o{"state": "stopped"}}},
		"HA of operators":  {edit: stopped, byHand: func(w *world) { w.do("POST", "/cluster/ha/resources", params{"sid": w.service()}) }},
		"enforced":         {before: o{"ha": o{}, "power": "stopped", "enforce_power": true}, byHand: func(w *world) { w.requestHA("started") }},
		"move of a volume": {before: o{"ha": o{}, "tpm": o{"storage": "shared-nfs"}}, edit: o{"tpm": o{"storage": "local-zfs"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, vm, c.before, func(w *world) {
				if c.byHand != nil {
					c.byHand(w)
					time.Sleep(3 * round)
				}
				w.Faults().IgnoreShutdown(vmid, true)
				w.set(c.edit)
				if w.try().Single(w.t, "HA would cut the power", "stop.force = true"); w.stops() != 0 {
					w.t.Fatal("the VM was stopped")
				}
				w.set(forced)
				if w.apply(); w.stops() != 1 {
					w.t.Errorf("the VM was stopped %d times", w.stops())
				}
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
			})
		})
	}
}

func TestStopWithoutHANeedsNoForce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before o
		edits  []o
	}{
		"ignored":         {o{"ha": o{}}, []o{{"ha": o{"state": "ignored"}}, {"power": "stopped"}}},
		"new HA resource": {nil, []o{{"ha": o{"state": "stopped"}, "power": "stopped"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, vm, c.before, func(w *world) {
				for _, edit := range c.edits {
					w.set(edit)
					w.apply()
				}
				if w.isUp() {
					w.t.Error("the VM still runs")
				}
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
			})
		})
	}
}
