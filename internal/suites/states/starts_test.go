package states

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// failStarts lets starts fail after the guest was reported as running, and returns their error. A negative number
// means all starts.
func (w *world) failStarts(times int) (cause string) {
	cause = "start failed: QEMU exited with code 1"
	if w.kind == container {
		cause = fmt.Sprintf("startup for container '%d' failed", vmid)
	}
	labtest.InjectTask(w.t, w.Lab.Lab, pvelab.TaskFault{Type: "qmstart|vzstart", Exit: cause, Log: []string{"a line of the log"}, Times: times})
	return cause
}

// try returns the errors of an apply.
func (w *world) try() protocol.Diagnostics {
	return w.guest.Run(w.t, protocol.Step{Config: w.config}).Diagnostics().Errors()
}

func TestFailedStartFailsTheApply(t *testing.T) {
	t.Parallel()
	restarts := func(w *world) { w.set(needsRestart(w)) }
	starts := func(w *world) { w.set(o{"power": "running"}) }
	for name, c := range map[string]struct {
		before o
		change func(*world)
	}{
		"reboot":          {nil, restarts},
		"reboot under HA": {o{"ha": o{}}, restarts},
		"rolling update":  {o{"ha": o{}, "rolling_update": o{"group": "web"}}, restarts},
		"power under HA":  {o{"ha": o{}, "power": "stopped"}, starts},
		"ha.state":        {o{"ha": o{"state": "stopped"}, "power": nil}, func(w *world) { w.set(o{"ha": o{"state": "started"}}) }},
		"reinstall":       {o{"ha": o{}}, func(w *world) { w.set(o{"reinstall": o{"trigger": "2"}}) }},
		"lost response": {o{"power": "stopped"}, func(w *world) {
			w.InjectFault(w.t, labtest.Loss{After: true}.Of(http.MethodPost, ".*/status/start"))
			starts(w)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forBothKinds(t, c.before, func(w *world) {
				c.change(w)
				cause := w.failStarts(-1)
				w.try().Single(w.t, cause)
			})
		})
	}
}

func TestApplyWaitsForTheSecondStartByHA(t *testing.T) {
	t.Parallel()
	forBothKinds(t, o{"ha": o{}, "power": "stopped"}, func(w *world) {
		w.failStarts(1)
		w.set(o{"power": "running"})
		if w.apply(); !w.isUp() {
			w.t.Error("the apply has ended before the guest has started")
		}
	})
}

func TestUnfenceWaitsForAStartThatSucceeds(t *testing.T) {
	t.Parallel()
	for _, failures := range []int{1, 2} { // After two, HA tries another node.
		inWorld(t, vm, o{"ha": o{}}, func(w *world) {
			fenced := w.Manage(w.t, "proxmox_fence_action")
			fenced.Apply(w.t, o{"action": "vm.stop", "node": home, "vmid": vmid, "unfence_on_destroy": true})
			w.failStarts(failures)
			if said := fenced.Run(w.t, protocol.Step{}).Diagnostics(); len(said.Errors()) > 0 || !w.isUp() {
				w.t.Errorf("the VM has not started after %d failures: %s", failures, said)
			}
		})
	}
}

// HA gives up after two starts on each of two nodes, and then starts nothing until its error is cleared.
func TestReinstallThatHACannotStartIsRolledBack(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"ha": o{}, "reinstall": o{"trigger": "1", "rollback": true}}, func(w *world) {
		config, disk := w.config, w.current("scsi0")
		cause := w.failStarts(4)
		w.set(o{"reinstall": o{"trigger": "2", "rollback": true}})
		said := w.try()
		said.Single(w.t, "and was rolled back", cause, "a line of the log")
		if said.Contains(`"disabled"`) || said.Contains(`is now "error"`) {
			w.t.Errorf("the error describes an HA error that the rollback has cleared: %s", said)
		}
		if !w.isUp() || w.current("scsi0") != disk {
			w.t.Fatalf("the VM is down, or has the disk %s instead of %s", w.current("scsi0"), disk)
		}
		w.config = config
		w.apply()
		w.guest.WantSettled(w.t, protocol.Step{Config: w.config})
	})
}

func TestWayOutOfARollbackThatHACannotStartEither(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"ha": o{}, "reinstall": o{"trigger": "1", "rollback": true}}, func(w *world) {
		config, disk := w.config, w.current("scsi0")
		w.failStarts(12) // With the new disks, the old ones, and the earlier settings.
		w.set(o{"reinstall": o{"trigger": "2", "rollback": true}})
		w.try().Single(w.t, "and so did its rollback", "revert the configuration and apply")
		w.config = config
		w.apply()
		if w.guest.WantSettled(w.t, protocol.Step{Config: w.config}); !w.isUp() || w.current("scsi0") != disk {
			w.t.Errorf("the VM is down, or has the disk %s instead of %s", w.current("scsi0"), disk)
		}
	})
}

func TestUnfinishedReinstallKeepsTheOldDiskDuringAFailingStart(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, nil, func(w *world) {
		old := w.current("scsi0")
		w.interruptReinstall()
		cause := w.failStarts(-1)
		protocol.Must(w.t, w.Hand.Call(w.t.Context(), http.MethodPost, w.path("status/start"), nil, nil))
		w.until(func() bool { return w.status() == "running" })
		if w.try().Single(w.t, cause); !w.hasUnused(old) {
			w.t.Errorf("the old disk %s is gone", old)
		}
	})
}

// interruptReinstall leaves a VM stopped with its new disks.
func (w *world) interruptReinstall() {
	w.set(o{"reinstall": o{"trigger": "2"}})
	w.guest.Apply(w.InterruptAt(w.t, pvelab.Fault{Method: http.MethodPost, Path: ".*/status/start"}), w.config)
}

func (w *world) status() any {
	status, _ := w.do("GET", w.path("status/current"), nil).(map[string]any)
	return status["status"]
}

func TestTimeoutOfAStartOmitsTheCommandLine(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"power": "stopped"}, func(w *world) {
		labtest.InjectTask(w.t, w.Lab.Lab, pvelab.TaskFault{
			Type: "qmstart", Exit: "start failed: command '/usr/bin/kvm -id 20000 -name 'app,debug-threads=on' -machine 'type=pc+pve0'' failed: got timeout",
		})
		w.set(o{"power": "running"})
		said := w.try()
		if said.Single(w.t, "command '/usr/bin/kvm ...' failed: got timeout"); said.Contains("-machine") {
			w.t.Error(said)
		}
	})
}

// hasUnused reports whether the volume of a disk is one of the VM's unused disks.
func (w *world) hasUnused(disk string) bool {
	volid, _, _ := strings.Cut(disk, ",")
	return w.current("unused0") == volid || w.current("unused1") == volid
}
