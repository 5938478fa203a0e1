package states

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// HA tries another node before it gives up, so the guest is no longer on its configured one.
func TestAdvisedWayOutOfHAError(t *testing.T) {
	t.Parallel()
	for name, more := range map[string]o{"node": {"power": nil}, "power": {}, "enforced power": {"enforce_power": true}} {
		more["ha"], more["allowed_nodes"] = o{}, nil
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forBothKinds(t, more, func(w *world) {
				w.requestHA("stopped")
				time.Sleep(2 * round)
				w.failStarts(4)
				w.requestHA("started")
				w.until(func() bool { return w.listed("hastate") == "error" })
				if w.listed("node") == home {
					w.t.Fatal("HA has not tried another node")
				}
				w.Restart(w.t)
				w.leaveHAError(w.guest.Refresh(w.t), func() {})
			})
		})
		t.Run(name+" after a reinstall", func(t *testing.T) {
			t.Parallel()
			inWorld(t, vm, more, func(w *world) {
				old := w.current("scsi0")
				w.interruptReinstall()
				w.failStarts(4)
				w.leaveHAError(w.try(), func() {
					if !w.hasUnused(old) {
						w.t.Error("the old disk is deleted, although the VM has never started")
					}
				})
			})
		})
	}
}

// leaveHAError follows the advice for HA's error state.
func (w *world) leaveHAError(advice protocol.Diagnostics, whileDisabled func()) {
	advice.WantContains(w.t, `ha = { state = "disabled" }`, `power = "stopped"`)
	power := w.config["power"]
	if w.set(o{"ha": o{"state": "disabled"}}); power != nil {
		w.set(o{"power": "stopped"})
	}
	w.apply()
	whileDisabled()
	w.set(o{"ha": o{"state": "started"}, "power": power})
	if w.apply(); !w.isUp() || w.listed("node") != home {
		w.t.Errorf("the guest is on %s, or down", w.listed("node"))
	}
	w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
}
