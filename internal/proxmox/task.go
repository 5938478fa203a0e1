package proxmox

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// textEmptyLog matches the single line that PVE returns for an empty or missing log.
var textEmptyLog = lazyregexp.New(`^(no content$|unable to open file - )`)

// The types of the tasks that move or reassign a volume.
const (
	taskMoveDisk  = "qmmove"
	taskMoveMount = "move_volume"
)

// MoveTask returns the type of the task that moves or reassigns a volume of a guest.
func MoveTask(kind guestconfig.Kind) string {
	if kind == guestconfig.KindContainer {
		return taskMoveMount
	}
	return taskMoveDisk
}

// TaskService reads, waits for and stops tasks.
type TaskService struct{ c *Client }

// TaskStatus is the state of a task.
type TaskStatus struct {
	UPID    codec.UPID
	Running bool
	// ExitStatus is "OK", "WARNINGS: n" or the error's text; empty while the
	// task runs.
	ExitStatus string
}

// Task is an entry of a node's task list.
type Task struct {
	UPID    codec.UPID
	Running bool
	// Status is the exit status; empty while the task runs.
	Status string
	// End is when the task ended, zero while it runs.
	End time.Time
}

// Succeeded reports whether the task has ended without an error. It may have warnings.
func (t Task) Succeeded() bool { return t.Status == "OK" || strings.HasPrefix(t.Status, "WARNINGS: ") }

// TaskResult is the result of a successful task.
type TaskResult struct {
	UPID       codec.UPID
	ExitStatus string
	// Warnings is the number of warnings.
	Warnings int
	// Log is nil unless it was read: for a task with warnings, or with [WaitOptions.ReadLog].
	Log TaskLog
}

// TaskSource selects which tasks to list.
type TaskSource string

// The sources of a task list.
const (
	TasksActive TaskSource = "active"
	TasksAll    TaskSource = "all"
)

// TaskFilter filters a task list. Zero fields are ignored.
type TaskFilter struct {
	VMID       int
	TypeFilter string
	// Source defaults to all.
	Source TaskSource
	Since  time.Time
	// Limit is the maximum number of tasks (PVE's default: 50).
	Limit int
}

// Status reads a task's state.
func (s *TaskService) Status(ctx context.Context, upid codec.UPID) (TaskStatus, error) {
	var response struct {
		Status     string     `json:"status"`
		ExitStatus codec.Text `json:"exitstatus"`
	}
	if err := s.c.get(ctx, taskPath(upid, "status"), nil, &response); err != nil {
		return TaskStatus{}, err
	}
	return TaskStatus{UPID: upid, Running: response.Status == "running", ExitStatus: string(response.ExitStatus)}, nil
}

// Log reads up to limit lines of a task's log from the zero-based line start, and returns the total
// number of lines.
func (s *TaskService) Log(ctx context.Context, upid codec.UPID, start, limit int) (lines []string, total int, err error) {
	query := url.Values{"start": {strconv.Itoa(start)}, "limit": {strconv.Itoa(limit)}}
	var entries []struct {
		Text codec.Text `json:"t"`
	}
	total, err = s.c.wire.GetPage(ctx, taskPath(upid, "log"), query, &entries)
	if err != nil {
		return nil, 0, err
	}
	for _, entry := range entries {
		lines = append(lines, string(entry.Text))
	}
	if total == 1 && len(lines) == 1 && textEmptyLog.MatchString(lines[0]) {
		return nil, 0, nil
	}
	return lines, total, nil
}

// List reads a node's tasks, newest first. Without Sys.Audit on the node, only the caller's own
// tasks are listed.
func (s *TaskService) List(ctx context.Context, node string, f TaskFilter) ([]Task, error) {
	var entries []struct {
		UPID    codec.UPID `json:"upid"`
		Status  string     `json:"status"`
		EndTime codec.Int  `json:"endtime"`
	}
	if err := s.c.get(ctx, at("nodes", node, "tasks"), f.query(), &entries); err != nil {
		return nil, err
	}
	tasks := make([]Task, len(entries))
	for i, entry := range entries {
		tasks[i] = Task{UPID: entry.UPID, Status: entry.Status}
		if entry.EndTime == 0 {
			// A running task has the status "RUNNING", or none.
			tasks[i].Running, tasks[i].Status = true, ""
			continue
		}
		tasks[i].End = time.Unix(int64(entry.EndTime), 0)
	}
	return tasks, nil
}

// Running lists the running tasks on a node that the token can see, which always includes its own.
// PVE lists a worker within a few milliseconds of starting it, so a caller that finds a stub but no
// task must check twice.
func (s *TaskService) Running(ctx context.Context, node, kind string) ([]codec.UPID, error) {
	filter := TaskFilter{TypeFilter: kind, Source: TasksActive}
	tasks, err := s.List(ctx, node, filter)
	if len(tasks) >= defaultTaskLimit { // The oldest task may be missing, such as a nightly backup.
		filter.Limit = activeTaskLimit
		tasks, err = s.List(ctx, node, filter)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list the running tasks on %s: %w", node, err)
	}
	var running []codec.UPID
	for _, task := range tasks {
		if task.Running {
			running = append(running, task.UPID)
		}
	}
	return running, nil
}

// WaitAll waits until no visible task of a type is running on any online node, because the response
// to the call that started one may have been lost. It does not report the tasks' results.
func (s *TaskService) WaitAll(ctx context.Context, kind string) error {
	nodes, err := s.c.Nodes.List(ctx)
	if err != nil {
		return err
	}
	for _, node := range nodes {
		if !node.Online() {
			continue
		}
		running, err := s.Running(ctx, node.Node, kind)
		if err != nil {
			return err
		}
		for _, upid := range running {
			_, err := s.Wait(ctx, upid, WaitOptions{WhileOnline: true})
			mayStillRun := apierrors.IsUnavailable(err) && apierrors.OfflineNode(err) == ""
			if mayStillRun || ctx.Err() != nil {
				return err
			}
		}
	}
	return nil
}

// Stop stops a task. Stopping the caller's own task needs no privilege, and stopping a finished
// task has no effect.
func (s *TaskService) Stop(ctx context.Context, upid codec.UPID) error {
	return s.c.call(ctx, http.MethodDelete, at("nodes", upid.Node, "tasks", upid.String()), nil, nil)
}

func (f TaskFilter) query() url.Values {
	query := url.Values{"source": {string(TasksAll)}}
	setNonEmpty(query, "source", string(f.Source))
	if f.VMID != 0 {
		query.Set("vmid", strconv.Itoa(f.VMID))
	}
	setNonEmpty(query, "typefilter", f.TypeFilter)
	if !f.Since.IsZero() {
		query.Set("since", strconv.FormatInt(f.Since.Unix(), 10))
	}
	if f.Limit != 0 {
		query.Set("limit", strconv.Itoa(f.Limit))
	}
	return query
}

func taskPath(upid codec.UPID, what string) wire.Route {
	return at("nodes", upid.Node, "tasks", upid.String(), what)
}
