package lifecycle

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	statusCall = "GET /nodes/pve1/qemu/10000/status/current"
	reboots    = "POST /nodes/pve1/qemu/10000/status/reboot"
	suspends   = "POST /nodes/pve1/qemu/10000/status/suspend"
	resumes    = "POST /nodes/pve1/qemu/10000/status/resume"
)

var (
	qmstart   = pvetest.UPIDOf("qmstart", "10000")
	qmreboot  = pvetest.UPIDOf("qmreboot", "10000")
	qmsuspend = pvetest.UPIDOf("qmsuspend", "10000")
	qmresume  = pvetest.UPIDOf("qmresume", "10000")
	// alreadyUp is PVE's response to starting a running VM.
	alreadyUp = pvetest.Steps(pvetest.On(startCall).Data(qmstart), pvetest.TaskSteps(qmstart, "VM 10000 already running"))
)

// statusStep returns a status response for VM 10000: running, paused or stopped.
func statusStep(state string) pvetest.Step {
	status := "running"
	if state == "stopped" {
		status = state
	}
	return pvetest.On(statusCall).Data(responding(map[string]any{"vmid": 10000, "status": status, "qmpstatus": state}))
}

func TestCommand(t *testing.T) {
	t.Parallel()

	minute := PowerOptions{ShutdownTimeout: time.Minute}
	forced := PowerOptions{ShutdownTimeout: time.Minute, ForceStop: true}
	tests := map[string]struct {
		verb    PowerVerb
		options PowerOptions
		steps   []pvetest.Step
	}{
		"start":              {VerbStart, minute, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("stopped"), ends(startCall, qmstart), statusStep("running"))},
		"start when running": {VerbStart, minute, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("running"), alreadyUp, statusStep("running"), statusStep("running"))},
		"HA starts it late": {
			VerbStart, minute, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("stopped"), ends(startCall, qmstart), statusStep("stopped"), statusStep("stopped"), statusStep("running")),
		},
		"stop without shutdown": {VerbStop, minute, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("running"), ends(stopCall, stopUPID), statusStep("stopped"))},
		"shut down": {
			VerbShutdown, minute,
			pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("running"), pvetest.On(shutdown).With("timeout", "60").With("forceStop", "").Data(shutdownUPID), pvetest.TaskSteps(shutdownUPID, "OK"), statusStep("stopped")),
		},
		"shut down when paused, by force": {
			VerbShutdown, forced,
			pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("paused"), pvetest.On(shutdown).With("forceStop", "1").Data(shutdownUPID), pvetest.TaskSteps(shutdownUPID, "OK"), statusStep("stopped")),
		},
		"reboot": {VerbReboot, minute, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("running"), statusStep("running"), ends(reboots, qmreboot), statusStep("running"), statusStep("running"))},
		"pause":  {VerbPause, minute, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("running"), statusStep("running"), pvetest.OursHere, ends(suspends, qmsuspend), statusStep("paused"))},
		"resume": {VerbResume, minute, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("paused"), alreadyUp, statusStep("paused"), pvetest.OursHere, ends(resumes, qmresume), statusStep("running"))},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var told []string
			test.options.Progress = func(line string) { told = append(told, line) }
			err := Command(t.Context(), clienttest.Script(t, test.steps...), PowerCommand{Verb: test.verb, VMID: 10000, UID: pvetest.UIDA, PowerOptions: test.options})
			if err != nil || len(told) < 2 || told[0] != string(test.verb)+" VM 10000 on pve1" {
				t.Errorf("got %v and the progress %q, want no error and the command reported first", err, told)
			}
		})
	}
}

