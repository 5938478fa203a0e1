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

func inVLAN(tag int) o { return o{"network": o{"net0": o{"vlan": tag}}} }

// rawSeed returns a seed whose network_config has a static address in a network.
func rawSeed(network string) o {
	return o{"storage": "seeds", "network_config": "version: 2\nethernets:\n  eth0:\n    addresses: [" + network + ".5/24]\n"}
}

// insert applies a shared seed, and puts it into the VM's configuration.
func (w *world) insert(seed *protocol.Resource, config o) {
	w.t.Helper()
	if said := seed.Run(w.t, protocol.Step{Config: config.With(w.t, "node", home)}).Diagnostics().Errors(); len(said) > 0 {
		w.t.Fatal(said)
	}
	w.set(o{"cdrom": o{"ide2": o{"volume_id": seed.State["volume_id"]}}})
}

func (w *world) bootWithSharedSeed() *protocol.Resource {
	w.t.Helper()
	seed := w.Manage(w.t, "proxmox_seed_iso")
	w.insert(seed, rawSeed("10.0.20"))
	w.apply()
	w.do("POST", w.path("status/reboot"), nil)
	time.Sleep(time.Minute)
	return seed
}

func TestSharedSeedOfTheSameRunTellsWhetherAVMIsCutOff(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, inVLAN(20), func(w *world) {
		seed := w.bootWithSharedSeed()
		w.set(inVLAN(30))
		for network, want := range map[string]protocol.Verb{"10.0.20": protocol.Update, "10.0.30": protocol.Refused} {
			w.NextRun(w.t)
			seed.Save(w.t, protocol.Step{Config: rawSeed(network).With(w.t, "node", home).With(w.t, "user_data", "#cloud-config\nhostname: two\n")})
			plan := w.guest.Save(w.t, protocol.Step{Config: w.config, Unknown: []string{"cdrom.ide2.volume_id"}})
			if plan.Verb != want || plan.Planning.Contains("The VM would be cut off") != (want == protocol.Refused) {
				w.t.Errorf("with an address in %s, the plan is %s: %s", network, plan.Verb, plan.Planning)
			}
		}
	})
}

func TestPendingSeedThatKeepsTheAddressAllowsAnotherVLAN(t *testing.T) {
	t.Parallel()
	seed := o{"storage": "seeds", "interfaces": o{"net0": o{"ipv4": o{"address": "10.0.20.5/24"}}}}
	inWorld(t, vm, inVLAN(20).With(t, "seed", seed), func(w *world) {
		w.set(o{"seed": seed.With(w.t, "user_data", "#cloud-config\nhostname: two\n")})
		w.apply()
		w.set(inVLAN(30))
		if w.apply(); w.stops() != 0 {
			w.t.Errorf("the VM was stopped %d times", w.stops())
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
	pending := func(seed o) func(*world) {
		return func(w *world) { w.set(o{"seed": seed}); w.apply() }
	}
	for name, c := range map[string]struct {
		before, edit o
		earlier      func(*world)
	}{
		"VLAN":                          {withDrive, o{"network": o{"net0": o{"vlan": 30}}, "cloud_init": o{"interfaces": static("net0", "10.0.30")}}, nil},
		"seed's VLAN":                   {withSeed, o{"network": o{"net0": o{"vlan": 30}}, "seed": o{"storage": "seeds", "interfaces": static("net0", "10.0.30")}}, nil},
		"seed's MAC":                    {withSeed, o{"network": o{"net0": o{"vlan": 20, "mac_address": "BC:24:11:00:00:07"}}}, nil},
		"seed's pending address":        {withSeed, inVLAN(30), pending(o{"storage": "seeds", "interfaces": static("net0", "10.0.30")})},
		"seed's pending network_config": {withSeed, inVLAN(30), pending(rawSeed("10.0.30"))},
		"changed shared seed":           {inVLAN(20), inVLAN(30), func(w *world) { w.insert(w.bootWithSharedSeed(), rawSeed("10.0.30")) }},
		"pending shared seed":           {inVLAN(20), inVLAN(30), func(w *world) { w.insert(w.bootWithSharedSeed(), rawSeed("10.0.30")); w.apply() }},
		"other slot": {
			o{"drop_inherited": []any{"net0"}, "network": o{"net1": o{"bridge": "vmbr0"}}, "cloud_init": o{"interfaces": static("net1", "10.0.20")}},
			o{"network": o{"net2": o{"bridge": "vmbr0"}}, "cloud_init": o{"interfaces": static("net2", "10.0.20")}},
			nil,
		},
	} {
		for reboot, stops := range map[string]int{"never": 0, "auto-cloud-init": 1} {
			t.Run(name+"/"+reboot, func(t *testing.T) {
				t.Parallel()
				inWorld(t, vm, c.before, func(w *world) {
					if c.earlier != nil {
						c.earlier(w)
					}
					earlierStops := w.stops()
					w.set(c.edit)
					for _, insufficient := range []any{"auto", nil} {
						w.set(o{"reboot": insufficient})
						w.try().Single(w.t, "The VM would be cut off", `"auto-cloud-init"`, `"never"`)
					}
					w.set(o{"reboot": reboot})
					if w.apply(); w.stops()-earlierStops != stops {
						w.t.Errorf("the VM was stopped %d times", w.stops()-earlierStops)
					}
					w.wantSilentPlan()
				})
			})
		}
	}
}
