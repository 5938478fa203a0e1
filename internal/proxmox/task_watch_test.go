package proxmox_test

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

const (
	statusCalls = "GET /nodes/{node}/tasks/{upid}/status"
	listCalls   = "GET /nodes/{node}/tasks"
	// oddPause falls on no poll.
	oddPause = 37 * time.Millisecond
)

// onFakeClock runs a test on a lab at real pace, with a client that has one of the lab's tokens.
func onFakeClock(t *testing.T, token string, test func(*testing.T, cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // Reads that outlive their callers end.
		lab, nodes := labtest.StartInProcess(t, pvelab.Options{Speed: 1})
		const endpoint = "https://pve1:8006"
		id, secret := lab.Token(token)
		hand, err := byhand.New(endpoint, id, secret, lab.CAPEM())
		pvetest.NoError(t, err)
		hand.SetTransport(nodes)
		client, err := proxmox.New(proxmox.Options{Endpoint: endpoint, TokenID: id, TokenSecret: secret, Transport: nodes})
		pvetest.NoError(t, err)
		test(t, cluster{client, lab, hand})
	})
}

// heldTask is a task on pve2 that runs until the test ends it, and the wait for it.
type heldTask struct {
	release, cancel func()
	isRunning       func() bool
	began           time.Time
	done            chan struct{}
	result          proxmox.TaskResult
	err             error
}

// hold starts a task with a fault, and waits for it in the background.
func (c cluster) hold(t *testing.T, vmid int, fault pvelab.TaskFault) *heldTask {
	t.Helper()
	fault.ID, fault.Hold = strconv.Itoa(vmid), true
	id := labtest.InjectTask(t, c.lab, fault)
	var text string
	pvetest.NoError(t, c.hand.Call(t.Context(), http.MethodPost, "/nodes/pve2/qemu", byhand.Params{"vmid": vmid, "pool": "terraform"}, &text))
	upid, err := codec.ParseUPID(text)
	pvetest.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	task := &heldTask{release: func() { c.lab.Faults().Release(id) }, cancel: cancel, done: make(chan struct{})}
	task.began, task.isRunning = time.Now(), func() bool {
		var state struct{ Status string }
		pvetest.NoError(t, c.hand.Call(t.Context(), http.MethodGet, "/nodes/pve2/tasks/"+text+"/status", nil, &state))
		return state.Status == "running"
	}
	go func() {
		defer close(task.done)
		task.result, task.err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{WhileOnline: true})
	}()
	return task
}

// crowd holds nine tasks, which start one after another.
func (c cluster) crowd(t *testing.T) (tasks []*heldTask) {
	t.Helper()
	for i := range 9 {
		tasks = append(tasks, c.hold(t, 20100+i, pvelab.TaskFault{}))
		time.Sleep(oddPause)
	}
	return tasks
}

// end ends the task, and returns how much later its wait ends.
func (h *heldTask) end(t *testing.T) time.Duration {
	t.Helper()
	for h.release(); h.isRunning(); time.Sleep(5 * time.Millisecond) {
		if h.isOver() {
			t.Fatalf("the wait has ended before the task: %+v, %v", h.result, h.err)
		}
	}
	ended := time.Now()
	<-h.done
	return time.Since(ended)
}

func (h *heldTask) isOver() bool {
	select {
	case <-h.done:
		return true
	default:
		return false
	}
}

func (c cluster) callsDuring(wait time.Duration) map[string]int {
	before := c.lab.Counters().Snapshot()
	time.Sleep(wait)
	return c.lab.Counters().Snapshot().Sub(before).Requests
}

func TestWaitersShareOneList(t *testing.T) {
	t.Parallel()
	for _, token := range []string{"full", "least"} {
		onFakeClock(t, token, func(t *testing.T, c cluster) {
			tasks := c.crowd(t)
			calls := c.callsDuring(time.Second)
			if calls[listCalls] > 11 || calls[statusCalls] > len(tasks) {
				t.Errorf("%s: got %v in a second, want the polls of one task and one status each", token, calls)
			}
			time.Sleep(10 * time.Second)
			if calls = c.callsDuring(time.Minute); calls[listCalls] != 0 {
				t.Errorf("%s: got %v, want no list for tasks that are rarely polled", token, calls)
			}
		})
	}
}

func TestFewTasksArePolledByStatus(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "full", func(t *testing.T, c cluster) {
		for _, task := range c.crowd(t) {
			task.end(t)
		}
		before := c.lab.Counters().Snapshot()
		c.hold(t, 20000, pvelab.TaskFault{})
		c.hold(t, 20001, pvelab.TaskFault{})
		time.Sleep(time.Second + oddPause)
		if calls := c.lab.Counters().Snapshot().Sub(before).Requests; calls[listCalls] != 0 || calls[statusCalls] != 2*11 {
			t.Errorf("got %v, want a status of each at once and after every 100 ms", calls)
		}
	})
}

// TestEndAmongManyIsNoticedInTime holds a task among others to the bounds of a lone one.
func TestEndAmongManyIsNoticedInTime(t *testing.T) {
	t.Parallel()
	for held := time.Millisecond; held < 15*time.Second; held += oddPause + held/4 {
		onFakeClock(t, "full", func(t *testing.T, c cluster) {
			c.crowd(t)
			task := c.hold(t, 20000, pvelab.TaskFault{})
			time.Sleep(held)
			late := task.end(t)
			if takes := time.Since(task.began) - late; late > min(time.Second, max(100*time.Millisecond, takes/12)) || task.err != nil {
				t.Errorf("a task of %v is noticed %v late, with the error %v", takes, late, task.err)
			}
		})
	}
}