// TestCommandRejectsImpossibleCommands checks that an impossible command changes nothing, and that the error says
// whether it could ever succeed.
func TestCommandRejectsImpossibleCommands(t *testing.T) {
	t.Parallel()

	template := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "template", "1"))
	inError := pvetest.On(statusCall).Data(map[string]any{
		"vmid": 10000, "status": "running", "qmpstatus": "running", "ha": map[string]any{"managed": 1, "state": "error"},
	})
	tests := map[string]struct {
		verb    PowerVerb
		foreign bool
		never   bool
		steps   []pvetest.Step
		says    string
	}{
		"reboot when stopped":         {VerbReboot, false, false, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("stopped")), "VM 10000 is not running"},
		"reboot when paused":          {VerbReboot, false, false, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("paused")), "cannot respond"},
		"reboot in HA state error":    {VerbReboot, false, false, pvetest.Steps(pvetest.Found(pvetest.OursHere), inError), "is in the error state"},
		"pause when stopped":          {VerbPause, false, false, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("stopped")), "is not running"},
		"resume when running":         {VerbResume, false, false, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("running")), "is not paused"},
		"shut down when paused":       {VerbShutdown, false, false, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("paused")), "cannot respond"},
		"start a template":            {VerbStart, false, true, pvetest.Found(template), "is a template, and templates cannot run"},
		"pause an unmanaged VM":       {VerbPause, true, true, nil, "only be started, stopped and shut down"},
		"resume an unmanaged VM":      {VerbResume, true, true, nil, "only be started, stopped and shut down"},
		"reboot an unmanaged VM":      {VerbReboot, true, true, nil, "only be started, stopped and shut down"},
		"start a paused unmanaged VM": {VerbStart, true, false, pvetest.Steps(pvetest.Found(pvetest.UnmarkedHere), statusStep("paused")), "is paused, and the provider does not resume unmanaged VMs"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.Script(t, test.steps...)
			err := Command(t.Context(), c, PowerCommand{Verb: test.verb, VMID: 10000, AllowUnmanaged: test.foreign})
			unfit, isUnfit := errors.AsType[*NotPossibleError](err)
			if !isUnfit || unfit.Permanent != test.never || unfit.Command != string(test.verb) || !strings.Contains(unfit.Reason, test.says) {
				t.Fatalf("got %v, want a NotPossibleError with %q", err, test.says)
			}
			if when := map[bool]string{true: "not possible for this guest", false: "not possible in this state"}[test.never]; !strings.Contains(err.Error(), when) {
				t.Errorf("%q does not contain %q", err, when)
			}
		})
	}
}

// TestCommandChecksOwnershipFirst checks that ownership is verified before the power state is read.
func TestCommandChecksOwnershipFirst(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		command PowerCommand
		steps   []pvetest.Step
		want    proxmox.Ownership
	}{
		"unmanaged":                 {PowerCommand{Verb: VerbStop, VMID: 10000}, pvetest.Found(pvetest.UnmarkedHere), proxmox.Unmanaged},
		"managed, with another uid": {PowerCommand{Verb: VerbStop, VMID: 10000, UID: pvetest.UIDB}, pvetest.Found(pvetest.OursHere), proxmox.Unmanaged},
		"out of range":              {PowerCommand{Verb: VerbStop, VMID: 9999}, nil, proxmox.OutOfRange},
		"gone, in the fence scope":  {PowerCommand{Verb: VerbStop, VMID: 10000, AllowUnmanaged: true}, pvetest.Steps(pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000")), proxmox.Gone},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.Script(t, test.steps...)
			var refused *proxmox.OwnershipError
			if err := Command(t.Context(), c, test.command); !errors.As(err, &refused) || refused.Ownership != test.want {
				t.Errorf("got %v, want %v", err, test.want)
			}
		})
	}
	err := Command(t.Context(), clienttest.Script(t), PowerCommand{Verb: VerbStop, VMID: 10001, AllowUnmanaged: true})
	if !errors.Is(err, proxmox.ErrFenceScope) {
		t.Errorf("an unmanaged VM outside the fence scope: got %v, want ErrFenceScope", err)
	}
}

