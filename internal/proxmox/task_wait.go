package proxmox

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
)

// Task polling starts fast, because most tasks take less than a second, and then slows down. The
// end of a task is noticed within a quarter of a second during its first three seconds, and after
// that within a twelfth of its duration.
const (
	firstPoll   = 100 * time.Millisecond
	pollShare   = 12
	shortPoll   = time.Second
	longPoll    = 2 * time.Second
	longTask    = time.Minute
	logInterval = 4 * time.Second
	// silentTask is how long a task may log nothing before the wait itself is reported.
	silentTask = 10 * time.Second
	// logTail is the number of log lines reported for a failed task.
	logTail = 20
	// logPage is the number of log lines read at once for progress.
	logPage = 500
)

// WaitOptions configures [TaskService.Wait].
type WaitOptions struct {
	// Progress receives new lines of the task's log every few seconds or, if there are none, a line
	// on the wait. It may be nil.
	Progress func(line string)
	// ReadLog requests the log of a task that ends OK. PVE does not count every error as a warning.
	ReadLog bool
	// WhileOnline ends the wait when the task's node goes offline. It is for a node that is not the guest's own.
	WhileOnline bool
}

// waiter polls one task.
type waiter struct {
	tasks *TaskService
	watch *taskWatch
	upid  codec.UPID
	WaitOptions

	start   time.Time
	lastLog time.Time
	// lastReport is when Progress was last called.
	lastReport time.Time
	// lines is the number of log lines reported so far.
	lines int
}

// Wait polls until the task ends. A failure is returned as a [*apierrors.TaskError] with the end of
// the log; a task with warnings counts as successful. If the context ends first, Wait returns an
// [*apierrors.InterruptedError] and the task keeps running. Wait tolerates lost connections, 5xx
// responses and node restarts until the context ends, so give it a deadline.
func (s *TaskService) Wait(ctx context.Context, upid codec.UPID, o WaitOptions) (TaskResult, error) {
	now := s.c.Clock.Now()
	w := &waiter{tasks: s, watch: s.c.watches.of(upid.Node), upid: upid, WaitOptions: o, start: now, lastLog: now, lastReport: now}
	defer s.c.View.dropTask(upid)
	defer w.watch.setWatched(w, false)
	if upid.Type == taskCreateContainer { // It unpacks a whole system, and each status call takes CPU time from that.
		w.watch.setWatched(w, true)
	}
	if upid.Type == taskCreateContainer || w.watch.isSlow(upid.Type) {
		if err := w.rest(ctx); err != nil {
			return TaskResult{}, &apierrors.InterruptedError{UPID: upid, Err: err}
		}
	}
	for {
		status, err := s.Status(ctx, upid)
		switch {
		case err == nil && !status.Running:
			w.flush(ctx)
			return w.finish(ctx, status.ExitStatus)
		case ctx.Err() != nil:
			return TaskResult{}, &apierrors.InterruptedError{UPID: upid, Err: ctx.Err()}
		case err != nil && !apierrors.CanKeepPolling(err), o.WhileOnline && apierrors.OfflineNode(err) != "":
			return TaskResult{}, fmt.Errorf("while waiting for task %s: %w", upid, err)
		}
		w.watch.setWatched(w, err == nil && w.gainsFromLists())
		w.progress(ctx)
		if err := w.rest(ctx); err != nil {
			return TaskResult{}, &apierrors.InterruptedError{UPID: upid, Err: err}
		}
	}
}

// rest returns when the task's status is due: after one pause, or after more while the lists that it
// shares with other waiters show the task as running.
func (w *waiter) rest(ctx context.Context) error {
	clock := w.tasks.c.Clock
	seen := clock.Now()
	due := seen.Add(listTrust)
	for pause := w.pauseAfter(seen); ; {
		if err := clock.Sleep(ctx, pause); err != nil {
			return err
		}
		list := w.sharedList(ctx, seen, due)
		if !list.upids[w.upid.String()] {
			return ctx.Err()
		}
		w.watch.setWatched(w, true)
		// The pause counts from the list, so the waiters fall into step, and none waits longer than alone.
		seen = list.at
		now := clock.Now()
		pause = max(0, min(seen.Add(w.pauseAfter(seen)).Sub(now), due.Sub(now)))
	}
}

