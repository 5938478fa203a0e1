package pvelab

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

var (
	// errInterrupted ends the sleep of a task that was stopped.
	errInterrupted = errors.New("received interrupt")
	// errTaskLost ends the sleep of a task whose node went down. The worker returns immediately,
	// without cleaning up.
	errTaskLost = errors.New("unexpected status")
)

const (
	statusOK = "OK"
	// stopTimeout is how long PVE waits for a stopped worker to exit.
	stopTimeout = 5 * time.Second
)

// taskStore holds all tasks, running and finished, and allocates process IDs.
type taskStore struct {
	mu       sync.Mutex
	boot     time.Time
	lastPID  int
	all      map[string]*task
	started  []*task
	finished []*task
	// unnoticed are the orphaned tasks that have ended, and are still listed as running.
	unnoticed []*task
	workers   sync.WaitGroup
}

func newTaskStore() *taskStore {
	return &taskStore{boot: time.Now().Add(-time.Hour), lastPID: 1000, all: map[string]*task{}}
}

// task is a PVE worker. Its function runs in its own goroutine, without the lab's lock.
type task struct {
	lab                       *Lab
	ctx                       context.Context //nolint:containedctx // ends when the task is stopped.
	cancel                    context.CancelCauseFunc
	upid, node, typ, id, user string
	pid, pstart               int
	start                     time.Time
	done                      chan struct{}
	plan                      *taskPlan
	instant                   bool

	mu       sync.Mutex
	log      []string
	warnings int
	held     bool
	// exit is empty while the task runs.
	exit string
	end  time.Time
}

// startTask forks a worker on a node and returns its UPID. The worker's error becomes the exit
// status, and "TASK ERROR: …" in the log. The caller must hold the lab's lock. If c is nil, the
// task belongs to root.
func (l *Lab) startTask(c *call, node, typ, id string, run func(t *task) error) string {
	return l.startPreparedTask(c, node, typ, id, run, func(*task) {})
}

// startPreparedTask is startTask for a call that has already changed something. undo takes that back
// if a fault fails the task before its work, as the worker's own cleanup would.
func (l *Lab) startPreparedTask(c *call, node, typ, id string, run func(t *task) error, undo func(t *task)) string {
	user, instant := rootUser, false
	if c != nil {
		user, instant = c.auth.id(), c.instant
	}
	t := l.tasks.add(&task{
		lab: l, node: node, typ: typ, id: id, user: user,
		start: l.clock.Now(), done: make(chan struct{}), instant: instant,
	})
	t.plan = l.faults.matchTask(t)
	l.tasks.workers.Go(func() { t.work(run, undo) })
	return t.upid
}

func (s *taskStore) add(t *task) *task {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.archiveUnnoticed(t.node)
	s.lastPID += 3
	t.pid = s.lastPID
	t.pstart = int(time.Since(s.boot)/(10*time.Millisecond)) + s.lastPID
	t.upid = fmt.Sprintf("UPID:%s:%08X:%08X:%08X:%s:%s:%s:",
		t.node, t.pid, t.pstart, t.start.Unix(), t.typ, t.id, t.user)
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	s.all[t.upid] = t
	s.started = append(s.started, t)
	return t
}

// work runs the worker and records its exit status.
func (t *task) work(run func(t *task) error, undo func(t *task)) {
	defer t.cancel(nil)
	err := t.plan.begin(t)
	if err == nil {
		err = run(t)
		if err == nil {
			err = t.plan.finish(t)
		}
	} else if !t.isLost() && !t.plan.isKilled() {
		undo(t)
	}
	if t.isLost() {
		err = errTaskLost
	}
	t.lab.tasks.retire(t, err)
	close(t.done)
}

// retire ends a task and, unless it is orphaned, adds it to the finished list.
func (s *taskStore) retire(t *task, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.recordExit(err)
	s.unnoticed = append(s.unnoticed, t)
	if !t.plan.isOrphaned() {
		s.archiveUnnoticed(t.node)
	}
}

