package states

import (
	"slices"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/pvelab"
)

// situation is a way into a state.
type situation struct {
	name  string
	enter func(*world)
	// isStale is set for a lock that no task will remove.
	isStale bool
	// stops is set if the state, or its remedy, leaves the guest down whatever the provider does.
	stops bool
	// isOffline is set if the guest's node is down. Actions and saved plans then fail at the node, not at the state.
	isOffline bool
}

// lasts is how long a state lasts that ends by itself.
const lasts = 40 * time.Second

// notInLab are the HA states that the lab passes within one round, or shows only for a container. Each shares its row with
// one that is tested.
var notInLab = []string{"request_start", "request_start_balance", "relocate"}

func situationsOf(row gueststate.Row, value string) []situation {
	switch row.Source {
	case gueststate.Lock:
		return lockSituations(row, value)
	case gueststate.HA:
		return haSituations(value)
	case gueststate.Disarm:
		return []situation{{name: "disarmed " + value, enter: func(w *world) {
			w.do("POST", "/cluster/ha/status/disarm-ha", params{"resource-mode": value})
			time.Sleep(round)
		}}}
	case gueststate.Maintenance:
		return []situation{{name: "target in maintenance", enter: func(w *world) { protocol.Must(w.t, w.Faults().NodeMaintenance(target, true)) }}}
	default:
		return []situation{{name: "QEMU " + value, stops: value == "stopped", enter: func(w *world) { enterQEMU(w, row, value) }}}
	}
}

func lockSituations(row gueststate.Row, value string) []situation {
	lock := func(w *world) { w.do("PUT", w.path("config"), params{"lock": value}) }
	switch value {
	case gueststate.Hibernated:
		return []situation{{name: "hibernated", stops: true, enter: hibernate}}
	case "mounted":
		return []situation{{name: value, enter: lock}}
	}
	ends := situation{name: "lock " + value, enter: func(w *world) {
		lock(w)
		time.AfterFunc(lasts, func() { w.Faults().Unlock(vmid) })
	}}
	stale := situation{name: "stale lock " + value, enter: lock, isStale: true}
	switch {
	case row.HasNoTask:
		return []situation{ends}
	case row.StaleAfter == 0: // Such a lock needs its task.
		return []situation{stale, {name: "snapshot in progress, for " + value, enter: takeSlowSnapshot}}
	}
	return []situation{stale, ends}
}

func hibernate(w *world) { w.do("POST", w.path("status/suspend"), params{"todisk": "1"}) }

func takeSlowSnapshot(w *world) {
	w.holdTask("(qm|vz)snapshot", lasts, "snapshot", byhand.Params{"snapname": "slow"})
}

// holdTask starts a task on the guest, which takes some time.
func (w *world) holdTask(types string, takes time.Duration, call string, values byhand.Params) {
	held := w.Hold(w.t, pvelab.TaskFault{Type: types})
	protocol.Must(w.t, w.Hand.Call(w.t.Context(), "POST", w.path(call), values, nil))
	protocol.Must(w.t, w.Faults().Reached(w.t.Context(), held))
	time.AfterFunc(takes, func() { w.Faults().Release(held) })
}

func enterQEMU(w *world, row gueststate.Row, value string) {
	resume := w.path("status/resume")
	switch value {
	case "running":
	case "stopped":
		w.do("POST", w.path("status/stop"), nil)
	case gueststate.Paused:
		w.do("POST", w.path("status/suspend"), nil)
	default:
		protocol.Must(w.t, w.Faults().HaltVM(vmid, value))
	}
	time.Sleep(round)
	if row.Verdict(vm, gueststate.Reboot) == gueststate.Wait {
		time.AfterFunc(lasts, func() { _, _ = w.Do("POST", resume, nil) }) // The VM may be gone by then.
	}
}

func haSituations(value string) []situation {
	if slices.Contains(notInLab, value) {
		return nil
	}
	reach := func(w *world) { w.until(func() bool { return w.listed("hastate") == value }) }
	linger := func(w *world) {
		w.Faults().HangHA(true)
		time.AfterFunc(lasts, func() { w.Faults().HangHA(false) })
	}
	s := situation{name: "HA " + value, stops: slices.Contains([]string{"stopped", "request_stop", "error"}, value), isOffline: value == "fence" || value == "recovery"}
	s.enter = func(w *world) {
		switch value {
		case "started":
		case "stopped", "request_stop":
			w.requestHA("stopped")
		case "error":
			_, err := w.Faults().AddTask(pvelab.TaskFault{Type: "(qm|vz)shutdown", Exit: "the shutdown has failed"})
			protocol.Must(w.t, err)
			w.requestHA("stopped")
		case "freeze":
			protocol.Must(w.t, w.Faults().StopHAAgent(home, true))
		case "migrate":
			w.do("POST", w.path("migrate"), params{"target": spare, "online": "1"})
			w.until(func() bool { return w.listed("node") == spare })
		case "recovery", "fence":
			nodes := map[string]string{"recovery": home, "fence": home + "," + spare}[value]
			w.do("POST", "/cluster/ha/rules", params{"rule": "bound", "type": "node-affinity", "resources": w.service(), "nodes": nodes, "strict": "1"})
			protocol.Must(w.t, w.Faults().NodeOffline(home))
		default:
			w.t.Fatalf("the test has no way into the HA state %s", value)
		}
		if reach(w); value == "migrate" || value == "request_stop" {
			linger(w)
			time.Sleep(10 * time.Second) // The agent's task ends.
		}
	}
	return []situation{s}
}
