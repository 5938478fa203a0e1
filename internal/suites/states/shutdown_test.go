package states

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const poweredOff = "A guest was powered off, because it did not shut down"

// edits are the updates that shut a guest down, and keep its system.
var edits = map[string]func(*world) o{
	"restart": needsRestart,
	"power":   changes(o{"power": "stopped"}),
}

// forEachEdit runs a test with a guest that ignores the request to shut down, and whose configuration has an edit.
func forEachEdit(t *testing.T, before o, test func(*world)) {
	t.Helper()
	for name, edit := range edits {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forBothKinds(t, before, func(w *world) {
				w.Faults().IgnoreShutdown(vmid, true)
				w.set(edit(w))
				test(w)
			})
		})
	}
}

// stops returns how often the guest has gone down.
func (w *world) stops() int {
	return len(slices.DeleteFunc(w.powerChanges(), func(runs bool) bool { return runs }))
}

// shutdowns returns how often the guest was asked to shut down.
func (w *world) shutdowns() (count int) {
	for request, times := range w.Counters().Snapshot().Requests {
		if strings.HasSuffix(request, "/status/shutdown") {
			count += times
		}
	}
	return count
}

// storeForce writes into the state what an import and earlier releases write, although it is not configured.
func (w *world) storeForce() {
	w.guest.State["stop"] = o{"shutdown_timeout": "60s", "force": true}
	w.guest.Forget(w.t)
}

// wantPowerKept applies an edit, which has to fail without stopping the guest, and then follows the error's advice.
func (w *world) wantPowerKept() {
	w.t.Helper()
	before := w.stops()
	w.try().Single(w.t, "did not shut down in time", "stop.force = true")
	if w.stops() != before || !w.isUp() {
		w.t.Fatalf("the guest was stopped: %v", w.powerChanges())
	}
	w.set(o{"stop": o{"force": true}})
	w.apply().WantContains(w.t, "Its power is cut if it does not shut down in time.")
	if w.stops() != before+1 || w.isUp() != (w.config["power"] == "running") {
		w.t.Errorf("the guest's power has changed like this: %v", w.powerChanges())
	}
	w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
}

func TestPowerIsNotCutByDefault(t *testing.T) {
	t.Parallel()
	forEachEdit(t, nil, (*world).wantPowerKept)
}

