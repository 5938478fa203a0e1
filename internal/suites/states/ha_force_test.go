package states

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestStopByHAIsRejectedIfForceIsForbidden(t *testing.T) {
	t.Parallel()
	const ignored = "HA would ignore stop.force = false"
	for name, edit := range map[string]o{"power": {"power": "stopped"}, "ha.state": {"ha": o{"state": "stopped"}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, vm, o{"ha": o{}, "power": nil, "stop": o{"force": false}}, func(w *world) {
				w.Faults().IgnoreShutdown(vmid, true)
				w.set(edit)
				if w.try().Single(w.t, ignored, "stop.force = true"); w.stops() != 0 {
					w.t.Fatal("the VM was stopped")
				}
				w.set(forced)
				if w.apply(); w.isUp() {
					w.t.Error("the VM still runs")
				}
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
			})
		})
	}
	inWorld(t, vm, o{"ha": o{}, "stop": o{"force": false}}, func(w *world) {
		w.set(o{"ha": o{"state": "ignored"}})
		w.apply()
		w.set(o{"power": "stopped"})
		if w.apply(); w.isUp() {
			w.t.Error("the VM still runs")
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}