func TestResultsAmongMany(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "full", func(t *testing.T, c cluster) {
		others := c.crowd(t)
		failing := c.hold(t, 20000, pvelab.TaskFault{Exit: "disk full"})
		warning := c.hold(t, 20001, pvelab.TaskFault{Warnings: []string{"odd"}})
		time.Sleep(10 * oddPause)
		failing.end(t)
		if failed, ok := errors.AsType[*apierrors.TaskError](failing.err); !ok || failed.ExitStatus != "disk full" || len(failed.Log) == 0 {
			t.Errorf("got %v, want the task's error and log", failing.err)
		}
		if warning.end(t); warning.err != nil || warning.result.Warnings != 1 {
			t.Errorf("got %+v, %v; want a warning", warning.result, warning.err)
		}

		// Waiters are canceled while a list is under way.
		labtest.Inject(t, c.lab, pvelab.Fault{Path: "/nodes/pve2/tasks", Delay: 200 * time.Millisecond, Times: -1})
		time.Sleep(4 * oddPause)
		for _, task := range others[4:] {
			task.cancel()
			synctest.Wait()
			if _, ok := errors.AsType[*apierrors.InterruptedError](task.err); !task.isOver() || !ok {
				t.Errorf("got %v, want the wait to be interrupted at once", task.err)
			}
		}
		if others[0].end(t); others[0].err != nil {
			t.Errorf("a waiter that was not canceled got %v", others[0].err)
		}

		pvetest.NoError(t, c.lab.Faults().NodeOffline("pve2"))
		for _, task := range others[1:4] {
			if <-task.done; apierrors.OfflineNode(task.err) != "pve2" {
				t.Errorf("got %v, want the offline node", task.err)
			}
		}
	})
}

// TestListIsNeverTheResult lets the list fail in each way. No wait may end early, or over a second late.
func TestListIsNeverTheResult(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]pvelab.Fault{
		"forbidden": {Status: http.StatusForbidden, Text: "Permission check failed"},
		"timed out": {Status: 596, Text: "Connection timed out"},
		"lost":      {Drop: pvelab.DropAfter},
		"hanging":   {Hold: true},
	} {
		onFakeClock(t, "full", func(t *testing.T, c cluster) {
			fault.Path, fault.Times = "/nodes/pve2/tasks", -1
			labtest.Inject(t, c.lab, fault)
			for _, task := range c.crowd(t) {
				time.Sleep(7 * oddPause)
				if late := task.end(t); late > time.Second || task.err != nil {
					t.Errorf("%s: the end is noticed %v late, with the error %v", name, late, task.err)
				}
			}
		})
	}
}

func TestEndOfOrphanedTaskIsNoticed(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "full", func(t *testing.T, c cluster) {
		others := c.crowd(t)
		task := c.hold(t, 20000, pvelab.TaskFault{Orphaned: true})
		time.Sleep(oddPause)
		if late := task.end(t); late > time.Second || task.err != nil {
			t.Errorf("the end is noticed %v late, with the error %v", late, task.err)
		}
		for _, want := range []int{len(others) + 1, len(others)} {
			if running, err := c.Tasks.Running(t.Context(), "pve2", ""); err != nil || len(running) != want {
				t.Errorf("the node lists %d tasks as running, want %d (%v)", len(running), want, err)
			}
			time.Sleep(10 * time.Second) // A round of pvestatd.
		}
	})
}

func TestConcurrentClonesShareTheirSource(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "full", func(t *testing.T, c cluster) {
		wantReads := func(when string, want int) {
			t.Helper()
			before := c.lab.Counters().Snapshot()
			_, err := c.View.VMConfig(t.Context(), "pve1", 9000)
			if got := c.lab.Counters().Snapshot().Sub(before).Total; err != nil || got != want {
				t.Errorf("%s: %d reads, want %d (%v)", when, got, want, err)
			}
		}
		await := func(path string, params byhand.Params) {
			t.Helper()
			var text string
			pvetest.NoError(t, c.hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/qemu/9000/"+path, params, &text))
			upid, err := codec.ParseUPID(text)
			pvetest.NoError(t, err)
			_, err = c.Tasks.Wait(t.Context(), upid, proxmox.WaitOptions{})
			pvetest.NoError(t, err)
		}
		first, second := c.View.KeepSource(guestconfig.KindVM, "pve1", 9000), c.View.KeepSource(guestconfig.KindVM, "pve1", 9000)
		wantReads("at first", 1)
		await("clone", byhand.Params{"newid": 20000})
		first()
		wantReads("after another clone", 0)
		await("config", byhand.Params{"cores": 3})
		wantReads("after a change of the source", 1)
		time.Sleep(time.Minute)
		wantReads("after a minute", 1)
		second()
		wantReads("after the last clone", 1)
	})
}

func TestChecksOfNewVMIDsShareTheQuorumCheck(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "full", func(t *testing.T, c cluster) {
		for i, step := range []struct {
			check  func(context.Context, int) (bool, error)
			after  time.Duration
			checks int
		}{
			{c.Cluster.VMIDAvailable, 0, 1},
			{c.Cluster.VMIDAvailable, time.Second, 0},
			{c.Cluster.VMIDFree, time.Second, 1},
			{c.Cluster.VMIDAvailable, 6 * time.Second, 1},
		} {
			time.Sleep(step.after)
			before := c.lab.Counters().Snapshot()
			free, err := step.check(t.Context(), 20000)
			calls := c.lab.Counters().Snapshot().Sub(before).Requests
			if !free || err != nil || calls["GET /cluster/status"] != step.checks || calls["GET /cluster/nextid"] != 1 {
				t.Errorf("step %d: got %t, %v after %v; want %d checks of the quorum", i, free, err, calls, step.checks)
			}
		}
	})
}
