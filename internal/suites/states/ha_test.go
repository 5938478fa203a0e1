package states

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/pvelab"
)

func forBothKinds(t *testing.T, more o, test func(*world)) {
	t.Helper()
	for _, kind := range []guestconfig.Kind{vm, container} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			inWorld(t, kind, more, test)
		})
	}
}

// Proxmox VE accepts a request to HA for a locked guest. HA's own task then fails, and leaves the error state.
func TestHAIsNotAskedToStopALockedGuest(t *testing.T) {
	t.Parallel()
	for lock, change := range map[string]o{"backup": {"ha": o{"state": "stopped"}}, "fstrim": {"power": "stopped"}, "clone": {"power": "stopped"}} {
		t.Run(lock, func(t *testing.T) {
			t.Parallel()
			kind := vm
			if lock == "fstrim" {
				kind = container
			}
			inWorld(t, kind, o{"ha": o{}, "power": nil, "stop": o{"force": true}}, func(w *world) {
				w.do("PUT", w.path("config"), params{"lock": lock})
				time.AfterFunc(lasts, func() { w.Faults().Unlock(vmid) })
				w.set(change)
				if w.apply(); w.isUp() || w.listed("hastate") != "stopped" {
					w.t.Errorf("HA has not stopped the guest, and has the state %s", w.listed("hastate"))
				}
			})
		})
	}
}

func TestPausedHAVMIsResumed(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"ha": o{}}, func(w *world) {
		for _, power := range []string{"paused", "running"} {
			w.set(o{"power": power})
			w.apply()
			if status, _ := w.do("GET", w.path("status/current"), nil).(map[string]any); status["qmpstatus"] != power {
				w.t.Fatalf("the VM is %s, not %s", status["qmpstatus"], power)
			}
			time.Sleep(round)
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestResumedVMIsRebootedWithoutARefresh(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, nil, func(w *world) {
		for _, power := range []string{"paused", "running"} {
			w.set(o{"power": power})
			w.apply()
		}
		w.set(needsRestart(w))
		if said := w.guest.Run(w.t, protocol.Step{Config: w.config, NoRefresh: true}).Diagnostics(); !hasRestarted(w) {
			w.t.Errorf("the VM is not restarted: %s", said)
		}
	})
}

// An upgrade of a node's packages restarts its agent, which freezes its guests for some seconds.
func TestApplyOutlastsABriefFreeze(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"ha": o{}}, func(w *world) {
		w.set(needsRestart(w))
		saved := w.guest.Save(w.t, protocol.Step{Config: w.config})
		protocol.Must(w.t, w.Faults().StopHAAgent(home, true))
		time.Sleep(round)
		time.AfterFunc(round, func() { _ = w.Faults().StopHAAgent(home, false) })
		w.Restart(w.t)
		if said := saved.Apply(w.t); len(said.Errors()) > 0 || !hasRestarted(w) || !w.isUp() {
			w.t.Errorf("the VM is not restarted: %s", said)
		}
	})
}

// A member that takes its turn is drained by its before_command, and keeps the others from theirs.
func TestMemberThatIsFrozenBeforeItsTurnDoesNotTakeIt(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"ha": o{}, "rolling_update": o{"group": "web"}}, func(w *world) {
		w.freezeDuring("qmclone")
		w.set(o{"reinstall": o{"trigger": "2"}})
		said := w.guest.Run(w.t, protocol.Step{Config: w.config}).Applying.Errors()
		if said.Single(w.t, "HA has frozen it"); strings.Contains(w.current("tags"), "not-ready") {
			w.t.Errorf("the member has the tags %s", w.current("tags"))
		}
		w.follow(said)
		w.apply()
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

// freezeDuring has HA freeze the guest while the next task of some types runs.
func (w *world) freezeDuring(types string) {
	held := w.Hold(w.t, pvelab.TaskFault{Type: types, Times: 1})
	go func() {
		if w.Faults().Reached(w.t.Context(), held) == nil && w.Faults().StopHAAgent(home, true) == nil {
			time.Sleep(round)
			w.Faults().Release(held)
		}
	}()
}

func TestFrozenGuestThatIsToStayStoppedIsFenced(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}, "power": "stopped"}, func(w *world) {
		w.do("POST", "/cluster/ha/status/disarm-ha", params{"resource-mode": "freeze"})
		time.Sleep(round)
		if said := fence(w); len(said.Errors()) > 0 {
			w.t.Fatal(said)
		}
		w.requestHA("started")
		fence(w).Errors().Single(w.t, "arm-ha")
	})
}

