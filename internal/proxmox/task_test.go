package proxmox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

const (
	startUPID   = "UPID:pve1:0000265B:000410E6:6B0CC0E4:qmstart:110:root@pam!lab:"
	startStatus = "GET /nodes/pve1/tasks/" + startUPID + "/status"
	startLog    = "GET /nodes/pve1/tasks/" + startUPID + "/log"
)

func upid(t *testing.T, s string) codec.UPID {
	t.Helper()
	u, err := codec.ParseUPID(s)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// taskResponse returns a task status response, as recorded from PVE.
func taskResponse(exit string) reply {
	status := `"status":"running"`
	if exit != "" {
		status = fmt.Sprintf(`"status":"stopped","exitstatus":%q`, exit)
	}
	return data(`{"upid":"` + startUPID + `","id":"110","type":"qmstart","node":"pve1","pid":9819,"pstart":266470,"starttime":1795997924,"user":"root@pam","tokenid":"lab",` + status + `}`)
}

func logAnswer(total int, lines ...string) reply {
	entries := make([]string, len(lines))
	for i, line := range lines {
		entries[i] = fmt.Sprintf(`{"n":%d,"t":%q}`, i+1, line)
	}
	return data(fmt.Sprintf(`[%s],"total":%d`, strings.Join(entries, ","), total))
}

func TestWait(t *testing.T) {
	t.Parallel()
	running := taskResponse("")
	tests := map[string]struct {
		status   []reply
		log      []reply
		warnings int
		failure  string
		tail     []string
		polls    int
		logs     int
	}{
		"at once":       {[]reply{taskResponse("OK")}, nil, 0, "", nil, 1, 0},
		"after polling": {[]reply{running, running, taskResponse("OK")}, nil, 0, "", nil, 3, 0},
		"warnings":      {[]reply{running, taskResponse("WARNINGS: 1")}, []reply{logAnswer(2, "WARN: no efidisk configured! Using temporary efivars disk.", "TASK WARNINGS: 1")}, 1, "", []string{"WARN: no efidisk configured! Using temporary efivars disk.", "TASK WARNINGS: 1"}, 2, 1},
		"failure":       {[]reply{taskResponse("volume 'local:110/vm-110-disk-0.raw' does not exist")}, []reply{logAnswer(1, "TASK ERROR: volume 'local:110/vm-110-disk-0.raw' does not exist")}, 0, "volume 'local:110/vm-110-disk-0.raw' does not exist", []string{"TASK ERROR: volume 'local:110/vm-110-disk-0.raw' does not exist"}, 1, 1},
		"long log":      {[]reply{taskResponse("received interrupt")}, []reply{logAnswer(3, "first"), logAnswer(3, "last", "TASK ERROR: received interrupt")}, 0, "received interrupt", []string{"first", "last", "TASK ERROR: received interrupt"}, 1, 2},
		"no log":        {[]reply{taskResponse("received interrupt")}, []reply{failure(403, "Permission check failed (/nodes/pve1, Sys.Audit)")}, 0, "received interrupt", nil, 1, 1},
		"a restart of the node": {[]reply{
			running, lost(), lost(), lost(), lost(), lost(), lost(), failure(595, "Connection refused"), failure(596, "Connection timed out"),
			failure(500, "unexpected end of file"), taskResponse("OK"),
		}, nil, 0, "", nil, 11, 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pve := newRecordedPVE(t).on(startStatus, test.status...).on(startLog, test.log...)
			result, err := pve.client(t).Tasks.Wait(t.Context(), upid(t, startUPID), WaitOptions{})
			failed, ok := errors.AsType[*apierrors.TaskError](err)
			tail := []string(result.Log)
			if ok {
				tail = failed.LogTail
			}
			if test.failure == "" && err != nil || test.failure != "" && (failed == nil || failed.ExitStatus != test.failure) {
				t.Errorf("error %v", err)
			}
			if result.Warnings != test.warnings || !slices.Equal(tail, test.tail) {
				t.Errorf("%d warnings, log %q", result.Warnings, tail)
			}
			if polls, logs := pve.count(startStatus), pve.count(startLog); polls != test.polls || logs != test.logs {
				t.Errorf("%d polls and %d reads of the log", polls, logs)
			}
		})
	}
}