func TestUnconfiguredForceInTheStateCutsNoPower(t *testing.T) {
	t.Parallel()
	forEachEdit(t, nil, func(w *world) {
		w.storeForce()
		w.wantPowerKept()
	})
	forBothKinds(t, nil, func(w *world) {
		w.storeForce()
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestDeletedForceCutsNoPower(t *testing.T) {
	t.Parallel()
	forEachEdit(t, o{"stop": o{"force": true}}, func(w *world) {
		delete(w.config, "stop")
		w.wantPowerKept()
	})
}

func TestTimeoutOfDestroyCutsNoPowerInAnUpdate(t *testing.T) {
	t.Parallel()
	atOnce := o{"on_destroy": o{"shutdown_timeout": "0s"}}
	forEachEdit(t, atOnce, (*world).wantPowerKept)
	forBothKinds(t, atOnce, func(w *world) {
		if said := w.guest.Run(w.t, protocol.Step{}).Diagnostics(); len(said) > 0 || !isGone(w) || w.shutdowns() != 0 {
			w.t.Errorf("the destroy has sent %d shutdowns: %s", w.shutdowns(), said)
		}
	})
}

func TestPlanAnnouncesAStopWithoutShutdown(t *testing.T) {
	t.Parallel()
	forEachEdit(t, o{"stop": o{"shutdown_timeout": "0s"}}, func(w *world) {
		w.apply().WantContains(w.t, `Its power is cut without a shutdown, because stop.shutdown_timeout is "0s".`)
	})
}

func TestDiscardedSystemIsForcedToStop(t *testing.T) {
	t.Parallel()
	for name, discard := range map[string]func(*world) o{
		"destroy":   func(*world) o { return nil },
		"reinstall": func(w *world) o { w.set(o{"reinstall": o{"trigger": "2"}}); return w.config },
		"reinstall and stop": func(w *world) o {
			w.set(o{"reinstall": o{"trigger": "2"}, "power": "stopped"})
			return w.config
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, isDeaf := range []bool{false, true} {
				forBothKinds(t, nil, func(w *world) {
					w.Faults().IgnoreShutdown(vmid, isDeaf)
					said := w.guest.Run(w.t, protocol.Step{Config: discard(w)}).Diagnostics()
					if len(said.Errors()) > 0 || w.stops() != 1 || strings.Contains(said.String(), poweredOff) != isDeaf {
						w.t.Errorf("the guest has stopped %d times: %s", w.stops(), said)
					}
				})
			}
		})
	}
}

// A system ignores the request to shut down while it boots.
func TestShutdownOfAVMIsRepeatedOnce(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, nil, func(w *world) {
		w.Faults().IgnoreShutdown(vmid, true)
		w.set(o{"power": "stopped"})
		if w.try().Single(w.t, "stop.force"); w.shutdowns() != 2 {
			w.t.Errorf("the VM was asked %d times", w.shutdowns())
		}
	})
}

func TestPlanAnnouncesThatHAForcesAVMToStop(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"ha": o{}}, func(w *world) {
		w.Faults().IgnoreShutdown(vmid, true)
		w.set(needsRestart(w))
		if w.try().Single(w.t, "stop.force = true"); w.stops() != 0 {
			w.t.Error("the reboot has stopped the VM")
		}
		w.set(o{"power": "stopped", "stop": o{"force": true}})
		if w.apply().WantContains(w.t, "Its power is cut"); w.isUp() {
			w.t.Error("the VM still runs")
		}
	})
}

func TestContainerInHAKeepsItsPower(t *testing.T) {
	t.Parallel()
	inWorld(t, container, o{"ha": o{}}, func(w *world) {
		w.Faults().IgnoreShutdown(vmid, true)
		w.set(needsRestart(w))
		if w.try().Single(w.t, "stop.force = true"); w.stops() != 0 {
			w.t.Error("the container was stopped")
		}
		if time.Sleep(10 * time.Minute); w.listed("hastate") != "started" {
			w.t.Errorf("the HA state is %s, want started", w.listed("hastate"))
		}
		w.set(o{"stop": o{"force": true}})
		if w.apply(); w.stops() != 1 || !w.isUp() {
			w.t.Errorf("the container's power has changed like this: %v", w.powerChanges())
		}
	})
}

func TestRebootCreatesAPendingVolumeOnce(t *testing.T) {
	t.Parallel()
	mount := func(path string) o {
		return o{"mount_points": o{"mp0": o{"path": path, "size_gib": 1, "storage": "shared-nfs"}}}
	}
	for name, test := range map[string]struct {
		reboot  func(*world)
		volumes int
	}{
		"by hand": {func(w *world) { w.do("POST", w.path("status/reboot"), nil); time.Sleep(time.Minute) }, 4},
		"auto":    {func(w *world) { w.set(o{"reboot": "auto"}); w.apply() }, 3},
		"forced":  {func(w *world) { w.set(o{"reboot": "auto", "stop": o{"force": true}}); w.apply() }, 3},
		"action":  {func(w *world) { w.invoke("proxmox_container_power", o{"vmid": vmid, "command": "reboot"}) }, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, container, o{"reboot": "never"}, func(w *world) {
				for _, edit := range []o{mount("/old"), {"mount_points": nil}, mount("/new")} {
					w.set(edit)
					w.apply()
				}
				test.reboot(w)
				listed, _ := w.do("GET", "/nodes/"+home+"/storage/shared-nfs/content", params{"vmid": fmt.Sprint(vmid)}).([]any)
				if len(listed) != test.volumes || w.stops() != 1 || !w.isUp() {
					w.t.Errorf("the container has stopped %d times, and has the volumes %v", w.stops(), listed)
				}
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
			})
		})
	}
}