// sharedList returns a list that arrives between two times, or an empty one.
func (w *waiter) sharedList(ctx context.Context, after, before time.Time) runningTasks {
	left := before.Sub(w.tasks.c.Clock.Now())
	if left <= 0 || !w.gainsFromLists() {
		return runningTasks{}
	}
	read := w.watch.listAfter(ctx, w.tasks, w.upid.Node, after)
	if read == nil {
		return runningTasks{}
	}
	ctx, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	list, _ := sharedread.Await[runningTasks](ctx, read)
	return list
}

// gainsFromLists reports whether the task has outlasted a pause, and is still polled at least twice as
// often as its status has to be read anyway.
func (w *waiter) gainsFromLists() bool {
	now := w.tasks.c.Clock.Now()
	return now.Sub(w.start) >= firstPoll && w.pauseAfter(now) <= listTrust/2
}

// pauseAfter returns the delay between a poll and the next, which grows with the task's duration.
func (w *waiter) pauseAfter(poll time.Time) time.Duration {
	taken, longest := poll.Sub(w.start), shortPoll
	if taken >= longTask {
		longest = longPoll
	}
	return min(longest, max(firstPoll, taken/pollShare))
}

// progress reports new log lines, if there is a callback and the log was not read recently.
func (w *waiter) progress(ctx context.Context) {
	if w.Progress == nil || w.tasks.c.Clock.Now().Sub(w.lastLog) < logInterval {
		return
	}
	now, before := w.tasks.c.Clock.Now(), w.lines
	w.lastLog = now
	w.reportLines(ctx)
	switch {
	case w.lines > before:
		w.lastReport = now
	case now.Sub(w.lastReport) >= silentTask:
		w.lastReport = now
		w.Progress(fmt.Sprintf("still waiting for task %s after %s", w.upid, now.Sub(w.start).Round(time.Second)))
	}
}

// flush reports the last lines of a task that ran long enough to report progress.
func (w *waiter) flush(ctx context.Context) {
	if w.Progress != nil && w.lines > 0 {
		w.reportLines(ctx)
	}
}

// reportLines reports new log lines. It ignores read errors, because progress is optional.
func (w *waiter) reportLines(ctx context.Context) {
	lines, _, err := w.tasks.Log(ctx, w.upid, w.lines, logPage)
	if err != nil {
		return
	}
	w.lines += len(lines)
	for _, line := range lines {
		w.Progress(line)
	}
}

func (w *waiter) finish(ctx context.Context, exitStatus string) (TaskResult, error) {
	result := TaskResult{UPID: w.upid, ExitStatus: exitStatus}
	failures := failureLogOf(ctx)
	if exitStatus != "OK" || w.ReadLog || failures.needsLogOf(w.upid) {
		result.Log, _ = w.tasks.ReadLog(ctx, w.upid) // The exit status is known without it.
	}
	count, warned := strings.CutPrefix(exitStatus, "WARNINGS: ")
	if exitStatus != "OK" && !warned {
		for i, line := range result.Log {
			result.Log[i] = withoutQEMUArguments(line)
		}
		return TaskResult{}, &apierrors.TaskError{UPID: w.upid, ExitStatus: withoutQEMUArguments(exitStatus), Log: result.Log, LogTail: result.Log.Tail()}
	}
	failures.add(w.upid, result.Log)
	w.tasks.recordStop(w.upid)
	if !warned {
		return result, nil
	}
	result.Warnings = 1
	if n, err := strconv.Atoi(count); err == nil {
		result.Warnings = n
	}
	return result, nil
}