func TestHungManagerIsNotWaitedForUntilTheTimeout(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}}, func(w *world) {
		w.do("POST", w.path("migrate"), params{"target": spare, "online": "1"})
		w.until(func() bool { return w.listed("hastate") == "migrate" })
		w.Faults().HangHA(true)
		w.until(func() bool { return w.listed("node") == spare })
		time.Sleep(round)
		w.set(o{"node": target, "allowed_nodes": nil})
		w.guest.Run(w.t, protocol.Step{Config: w.config}).Diagnostics().Errors().Single(w.t, "systemctl restart pve-ha-crm")
		w.Faults().HangHA(false)
		if w.apply(); w.listed("node") != target {
			w.t.Errorf("the guest is on %s", w.listed("node"))
		}
	})
}

func TestManagerThatHangsDuringAMigration(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}}, func(w *world) {
		held := w.Hold(w.t, pvelab.TaskFault{Type: "qmigrate|vzmigrate", Times: 1})
		go func() {
			if w.Faults().Reached(w.t.Context(), held) == nil {
				w.Faults().HangHA(true)
				w.Faults().Release(held)
			}
		}()
		w.set(o{"node": target, "allowed_nodes": nil})
		said := w.guest.Run(w.t, protocol.Step{Config: w.config}).Diagnostics().Errors()
		if w.kind == container { // Only the manager starts it on the target.
			said.Single(w.t, "systemctl restart pve-ha-crm")
		} else if len(said) > 0 {
			w.t.Fatal(said)
		}
		w.Faults().HangHA(false)
		time.Sleep(2 * round)
		if w.apply(); w.listed("node") != target || !w.isUp() {
			w.t.Errorf("the guest is on %s, or down", w.listed("node"))
		}
	})
}

// These states also occur while the guest's node is online again, which the lab does not simulate.
func TestGuestThatHACannotRecoverCanBeDestroyed(t *testing.T) {
	t.Parallel()
	for state, allowed := range map[string][]gueststate.Operation{
		"fence":    {gueststate.Destroy},
		"recovery": {gueststate.Edit, gueststate.Copy, gueststate.Destroy},
	} {
		found := gueststate.Found{HA: state, Kind: vm, VMID: vmid}
		if err := found.Judge(gueststate.Only(allowed...)).Err(); err != nil {
			t.Error(err)
		}
		if err := found.Judge(gueststate.Only(gueststate.Migrate)).Err(); !strings.Contains(fmt.Sprint(err), "its node has failed") {
			t.Errorf("a migration in the state %s gets %v", state, err)
		}
	}
}

func TestDurableFenceStopsNothingThatADisarmedHAWouldStart(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}}, func(w *world) {
		w.do("POST", "/cluster/ha/status/disarm-ha", params{"resource-mode": "ignore"})
		time.Sleep(round)
		request := o{"action": "vm.stop", "node": home, "vmid": vmid, "require_durable": true}
		if w.kind == container {
			request = o{"action": "node.stop-guests", "node": home, "foreign": true, "require_durable": true}
		}
		said := w.invoke("proxmox_fence", request).Errors()
		if !w.isUp() {
			w.t.Fatalf("the guest was stopped: %s", said)
		}
		w.follow(said)
		if said = w.invoke("proxmox_fence", request).Errors(); len(said) > 0 || w.isUp() {
			w.t.Errorf("the guest is not fenced: %s", said)
		}
	})
}
