package proxmox

import (
	"context"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/sharedread"
)

// Those who wait for several tasks on one node share a read of its running tasks. pveproxy serves that
// from one small file, whereas each status call occupies one of pvedaemon's few workers and ends its
// connection. The list of finished tasks is not used, because each read of it parses the whole archive.
//
// The list only saves the status calls of tasks that it shows as running. A task's result always comes
// from its own status, which is read as soon as a list lacks the task or cannot be read.

const (
	// minWatched is the number of tasks from which a list saves more calls than it costs.
	minWatched = 3
	// listTrust is how long lists may replace a task's status. The process that has started a task
	// also removes it from the list. If that process has exited, as pvedaemon's workers regularly do,
	// the task stays listed until another starts or ends, or until pvestatd's next round.
	listTrust = shortPoll
	// watchLimit is the length of a list, which also has the tasks of other clients.
	watchLimit = 500
)

// taskWatches has the [taskWatch] of each node, and the time of each VM's last stop.
type taskWatches struct{ nodes, stops sync.Map }

func (t *taskWatches) of(node string) *taskWatch {
	watch, _ := t.nodes.LoadOrStore(node, &taskWatch{watched: map[*waiter]bool{}})
	return watch.(*taskWatch)
}

// taskWatch shares the list of one node's running tasks.
type taskWatch struct {
	mu sync.Mutex
	// watched has the waiters whose tasks have outlasted a pause, and are still polled often.
	watched map[*waiter]bool
	// last is the latest read of a [runningTasks], or nil.
	last *sharedread.Read
}

// runningTasks is a list of tasks by UPID, and when it arrived. It is empty if the read has failed.
type runningTasks struct {
	upids map[string]bool
	at    time.Time
}

func (t *taskWatch) setWatched(w *waiter, isWatched bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if isWatched {
		t.watched[w] = true
	} else {
		delete(t.watched, w)
	}
}

// isSlow reports whether several tasks of a type are taking their time, so that a new one will hardly
// end at once.
func (t *taskWatch) isSlow(taskType string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	alike := 0
	for w := range t.watched {
		if w.upid.Type == taskType {
			alike++
		}
	}
	return alike >= minWatched
}

// listAfter returns the read of a list that arrives after a given time, and starts one if necessary.
// It returns nil if too few tasks would share it.
func (t *taskWatch) listAfter(ctx context.Context, s *TaskService, node string, after time.Time) *sharedread.Read {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.watched) < minWatched {
		return nil
	}
	isTooOld := t.last != nil && t.last.Ended() && !t.last.Value.(runningTasks).at.After(after)
	if t.last == nil || isTooOld {
		t.last = sharedread.Begin(ctx, nil, func(ctx context.Context) (runningTasks, error) { return s.readRunning(ctx, node), nil })
	}
	return t.last
}

func (s *TaskService) readRunning(ctx context.Context, node string) runningTasks {
	ctx, cancel := context.WithTimeout(ctx, listTrust)
	defer cancel()
	tasks, _ := s.List(ctx, node, TaskFilter{Source: TasksActive, Limit: watchLimit}) // The status calls report what is wrong.
	running := runningTasks{upids: make(map[string]bool, len(tasks)), at: s.c.Clock.Now()}
	for _, task := range tasks {
		running.upids[task.UPID.String()] = task.Running
	}
	return running
}