// archiveUnnoticed moves a node's ended tasks to the finished list. The caller must hold the store's lock.
func (s *taskStore) archiveUnnoticed(node string) {
	s.unnoticed = slices.DeleteFunc(s.unnoticed, func(t *task) bool {
		if t.node == node {
			s.finished = append(s.finished, t)
		}
		return t.node == node
	})
}

// updateLists is pvestatd's check for tasks whose end nobody has noticed.
func (s *taskStore) updateLists() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finished, s.unnoticed = append(s.finished, s.unnoticed...), nil
}

// recordExit writes the last log line, which is PVE's only record of an exit status.
func (t *task) recordExit(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = t.lab.clock.Now()
	switch {
	case errors.Is(err, errTaskLost):
		t.exit = errTaskLost.Error()
	case err != nil:
		t.exit = strings.ReplaceAll(strings.TrimSuffix(err.Error(), "\n"), "\n", " ")
		t.log = append(t.log, "TASK ERROR: "+t.exit)
	case t.warnings > 0:
		t.exit = "WARNINGS: " + strconv.Itoa(t.warnings)
		t.log = append(t.log, "TASK "+t.exit)
	default:
		t.exit = statusOK
		t.log = append(t.log, "TASK OK")
	}
}

// logf adds lines to the task's log.
func (t *task) logf(format string, a ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.log = append(t.log, strings.Split(fmt.Sprintf(format, a...), "\n")...)
}

// warnf adds a "WARN: …" line; a task with warnings ends as "WARNINGS: n".
func (t *task) warnf(format string, a ...any) {
	t.logf("WARN: "+format, a...)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.warnings++
}

// sleep waits for a simulated duration, during which the task can be held or stopped. Its error is
// errInterrupted or errTaskLost.
func (t *task) sleep(d time.Duration) error {
	if err := t.plan.hold(t); err != nil {
		return err
	}
	return t.pause(d)
}

// pause is like sleep, but a fault cannot hold the task.
func (t *task) pause(d time.Duration) error {
	if t.instant {
		return nil
	}
	if t.lab.clock.Sleep(t.ctx, d) != nil {
		return context.Cause(t.ctx)
	}
	return nil
}

// isLost reports whether the task's node went down.
func (t *task) isLost() bool { return errors.Is(context.Cause(t.ctx), errTaskLost) }

// running reports whether the task is still running and, if not, its exit status.
func (t *task) running() (bool, string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.exit == "", t.exit
}

// await waits for a task for at most the simulated duration d, releasing the lab's lock meanwhile.
// done is false if the task is still running.
func (c *call) await(upid string, d time.Duration) (exit string, done bool) {
	t, _ := c.lab.tasks.find(c.node, upid)
	if t == nil {
		return "", false
	}
	c.lab.mu.Unlock()
	defer c.lab.mu.Lock()
	timer := time.NewTimer(c.lab.clock.scale(d))
	defer timer.Stop()
	select {
	case <-t.done:
		_, exit = t.running()
		return exit, true
	case <-timer.C:
		return "", false
	}
}

// stopTasks cancels all workers and waits for them.
func (l *Lab) stopTasks() {
	l.tasks.mu.Lock()
	for _, t := range l.tasks.started {
		t.cancel(errTaskLost)
	}
	l.tasks.mu.Unlock()
	l.tasks.workers.Wait()
}

// loseTasks cancels the workers of a node that went down.
func (s *taskStore) loseTasks(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.started {
		if t.node == node {
			t.cancel(errTaskLost)
		}
	}
}

// find returns a node's task, or nil if there is none. The second result is false if upid is not a
// valid UPID.
func (s *taskStore) find(node, upid string) (*task, bool) {
	if !upidRE.MatchString(upid) {
		return nil, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.all[upid]
	if t == nil || t.node != node {
		return nil, true
	}
	return t, true
}

var upidRE = regexp.MustCompile(`^UPID:([a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?):([0-9A-Fa-f]{8}):` +
	`([0-9A-Fa-f]{8,9}):([0-9A-Fa-f]{8}):([^:\s/]+):([^:\s/]*):([^:\s/]+):$`)
