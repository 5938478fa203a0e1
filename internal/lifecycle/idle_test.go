package lifecycle

import (
	"cmp"
	"errors"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// guestPhase is the guest of a [fakeNode] between two pauses of the client. By default, it is stopped on pve1.
type guestPhase struct {
	node, lock, ha string
	// qemu is the run state of a guest that is up.
	qemu string
	// task is the type of the guest's running task on pve1.
	task string
	// failure is the HTTP status with which the guest's status fails.
	failure int
}

// goThrough lets the guest pass to its next phase at each pause, and stay in the last.
func (n *fakeNode) goThrough(phases ...guestPhase) {
	n.clock.atPause = func(nth int) {
		phase := phases[min(nth, len(phases)-1)]
		n.node, n.status = cmp.Or(phase.node, "pve1"), clienttest.Entry{"status": "stopped"}
		if delete(n.config, "lock"); phase.lock != "" {
			n.config["lock"] = phase.lock
		}
		if phase.qemu != "" {
			n.status["status"], n.status["qmpstatus"] = "running", phase.qemu
		}
		if phase.ha != "" {
			n.status["ha"] = clienttest.Entry{"managed": 1, "state": phase.ha}
		}
		if len(n.tasks) > 0 {
			n.respond(n.lastTask(), clienttest.Entry{"status": "stopped", "exitstatus": "OK"})
		}
		if n.tasks = nil; phase.task != "" {
			n.tasks = tasksOf(pvetest.UPIDOf(phase.task, "10000"))
			n.respond(n.lastTask(), clienttest.Entry{"status": "running"})
		}
		if delete(n.replies, callVMStatus); phase.failure != 0 {
			n.reject(callVMStatus, phase.failure, "no status")
		}
	}
	n.clock.atPause(0)
}

func (n *fakeNode) wantPauses(want int) {
	n.t.Helper()

	if n.clock.pauses != want {
		n.t.Errorf("got %d pauses, want %d", n.clock.pauses, want)
	}
}

// Each wait must end in the last phase: not earlier, with a power state that the operation is about to change, and not later.
func TestSteadyPowerIsThatAfterTheOperation(t *testing.T) {
	t.Parallel()

	up, down := guestPhase{qemu: "running"}, guestPhase{}
	backup, migration := guestPhase{lock: "backup"}, guestPhase{lock: "migrate", task: "qmigrate"}
	arrived := guestPhase{node: "pve2", task: "qmigrate"}
	for name, test := range map[string]struct {
		phases     []guestPhase
		hidesTasks bool
		want       PowerState
	}{
		"a rollback ends":                           {[]guestPhase{{task: "qmrollback"}, {task: "qmrollback"}, down}, false, PowerStopped},
		"a backup's lock is removed":                {[]guestPhase{backup, down}, false, PowerStopped},
		"a hidden backup starts it after unlocking": {[]guestPhase{backup, down, up}, true, PowerRunning},
		"a migration fails":                         {[]guestPhase{migration, down}, false, PowerStopped},
		"a migration from another node starts it":   {[]guestPhase{{lock: "migrate"}, down, up}, false, PowerRunning},
		"the source node starts it on the target":   {[]guestPhase{migration, arrived, arrived, {node: "pve2", task: "qmigrate", qemu: "running"}}, false, PowerRunning},
		"a poll fails":                              {[]guestPhase{backup, {lock: "backup", failure: 500}, down}, false, PowerStopped},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM()
			if n.goThrough(test.phases...); test.hidesTasks {
				n.grantThroughPool()
			}
			var reports []string
			got, err := SteadyPower(n.ctx, n.client(), n.guest(), func(line string) { reports = append(reports, line) })
			if err != nil || got != test.want || len(reports) != 1 {
				t.Errorf("got %s, %v and the reports %q; want %s", got, err, reports, test.want)
			}
			n.wantPauses(len(test.phases) - 1)
		})
	}
}

