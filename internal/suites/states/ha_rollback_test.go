package states

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// wantRevertToSettle checks that the guest runs at home, and that its former configuration needs no further apply.
func (w *world) wantRevertToSettle(before o) {
	w.t.Helper()
	time.Sleep(3 * round)
	if !w.isUp() || w.listed("node") != home || w.listed("hastate") != "started" || hasRestarted(w) {
		w.t.Fatalf("want the guest running on %s with its earlier settings; it is %s on %s, and HA has %s", home, w.listed("status"), w.listed("node"), w.listed("hastate"))
	}
	w.guest.WantSettled(w.t, protocol.Step{Config: before})
}

func TestGuestThatCrashesUnderHAIsRolledBack(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}}, func(w *world) {
		ready, crashing := o{"wait_for": "agent"}, "cores: 3"
		if w.kind == container {
			crashing = "cmode: shell"
			ready = o{"rolling_update": o{"group": "app", "ready_url": w.Serve(w.t, func(to http.ResponseWriter, _ *http.Request) {
				if w.current("cmode") == "shell" {
					to.WriteHeader(http.StatusServiceUnavailable)
				}
			})}}
		}
		w.set(ready)
		w.apply()
		before, starts := w.config, len(w.powerChanges())-w.stops()
		w.Faults().CrashAtBoot(vmid, crashing)
		w.set(map[bool]o{true: needsRestart(w), false: {"console": o{"mode": "shell"}}}[w.kind == vm])
		w.try().Single(w.t, "it crashed at each boot, so the update was rolled back")
		if boots := len(w.powerChanges()) - w.stops() - starts; boots > 4 {
			w.t.Errorf("the guest has booted %d times", boots)
		}
		w.wantRevertToSettle(before)
	})
}

func TestOneCrashUnderHAIsNotRolledBack(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"ha": o{}, "wait_for": "agent"}, func(w *world) {
		w.Faults().CrashAtBoot(vmid, pvelab.EveryBoot)
		go func() {
			for w.stops() < 2 { // The reboot, and the crash.
				time.Sleep(time.Second)
			}
			w.Faults().CrashAtBoot(vmid, "")
		}()
		w.set(needsRestart(w))
		if w.apply(); !hasRestarted(w) || w.stops() != 2 {
			w.t.Errorf("the VM has %s cores after %d stops", w.current("cores"), w.stops())
		}
	})
}

func TestRollbackMovesBeforeItStarts(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}, "allowed_nodes": nil}, func(w *world) {
		before := w.config
		w.failStarts(4)
		w.set(needsRestart(w))
		if w.try().Single(w.t, "so the update was rolled back"); w.stops() != 1 {
			w.t.Errorf("the guest was stopped %d times", w.stops())
		}
		w.wantRevertToSettle(before)
	})
}

func TestWriteThatMeetsAFailingStartIsRepeated(t *testing.T) {
	t.Parallel()
	inWorld(t, container, o{"ha": o{}}, func(w *world) {
		w.InjectFault(w.t, pvelab.Fault{Method: http.MethodPut, Path: ".*/config", Times: 1, Status: http.StatusInternalServerError, Text: "unable to get PID for CT 20000 (not running?)"})
		w.set(o{"tags": []any{"new"}})
		if w.apply(); w.current("tags") != "new" {
			w.t.Errorf("the tags are %s", w.current("tags"))
		}
	})
}

// withoutConsole takes from the token the privilege that clears HA's error, and optionally that which shows HA's tasks.
func (w *world) withoutConsole(seesTasks bool) {
	rights := "VM.Audit VM.Allocate VM.PowerMgmt VM.Migrate VM.Config.CPU VM.Config.Options VM.Config.Disk VM.Config.Network Datastore.Audit SDN.Use Pool.Audit"
	if seesTasks {
		rights += " Sys.Audit"
	}
	w.do("POST", "/cluster/ha/resources", params{"sid": w.service()})
	time.Sleep(2 * round)
	w.Restrict(w.t, map[string]string{"/": rights})
}

func TestRollbackComesBeforeAnHAErrorThatCannotBeCleared(t *testing.T) {
	t.Parallel()
	for name, seesTasks := range map[string]bool{"with tasks": true, "without tasks": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, vm, o{"allowed_nodes": nil}, func(w *world) {
				w.withoutConsole(seesTasks)
				before := w.config
				fault, err := w.Faults().AddTask(pvelab.TaskFault{Type: "qmstart", Exit: "start failed: QEMU exited with code 1", Times: -1})
				protocol.Must(w.t, err)
				go func() { // The earlier settings start.
					for w.Faults().Hits(fault) == 0 || w.hasCores("3") {
						time.Sleep(time.Second)
					}
					w.Faults().Remove(fault)
				}()
				w.set(needsRestart(w))
				w.try().Single(w.t, "so the update was rolled back")
				w.wantRevertToSettle(before)
			})
		})
	}
}

// hasCores reports whether the VM gets a number of cores at its next start. It is true while the VM cannot be read.
func (w *world) hasCores(cores string) bool {
	config, err := w.Hand.Config(w.t.Context(), vmid)
	return err != nil || config["cores"] == cores
}

func TestRollbackNamesAnHAErrorThatItCannotClear(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, nil, func(w *world) {
		w.withoutConsole(false)
		w.do("PUT", "/cluster/ha/resources/"+w.service(), params{"max_relocate": "0"})
		before := w.config
		labtest.InjectTask(w.t, w.Lab.Lab, pvelab.TaskFault{Type: "qmstart", Exit: "start failed: QEMU exited with code 1", Times: 2})
		w.set(needsRestart(w))
		said := w.try()
		said.Single(w.t, "HA's error state keeps it down", "No start with the earlier settings was tried", "Sys.Console", "--state started")
		w.follow(said)
		w.requestHA("started")
		time.Sleep(2 * round)
		w.config = before
		w.apply()
		w.wantRevertToSettle(before)
	})
}
