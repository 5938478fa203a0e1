package states

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestHibernatedVMIsResumedFirst(t *testing.T) {
	t.Parallel()
	for _, each := range scenarios {
		if each.change == nil || each.stops || each.before != nil {
			continue
		}
		t.Run(each.name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, vm, nil, func(w *world) {
				hibernate(w)
				w.set(each.change(w))
				w.guest.Run(w.t, protocol.Step{Config: w.config}).Planning.Errors().Single(w.t, "it is hibernated", "enforce_power = true")
				w.set(o{"enforce_power": true})
				w.apply()
				if !each.isDone(w) || !w.isUp() || w.current("vmstate") != "<nil>" {
					w.t.Errorf("the VM is not changed and running, or still has its saved memory in %s", w.current("vmstate"))
				}
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})

				hibernate(w)
				if w.apply(); !w.isUp() {
					w.t.Error("enforce_power alone does not resume it")
				}
			})
		})
	}
}

func TestUpdateThatWritesNothingLeavesAVMHibernated(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"power": nil}, func(w *world) {
		hibernate(w)
		w.set(o{"reboot": "never", "timeouts": o{"update": "1h"}})
		if said := w.apply(); len(said) > 0 || w.isUp() {
			w.t.Errorf("the VM was resumed, or there is a warning: %s", said)
		}
	})
}

// The apply has judged its steps by then, so only the check before the shutdown can see it.
func TestFreezeDuringTheApplyShutsNothingDown(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		task   string
		change o
	}{
		"reboot":    {"qmconfig", o{"cpu": o{"cores": 3}, "disks": o{"scsi1": o{"size_gib": 1}}}},
		"reinstall": {"qmconfig|qmclone", o{"reinstall": o{"trigger": "2"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, vm, o{"ha": o{}}, func(w *world) {
				w.freezeDuring(test.task)
				w.set(test.change)
				said := w.guest.Run(w.t, protocol.Step{Config: w.config}).Applying.Errors()
				if said.Single(w.t, "HA has frozen it"); !slices.Equal(w.powerChanges(), []bool{true}) {
					w.t.Fatalf("the VM was shut down: %s", said)
				}
				w.follow(said)
				w.apply()
				w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
			})
		})
	}
}

// A disarmed manager does not pick up a new resource, so no state of the guest shows the freeze.
func TestGuestThatJoinedADisarmedHAIsNotRebooted(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, nil, func(w *world) {
		w.do("POST", "/cluster/ha/status/disarm-ha", params{"resource-mode": "freeze"})
		time.Sleep(round)
		w.set(o{"ha": o{"state": "started"}})
		w.apply()
		w.set(needsRestart(w))
		w.apply().WantContains(w.t, "The apply does not restart it", "arm-ha")
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
		w.set(o{"ha": nil})
		if w.apply(); !hasRestarted(w) || !w.isUp() {
			w.t.Error("the VM is not restarted although it has left HA")
		}
	})
}

func TestLongMigrationIsNoStaleLock(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, nil, func(w *world) {
		w.set(o{"tags": []any{"new"}})
		w.Restart(w.t)
		saved := w.guest.Save(w.t, protocol.Step{Config: w.config})
		w.holdTask("qmigrate", 10*time.Minute, "migrate", byhand.Params{"target": spare, "online": "1"})
		time.Sleep(time.Second)
		newer := w.Hold(w.t, pvelab.TaskFault{Type: "startall"})
		defer w.Faults().Release(newer)
		for range 50 { // By default, Proxmox VE lists that many tasks.
			protocol.Must(w.t, w.Hand.Call(w.t.Context(), "POST", "/nodes/"+home+"/startall", nil, nil))
		}
		w.Restart(w.t)
		if said := saved.Apply(w.t); len(said.Errors()) > 0 || w.current("tags") != "new" {
			w.t.Errorf("the edit has not waited: %s", said)
		}
	})
}

func TestMemoryTransferWithoutATaskIsNotWaitedForUntilTheTimeout(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, nil, func(w *world) {
		protocol.Must(w.t, w.Faults().HaltVM(vmid, "finish-migrate"))
		w.set(needsRestart(w))
		w.guest.Run(w.t, protocol.Step{Config: w.config}).Diagnostics().Errors().Single(w.t, "rules out", "qm stop")
		w.do("POST", w.path("status/stop"), nil)
		w.do("POST", w.path("status/start"), nil)
		w.apply()
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestOwnNodeInMaintenancePreventsNoStart(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}, "power": "stopped", "allowed_nodes": nil}, func(w *world) {
		protocol.Must(w.t, w.Faults().NodeMaintenance(home, true))
		w.set(o{"power": "running"})
		w.apply()
		if time.Sleep(2 * lasts); !w.isUp() {
			w.t.Error("the guest does not run")
		}
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestMountedContainerIsNotCloned(t *testing.T) {
	t.Parallel()
	inWorld(t, container, o{"power": "stopped"}, func(w *world) {
		w.do("POST", "/nodes/"+home+"/lxc", params{"vmid": "500", "ostemplate": fmt.Sprint(w.config["template"]), "rootfs": "shared-nfs:2", "unprivileged": "1"})
		w.do("PUT", "/nodes/"+home+"/lxc/500/config", params{"lock": "mounted"})
		clone, step := w.Manage(w.t, "proxmox_container"), protocol.Step{Config: o{"hostname": "copy", "node": home, "clone_from": 500}}
		clone.Run(w.t, step).Diagnostics().Errors().Single(w.t, "pct unmount 500")
		w.Faults().Unlock(500)
		if said := clone.Run(w.t, step).Diagnostics(); len(said.Errors()) > 0 {
			w.t.Fatal(said)
		}
		clone.WantSettled(w.t, step)
	})
}

func TestPlanWithoutChangesMakesNoCallForTheState(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"ha": o{}}, func(w *world) {
		calls := func() int {
			w.Restart(w.t)
			before := w.Counters().Snapshot()
			w.guest.Save(w.t, protocol.Step{Config: w.config})
			return w.Counters().Snapshot().Sub(before).Total
		}
		ordinary := calls()
		w.do("POST", "/cluster/ha/status/disarm-ha", params{"resource-mode": "freeze"})
		time.Sleep(round)
		if frozen := calls(); frozen > ordinary {
			w.t.Errorf("the plan of a frozen guest makes %d calls, and that of another %d", frozen, ordinary)
		}
	})
}

// The refusal of a stop rests on this behavior of Proxmox VE.
func TestLabDiscardsTheStopOfAFrozenGuest(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"ha": o{}}, func(w *world) {
		for _, isStopped := range []bool{true, false} {
			protocol.Must(w.t, w.Faults().StopHAAgent(home, isStopped))
			if time.Sleep(2 * round); isStopped {
				w.do("POST", w.path("status/stop"), nil)
				time.Sleep(round)
			}
		}
		if !w.isUp() {
			w.t.Error("the guest was stopped after the thaw")
		}
	})
}

func TestStaleLockAdvisesNoDestroyAfterABackup(t *testing.T) {
	t.Parallel()
	forBothKinds(t, nil, func(w *world) {
		w.do("PUT", w.path("config"), params{"lock": "backup"})
		w.set(o{"description": "edited"})
		said := w.try()
		if said.Single(w.t, "stale lock"); said.Contains("destroy") {
			w.t.Error(said)
		}
		w.follow(said)
		w.apply()
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}