func TestAwaitIdleEnds(t *testing.T) {
	t.Parallel()

	backup := guestPhase{lock: "backup"}
	for name, test := range map[string]struct {
		setup func(*fakeNode)
		want  string
	}{
		"a stopped guest has migrated": {func(n *fakeNode) {
			n.goThrough(guestPhase{lock: "migrate", task: "qmigrate"}, guestPhase{node: "pve2"})
		}, ""},
		"its former node is down": {func(n *fakeNode) { n.node = "pve2"; n.reject(callTasks, 595, "No route to host") }, ""},
		"its lock is stale":       {func(n *fakeNode) { n.goThrough(backup) }, "its lock stays until you run \"qm unlock 10000\""},
		"a poll is rejected":      {func(n *fakeNode) { n.goThrough(backup, guestPhase{failure: 400}) }, "no status"},
		"it has left its pool with its end": {
			func(n *fakeNode) { n.config = nil; n.reject(callVMStatus, 403, pvetest.NoAudit) }, "no longer exists",
		},
		"the apply ends during a poll": {
			func(n *fakeNode) {
				n.goThrough(backup)
				n.replies[callTasks] = func(nth int, serve func() pvetest.Step) pvetest.Step {
					if nth == 3 {
						n.interrupt()
					}
					return serve()
				}
			}, "waiting for the backup to end",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM()
			test.setup(n)
			_, err := AwaitIdle(n.ctx, n.client(), n.guest(), nil)
			wantErrorWith(t, err, test.want)
		})
	}
}

func TestPowerRequestIsSkippedOnlyIfItWouldChangeNothing(t *testing.T) {
	t.Parallel()

	paused := proxmox.GuestStatus{Status: "running", QMPStatus: "paused"}
	for name, test := range map[string]struct {
		activity  proxmox.Activity
		want      PowerState
		isSkipped bool
	}{
		"it runs":                       {proxmox.Activity{Power: "running"}, PowerRunning, true},
		"it is paused":                  {proxmox.Activity{Power: "running", Status: paused}, PowerRunning, false},
		"only its backup has a process": {proxmox.Activity{Power: "stopped", Status: paused}, PowerStopped, true},
		"a backup is restarting it":     {proxmox.Activity{Power: "running", Restarts: true}, PowerRunning, false},
		"HA has to learn of the state":  {proxmox.Activity{Power: "running", Status: proxmox.GuestStatus{HA: proxmox.HAManaged{Managed: true}}}, PowerRunning, false},
	} {
		if got := hasPower(test.want)(test.activity); got != test.isSkipped {
			t.Errorf("%s: got %t", name, got)
		}
	}

	n := newFakeNode(t).withVM()
	n.goThrough(guestPhase{lock: "backup", qemu: "running"})
	_, err := Power(n.ctx, n.client(), n.guest(), nil, PowerRunning, PowerOptions{})
	pvetest.NoError(t, err)
	n.wantWrites(0)
}

// After the first attempt, a rollback runs that has not locked the guest.
func TestRetryWaitsForATaskThatTheLockMayNotShow(t *testing.T) {
	t.Parallel()

	rejection := func(message string) error { return &apierrors.Error{Status: 500, Message: message} }
	lost := &apierrors.LostResponseError{Err: errors.New("broken pipe")}
	for name, test := range map[string]struct {
		first              error
		checksTasks, waits bool
	}{
		"the guest was locked":                      {rejection("VM is locked (rollback)"), false, true},
		"only its lock file was busy":               {rejection("can't lock file '/x' - got timeout"), false, false},
		"its digest had changed":                    {rejection("detected modified configuration"), true, false},
		"the response was lost":                     {lost, true, true},
		"it was lost, but the change ignores tasks": {lost, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM()
			n.goThrough(guestPhase{}, guestPhase{task: "qmrollback"}, guestPhase{})
			_, err := idleWait{tasks: test.checksTasks}.perform(n.ctx, n.client(), limiter.Site{}, n.guest(), nil, func(*proxmox.Owned) error {
				if n.clock.pauses == 0 {
					return test.first
				}
				return nil
			})
			if hasWaited := len(n.tasks) == 0; err != nil || hasWaited != test.waits {
				t.Errorf("got %v; the retry has waited: %t", err, hasWaited)
			}
		})
	}
}