// TestWholeLogIsRead buries a warning under the progress that Ceph reports, and a long log's cause
// of failure under its progress.
func TestWholeLogIsRead(t *testing.T) {
	t.Parallel()
	const warning = "WARN: Could not remove disk 'ceph:vm-110-disk-0', check manually: cfs-lock 'storage-ceph' error: got lock request timeout"
	lines := []string{"trying to acquire cfs lock 'storage-ceph' ...", warning}
	for i := range 30 {
		lines = append(lines, fmt.Sprintf("step %d", i))
	}
	for i := range 100 {
		lines = append(lines, fmt.Sprintf("Removing image: %d%% complete...", i), "transferred 1.0 MiB of 4.0 MiB (25.00%)", "drive-scsi0: transferred 0.0 B of 4.0 MiB (0.00%) in 0s")
	}
	lines = append(lines, "Removing image: 100% complete...done.")
	wait := func(exit string) (TaskResult, error) {
		pve := newRecordedPVE(t).on(startStatus, taskResponse(exit)).on(startLog, logAnswer(len(lines), lines[:50]...), logAnswer(len(lines), lines[50:]...))
		result, err := pve.client(t).Tasks.Wait(t.Context(), upid(t, startUPID), WaitOptions{})
		if start := pve.last(t, startLog).params.Get("start"); start != "50" {
			t.Errorf("the second page starts at line %s", start)
		}
		return result, err
	}
	result, err := wait("WARNINGS: 1")
	if err != nil || !slices.Equal(result.Log.Warnings(), []string{warning}) || !slices.Equal(result.Log.Volumes().NotDeleted, []string{"ceph:vm-110-disk-0"}) {
		t.Errorf("got %q, %v", result.Log, err)
	}
	var failed *apierrors.TaskError
	if _, err = wait("x"); !errors.As(err, &failed) || !slices.Equal(failed.LogTail, lines[12:32]) {
		t.Errorf("got %#v", err)
	}
}

func TestWaitStopsOnPermanentError(t *testing.T) {
	t.Parallel()
	for name, response := range map[string]reply{
		"unknown task": {status: 400, text: "Parameter verification failed.", params: map[string]string{"upid": "no such task"}},
		"unauthorized": failure(401, "Authentication failed!"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pve := newRecordedPVE(t).on(startStatus, taskResponse(""), response)
			_, err := pve.client(t).Tasks.Wait(t.Context(), upid(t, startUPID), WaitOptions{})
			if err == nil || errors.As(err, new(*apierrors.InterruptedError)) || pve.count(startStatus) != 2 {
				t.Errorf("%v after %d polls", err, pve.count(startStatus))
			}
		})
	}
}

func TestWaitIsInterrupted(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(startStatus, taskResponse(""))
	ctx, cancel := context.WithCancel(t.Context())
	clock := newFakeClock()
	clock.onWake = func(n int) {
		if n == 3 {
			cancel()
		}
	}
	_, err := pve.client(t, func(o *Options) { o.Clock = clock }).Tasks.Wait(ctx, upid(t, startUPID), WaitOptions{})
	interrupted, isInterrupted := errors.AsType[*apierrors.InterruptedError](err)
	if !isInterrupted || interrupted.UPID.String() != startUPID || !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
	if n := pve.count(startStatus); n != 3 {
		t.Errorf("%d polls before it was cancelled", n)
	}
}

// TestPollingSlowsDown checks the trade-off between how late a task's end is noticed and how often
// it is polled. Short tasks make up most of a guest's time, and each poll needs its own connection.
func TestPollingSlowsDown(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	pve := newRecordedPVE(t)
	for takes, want := range map[time.Duration]struct {
		late  time.Duration
		polls int
	}{
		0:                      {0, 1},
		300 * time.Millisecond: {0, 4},
		350 * time.Millisecond: {50 * time.Millisecond, 5},
		time.Second:            {0, 11},
		3 * time.Second:        {250 * time.Millisecond, 25},
		20 * time.Second:       {time.Second, 50},
		10 * time.Minute:       {2 * time.Second, 360},
	} {
		if late, polls := waited(t, pve, takes); late > want.late || polls > want.polls {
			t.Errorf("a task of %v is noticed %v late after %d polls", takes, late, polls)
		}
	}
	for takes := time.Duration(0); takes < 2*time.Minute; takes += 37 * time.Millisecond {
		late, _ := waited(t, pve, takes)
		bound := min(longPoll, max(100*time.Millisecond, takes/10))
		if takes < longTask {
			bound = min(bound, time.Second)
		}
		if late > bound || takes <= 3*time.Second && late > 250*time.Millisecond {
			t.Errorf("a task of %v is noticed %v late", takes, late)
		}
	}
}