// TestCommandControlsUnmanagedVMInFenceScope starts, stops and shuts down an unmanaged VM in the fence scope. A retry
// after a transient error gets a new permission.
func TestCommandControlsUnmanagedVMInFenceScope(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		verb  PowerVerb
		steps []pvetest.Step
	}{
		"start":              {VerbStart, pvetest.Steps(statusStep("stopped"), ends(startCall, qmstart), statusStep("running"))},
		"start when running": {VerbStart, pvetest.Steps(statusStep("running"), alreadyUp, statusStep("running"))},
		"stop":               {VerbStop, pvetest.Steps(statusStep("running"), ends(stopCall, stopUPID), statusStep("stopped"))},
		"shut down": {VerbShutdown, pvetest.Steps(statusStep("running"), pvetest.On(shutdown).With("timeout", "60").With("forceStop", "1").Data(shutdownUPID),
			pvetest.TaskSteps(shutdownUPID, "OK"), statusStep("stopped"))},
		"start, locked": {VerbStart, pvetest.Steps(statusStep("stopped"), pvetest.On(startCall).Data(qmstart), pvetest.TaskSteps(qmstart, "VM is locked (backup)"),
			pvetest.Found(pvetest.UnmarkedHere), statusStep("stopped"), ends(startCall, qmstart), statusStep("running"))},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.Script(t, pvetest.Steps(pvetest.Found(pvetest.UnmarkedHere), test.steps)...)
			err := Command(t.Context(), c, PowerCommand{
				Verb: test.verb, VMID: 10000, AllowUnmanaged: true, ShutdownTimeout: time.Minute, ForceStop: true,
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// TestCommandReturnsAPIErrors checks that an error is returned unchanged and that no request follows it.
func TestCommandReturnsAPIErrors(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		steps   []pvetest.Step
		foreign bool
		says    string
	}{
		"status fails":   {pvetest.Steps(pvetest.Found(pvetest.OursHere), pvetest.On(statusCall).Fail(500, "no such qmp")), false, "no such qmp"},
		"the task fails": {pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("stopped"), pvetest.On(startCall).Data(qmstart), pvetest.TaskSteps(qmstart, "out of memory")), false, "out of memory"},
		"the task fails, unmanaged": {
			pvetest.Steps(pvetest.Found(pvetest.UnmarkedHere), statusStep("stopped"), pvetest.On(startCall).Data(qmstart), pvetest.TaskSteps(qmstart, "out of memory")), true, "out of memory",
		},
		"status fails afterwards": {pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("stopped"), ends(startCall, qmstart), pvetest.On(statusCall).Fail(500, "no such qmp")), false, "no such qmp"},
		"gone before the second try": {
			pvetest.Steps(pvetest.Found(pvetest.UnmarkedHere), statusStep("stopped"), pvetest.On(startCall).Fail(500, "VM is locked (backup)"),
				pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ProveAbsence).Data("10000")), true, "VM 10000 does not exist",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := clienttest.Script(t, test.steps...)
			err := Command(t.Context(), c, PowerCommand{Verb: VerbStart, VMID: 10000, AllowUnmanaged: test.foreign})
			if err == nil || !strings.Contains(err.Error(), test.says) {
				t.Errorf("got %v, want %q", err, test.says)
			}
		})
	}
}

// TestCommandStopsWhenCanceled checks that a command that has not taken effect by the time of
// cancellation is an error.
func TestCommandStopsWhenCanceled(t *testing.T) {
	t.Parallel()

	c := clienttest.Script(t, pvetest.Steps(pvetest.Found(pvetest.OursHere), statusStep("running"), ends(stopCall, stopUPID), statusStep("running"))...)
	err := Command(cancelOnSleep(t, c), c, PowerCommand{Verb: VerbStop, VMID: 10000})
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "VM 10000 is still running after the stop command") {
		t.Errorf("got %v", err)
	}
	c = clienttest.Script(t, pvetest.Steps(pvetest.Found(pvetest.UnmarkedHere), statusStep("stopped"), pvetest.On(startCall).Fail(500, "VM is locked (backup)"))...)
	err = Command(cancelOnSleep(t, c), c, PowerCommand{Verb: VerbStart, VMID: 10000, AllowUnmanaged: true})
	if !errors.Is(err, context.Canceled) || !apierrors.IsLocked(err) {
		t.Errorf("while it is locked: %v", err)
	}
}
