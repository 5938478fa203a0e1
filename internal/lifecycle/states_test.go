package lifecycle

import (
	"errors"
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// The plan announces these operations, so they must be what the apply does.
func TestPowerOptionsSayHowAGuestIsStopped(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		options                PowerOptions
		mayForce               bool
		stop, restartContainer gueststate.Operation
	}{
		"at once":         {PowerOptions{}, true, gueststate.Stop, gueststate.Restart},
		"only gracefully": {PowerOptions{ShutdownTimeout: time.Minute}, false, gueststate.Shutdown, gueststate.Restart},
		"by force later":  {PowerOptions{ShutdownTimeout: time.Minute, ForceStop: true}, true, gueststate.Shutdown, gueststate.Reboot},
	} {
		o := test.options
		mayForce, stop, restart := o.Steps().MayForce, o.StopOperation(), o.RestartOperation(guestconfig.KindContainer)
		if mayForce != test.mayForce || stop != test.stop || restart != test.restartContainer {
			t.Errorf("%s: got %t, %s and %s", name, mayForce, stop, restart)
		}
	}
}

// Each wait must end in the last phase.
func TestAwaitStateEndsWithTheState(t *testing.T) {
	t.Parallel()

	const vm, container = guestconfig.KindVM, guestconfig.KindContainer
	moving, down, up := guestPhase{ha: "migrate"}, guestPhase{ha: "started"}, guestPhase{ha: "started", qemu: "running"}
	saving := guestPhase{qemu: "save-vm"}
	for name, test := range map[string]struct {
		kind      guestconfig.Kind
		operation gueststate.Operation
		phases    []guestPhase
		want      string
	}{
		"a paused VM cannot shut down for its destroy": {vm, gueststate.Destroy, []guestPhase{{qemu: "paused"}}, "qm resume"},
		"a container is simply stopped":                {container, gueststate.Restart, []guestPhase{down}, ""},
		"HA has moved a stopped VM":                    {vm, gueststate.Restart, []guestPhase{moving, down}, ""},
		"HA has moved and started a container":         {container, gueststate.Restart, []guestPhase{moving, up}, ""},
		"HA has failed to move a container":            {container, gueststate.Restart, []guestPhase{moving, {ha: "error"}}, "error state"},
		"a run state without a task is brief":          {vm, gueststate.Restart, []guestPhase{saving, saving, {qemu: "running"}}, ""},
		"a migration takes minutes": {
			vm, gueststate.Restart, append(slices.Repeat([]guestPhase{{qemu: "finish-migrate", task: "qmigrate"}}, 25), guestPhase{qemu: "running"}), "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withGuest(test.kind)
			n.goThrough(test.phases...)
			_, _, err := AwaitState(n.ctx, n.client(), n.guest(), nil, gueststate.Only(test.operation))
			wantErrorWith(t, err, test.want)
			n.wantPauses(len(test.phases) - 1)
		})
	}
}

func TestAwaitStateGivesUpOnAStateThatStays(t *testing.T) {
	t.Parallel()

	for want, phase := range map[string]guestPhase{"HA has frozen it": {ha: "freeze"}, "qm stop 10000": {qemu: "finish-migrate"}} {
		n := newFakeNode(t).withVM()
		n.goThrough(phase)
		_, _, err := AwaitState(n.ctx, n.client(), n.guest(), nil, gueststate.Only(gueststate.Restart))
		if wantErrorWith(t, err, want); !errors.As(err, new(*gueststate.RefusedError)) {
			t.Errorf("got %v, want a refusal", err)
		}
	}
}

func TestInterruptedWaitNamesTheLock(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM("lock", "backup")
	n.clock.atPause = func(int) { n.interrupt() }
	_, _, err := AwaitState(n.ctx, n.client(), n.guest(), nil, gueststate.Only(gueststate.Edit))
	if locked, found := errors.AsType[*proxmox.LockedError](err); !found || locked.Lock != "backup" {
		t.Errorf("got %v", err)
	}
}

// A start is one of the calls that PVE accepts for a hibernated VM.
func TestLockMattersOnlyIfPVERejectsTheCallForIt(t *testing.T) {
	t.Parallel()

	for message, want := range map[string]string{"can't lock file '/x' - got timeout": "", "VM is locked (suspended)": "it is hibernated"} {
		n := newFakeNode(t).withVM("lock", gueststate.Hibernated)
		_, err := Perform(n.ctx, n.client(), n.guest(), nil, func(*proxmox.Owned) error {
			if n.clock.pauses == 0 {
				return &apierrors.Error{Status: 500, Message: message}
			}
			return nil
		})
		wantErrorWith(t, err, want)
	}
}
