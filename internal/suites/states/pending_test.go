package states

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// planned returns the messages of a plan, which has to be empty.
func (w *world) planned() protocol.Diagnostics {
	w.t.Helper()
	run := w.guest.Run(w.t, protocol.Step{Config: w.config})
	if run.Verb != protocol.NoOp {
		w.t.Fatalf("the plan is %s: %s", run.Verb, run.Planning)
	}
	return run.Planning
}

func (w *world) wantSilentPlan() {
	w.t.Helper()
	if said := w.planned(); len(said) > 0 {
		w.t.Errorf("the plan reports %s", said)
	}
}

func TestPendingChangeShowsInEveryPlan(t *testing.T) {
	t.Parallel()
	const stillPending = "Earlier changes are still pending"
	for name, end := range map[string]func(w *world, before o){
		"never":  func(w *world, _ o) { w.set(o{"reboot": "never"}) },
		"auto":   func(w *world, _ o) { w.set(o{"reboot": "auto"}) },
		"stop":   func(w *world, _ o) { w.set(o{"power": "stopped"}) },
		"revert": func(w *world, before o) { w.config = before },
		"restart": func(w *world, _ o) {
			w.do("POST", w.path("status/reboot"), nil)
			time.Sleep(time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forBothKinds(t, o{"reboot": nil}, func(w *world) {
				before := w.config
				w.set(needsRestart(w))
				w.apply()
				w.planned().Single(w.t, stillPending, `reboot = "auto"`, `reboot = "never"`)
				w.set(o{"tags": []any{"other"}})
				w.guest.Run(w.t, protocol.Step{Config: w.config}).Planning.Single(w.t, stillPending)
				end(w, before)
				if said := w.apply(); said.Contains(stillPending) {
					w.t.Errorf("the apply reports %s", said)
				}
				w.wantSilentPlan()
			})
		})
	}
}

func TestUnlistedChangeShowsInEveryPlan(t *testing.T) {
	t.Parallel()
	serial := func(text string) o { return o{"disks": o{"scsi0": o{"serial": text}}} }
	inWorld(t, vm, serial("one"), func(w *world) {
		for _, end := range []func(){func() { w.set(serial("one")) }, func() { w.do("POST", w.path("status/reboot"), nil) }} {
			w.set(serial("two"))
			w.apply()
			w.planned().Single(w.t, "Earlier changes are still pending", "disks", "Reboot it from Proxmox VE")
			end()
			time.Sleep(time.Minute)
			w.apply()
			w.wantSilentPlan()
		}
	})
}

func TestVMIsNotCutOffUnasked(t *testing.T) {
	t.Parallel()
	static := func(slot, network string) o {
		return o{slot: o{"ipv4": o{"address": network + ".5/24", "gateway": network + ".1"}}}
	}
	withDrive := o{"network": o{"net0": o{"vlan": 20}}, "cloud_init": o{"interfaces": static("net0", "10.0.20")}}
	withSeed := o{"network": o{"net0": o{"vlan": 20}}, "seed": o{"storage": "seeds", "interfaces": static("net0", "10.0.20")}}
	for name, c := range map[string]struct{ before, edit o }{
		"VLAN":        {withDrive, o{"network": o{"net0": o{"vlan": 30}}, "cloud_init": o{"interfaces": static("net0", "10.0.30")}}},
		"seed's VLAN": {withSeed, o{"network": o{"net0": o{"vlan": 30}}, "seed": o{"storage": "seeds", "interfaces": static("net0", "10.0.30")}}},
		"seed's MAC":  {withSeed, o{"network": o{"net0": o{"vlan": 20, "mac_address": "BC:24:11:00:00:07"}}}},
		"other slot": {
			o{"drop_inherited": []any{"net0"}, "network": o{"net1": o{"bridge": "vmbr0"}}, "cloud_init": o{"interfaces": static("net1", "10.0.20")}},
			o{"network": o{"net2": o{"bridge": "vmbr0"}}, "cloud_init": o{"interfaces": static("net2", "10.0.20")}},
		},
	} {
		for reboot, stops := range map[string]int{"never": 0, "auto-cloud-init": 1} {
			t.Run(name+"/"+reboot, func(t *testing.T) {
				t.Parallel()
				inWorld(t, vm, c.before, func(w *world) {
					w.set(c.edit)
					for _, insufficient := range []any{"auto", nil} {
						w.set(o{"reboot": insufficient})
						w.try().Single(w.t, "The VM would be cut off", `"auto-cloud-init"`, `"never"`)
					}
					w.set(o{"reboot": reboot})
					if w.apply(); w.stops() != stops {
						w.t.Errorf("the VM was stopped %d times", w.stops())
					}
					w.wantSilentPlan()
				})
			})
		}
	}
}