// waited returns how late a task's end is noticed, and after how many polls.
func waited(t *testing.T, pve *recordedPVE, takes time.Duration) (late time.Duration, polls int) {
	t.Helper()
	clock := newFakeClock()
	c := pve.client(t, func(o *Options) {
		o.Clock = clock
		o.WrapTransport = func(http.RoundTripper) http.RoundTripper {
			return answering(func(*http.Request) (*http.Response, error) {
				polls++
				response := taskResponse("OK")
				if clock.Now().Sub(newFakeClock().now) < takes {
					response = taskResponse("")
				}
				return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"data":` + response.data + `}`))}, nil
			})
		}
	})
	if _, err := c.Tasks.Wait(t.Context(), upid(t, startUPID), WaitOptions{}); err != nil {
		t.Fatal(err)
	}
	return clock.Now().Sub(newFakeClock().now) - takes, polls
}

type answering func(*http.Request) (*http.Response, error)

func (f answering) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

func TestProgressIsSparse(t *testing.T) {
	t.Parallel()
	statuses := slices.Repeat([]reply{taskResponse("")}, 40)
	pve := newRecordedPVE(t).on(startStatus, append(statuses, taskResponse("OK"))...).
		on(startLog, logAnswer(2, "create full clone", "10% done"), logAnswer(3, "50% done"), logAnswer(4, "TASK OK"))
	var told []string
	_, err := pve.client(t).Tasks.Wait(t.Context(), upid(t, startUPID), WaitOptions{Progress: func(line string) { told = append(told, line) }})
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"create full clone", "10% done", "50% done", "TASK OK"}; !slices.Equal(told, want) {
		t.Errorf("got progress lines %q, want %q", told, want)
	}
	if n := pve.count(startLog); n != 3 {
		t.Errorf("the log was read %d times in 41 polls", n)
	}
	if got := pve.last(t, startLog).params.Get("start"); got != "3" {
		t.Errorf("the last read began at line %s", got)
	}
}

func TestSilentTaskIsReported(t *testing.T) {
	t.Parallel()
	statuses := slices.Repeat([]reply{taskResponse("")}, 55)
	pve := newRecordedPVE(t).on(startStatus, append(statuses, taskResponse("OK"))...).on(startLog, logAnswer(1, "no content"))
	var told []string
	_, err := pve.client(t).Tasks.Wait(t.Context(), upid(t, startUPID), WaitOptions{Progress: func(line string) { told = append(told, line) }})
	if err != nil || len(told) != 2 || !strings.HasPrefix(told[1], "still waiting for task "+startUPID) {
		t.Errorf("a task that is silent for half a minute: got %q, %v; want two reports of the wait", told, err)
	}
}

func TestTaskLogAndList(t *testing.T) {
	t.Parallel()
	const list = "GET /nodes/pve1/tasks"
	pve := newRecordedPVE(t).
		on(startLog, logAnswer(1, "no content"), data(`{"n":1,"t":"unable to open file"}`)).
		on(list, data(`[{"upid":"`+startUPID+`","id":"110","type":"qmstart","node":"pve1","pid":1,"pstart":2,"saved":"0","starttime":1795997924,"status":"RUNNING","user":"root@pam!lab"},
			{"upid":"`+startUPID+`","id":"110","type":"qmstart","node":"pve1","pid":1,"pstart":2,"starttime":1795997924,"endtime":1795997934,"status":"received interrupt","user":"root@pam"}],"total":309`))
	c := pve.client(t)
	for _, what := range []string{"an empty log", "the log of a task that PVE 8 does not know"} {
		if lines, total, err := c.Tasks.Log(t.Context(), upid(t, startUPID), 0, 50); len(lines) != 0 || total != 0 || err != nil {
			t.Errorf("%s: %q of %d (%v)", what, lines, total, err)
		}
	}
	tasks, err := c.Tasks.List(t.Context(), "pve1", TaskFilter{VMID: 110, TypeFilter: "qmstart", Since: time.Unix(1795997906, 0), Limit: 5})
	if err != nil || len(tasks) != 2 || !tasks[0].Running || tasks[0].Status != "" || tasks[1].Running ||
		tasks[1].Status != "received interrupt" || !tasks[1].End.Equal(time.Unix(1795997934, 0)) || tasks[0].UPID.Type != "qmstart" {
		t.Errorf("tasks %+v (%v)", tasks, err)
	}
	if got := pve.last(t, list).params.Encode(); got != "limit=5&since=1795997906&source=all&typefilter=qmstart&vmid=110" {
		t.Errorf("got unexpected parameters %s", got)
	}
}

// TestLockTimeoutInSuccessfulTaskLowersTheLimit runs two tasks at once, of which one logs a timeout.
func TestLockTimeoutInSuccessfulTaskLowersTheLimit(t *testing.T) {
	t.Parallel()
	for line, wantLimited := range map[string]bool{"can't lock file '/var/lock/pve-manager/pve-storage-thin' - got timeout": true, "all is well": false} {
		c := newRecordedPVE(t).on(startStatus, taskResponse("OK")).on(startLog, logAnswer(2, line, "TASK OK")).client(t)
		at := limiter.Site{Storages: []string{"thin"}}
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		err := c.RunHeavy(t.Context(), at, func(context.Context) error {
			err := c.RunHeavy(t.Context(), at, func(ctx context.Context) error { //nolint:contextcheck // It is a second task, not a part of the first.
				_, err := c.Tasks.Wait(ctx, upid(t, startUPID), WaitOptions{ReadLog: true})
				return err
			})
			// Only a task that has to wait notices that its context has ended.
			if limited := c.RunHeavy(canceled, at, func(context.Context) error { return nil }) != nil; limited != wantLimited {
				t.Errorf("after %q a second task waits: %t", line, limited)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}
