package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Operation is a PVE operation during which the reported power state may differ from the guest's
// own.
type Operation string

// The operations that affect the reported power state.
const (
	OperationBackup    Operation = "backup"
	OperationMigration Operation = "migration"
	OperationRollback  Operation = "rollback"
	// OperationStart is a start or a reboot of a guest that is still off.
	OperationStart Operation = "start"
)

// The power states of a guest, apart from any operation in progress.
const (
	StatusRunning = "running"
	StatusStopped = "stopped"
)

var (
	operationByLock = map[string]Operation{"backup": OperationBackup, "migrate": OperationMigration, "rollback": OperationRollback}
	operationByTask = map[string]Operation{
		"qmigrate": OperationMigration, "vzmigrate": OperationMigration, "qmrollback": OperationRollback, "vzrollback": OperationRollback,
		"qmstart": OperationStart, "vzstart": OperationStart, "qmreboot": OperationStart, "vzreboot": OperationStart,
	}
)

// IsOperationLock reports whether a guest's lock belongs to an [Operation].
func IsOperationLock(lock string) bool { return operationByLock[lock] != "" }

// IsUp reports whether the guest's OS is running or paused. To back up a stopped VM, vzdump starts
// QEMU with its CPUs halted, which PVE lists as running. Only a status read by
// [GuestService.Status] distinguishes the two.
func (s GuestStatus) IsUp() bool {
	return s.Running() && (s.QMPStatus != "prelaunch" || operationByLock[s.Lock] != OperationBackup)
}

// mayBeOnlyBackedUp reports whether a VM that seems up may be one whose QEMU vzdump is starting or stopping. PVE
// reports a QEMU that does not respond as running.
func (s GuestStatus) mayBeOnlyBackedUp() bool {
	return operationByLock[s.Lock] == OperationBackup && s.QMPStatus == StatusRunning && !s.hasResponded()
}

// hasResponded reports whether the status has a value that PVE gets from QEMU, or from LXC. They respond only once
// they have set the guest up.
func (s GuestStatus) hasResponded() bool {
	if isContainer := s.QMPStatus == ""; isContainer {
		return s.PID != 0
	}
	return s.QEMUVersion != "" || s.Drives != nil || s.Halted() != ""
}

// longestStart is the uptime in seconds after which a QEMU that does not respond is busy, and no longer starting.
const longestStart = 3600

// HasStarted is the proof of a start whose task was not seen to succeed. PVE reports a guest as running as soon as it
// has a process, also during a start that fails. It is valid only for a status read by [GuestService.Status].
func (s GuestStatus) HasStarted() bool {
	return s.IsUp() && (s.hasResponded() || s.Uptime > longestStart)
}

// Operations contains the operations in progress on a node, by VMID. Locks do not reveal all of
// them: vzdump, a migration and a rollback unlock a guest before they start it.
type Operations map[int]operation

type operation struct {
	what Operation
	task codec.UPID
	// found is the guest's power state before the backup, and mode the backup mode in effect. Each
	// is "" until vzdump has logged it.
	found, mode string
}

// Affects reports whether an operation affects a guest with this lock. Read the operations before
// the guest's status: an operation that ends in between has left the guest in its final state.
func (o Operations) Affects(vmid int, lock string) bool {
	return o[vmid].what != "" || IsOperationLock(lock)
}

// activeTaskLimit is more tasks than a node runs at once, and defaultTaskLimit as many as PVE lists by default.
const activeTaskLimit, defaultTaskLimit = 10000, 50

// Operations reads the operations in progress on a node. It makes one call, and reads the log of
// each running backup job. Without Sys.Audit on the node, only the token's own tasks are visible.
func (c *Client) Operations(ctx context.Context, node string) (Operations, error) {
	tasks, err := c.Tasks.List(ctx, node, TaskFilter{Source: TasksActive, Limit: activeTaskLimit})
	if err != nil {
		return nil, fmt.Errorf("cannot list the running tasks of node %s: %w", node, err)
	}
	all := Operations{}
	for _, task := range tasks {
		if !task.Running {
			continue
		}
		vmid, _ := strconv.Atoi(task.UPID.ID)
		op := operation{what: operationByTask[task.UPID.Type], task: task.UPID}
		if task.UPID.Type == "vzdump" {
			if vmid, op, err = c.backupProgress(ctx, task.UPID); err != nil {
				return nil, fmt.Errorf("cannot read the log of the backup job on node %s: %w", node, err)
			}
		}
		had := all[vmid].what
		takesPrecedence := had == "" || had == OperationStart || op.what == OperationBackup
		if op.what != "" && takesPrecedence {
			all[vmid] = op
		}
	}
	return all, nil
}

var (
	textBackupStarts = lazyregexp.New(`^INFO: Starting Backup of VM (\d+) `)
	// textBackupEnds is logged after the guest was restarted.
	textBackupEnds = lazyregexp.New(`^(INFO: Finished Backup of VM \d+ |ERROR: Backup of VM \d+ failed)`)
)

// backupProgress finds the guest that a backup job is working on by reading its log backward. The
// operation is zero while the job waits for another job, and between two guests.
func (c *Client) backupProgress(ctx context.Context, task codec.UPID) (int, operation, error) {
	first, total, err := c.Tasks.Log(ctx, task, 0, logPage)
	op := operation{what: OperationBackup, task: task}
	for start := max(total-1, 0) / logPage * logPage; err == nil && start >= 0; start -= logPage {
		lines := first
		if start > 0 {
			lines, _, err = c.Tasks.Log(ctx, task, start, logPage)
		}
		for _, line := range slices.Backward(lines) {
			if textBackupEnds.MatchString(line) {
				return 0, operation{}, nil
			}
			if found := textBackupStarts.FindStringSubmatch(line); found != nil {
				vmid, err := strconv.Atoi(found[1])
				return vmid, op, err
			}
			if status, ok := strings.CutPrefix(line, "INFO: status = "); ok {
				op.found = status
			}
			if mode, ok := strings.CutPrefix(line, "INFO: backup mode: "); ok {
				op.mode = mode
			}
		}
	}
	return 0, operation{}, err
}

// Activity is a guest's power state together with the operation that affects it.
type Activity struct {
	Guest Guest
	// Status is the status that PVE reports.
	Status GuestStatus
	// Operation is "" if there is none. Task is its task, or zero if only the lock shows the
	// operation.
	Operation Operation
	Task      codec.UPID
	// Power is the guest's own state, which it will have once the operation ends: [StatusRunning],
	// [StatusStopped], or "" if unknown.
	Power string
	// Restarts is set if a backup in stop mode will start the guest when it finishes.
	Restarts bool
	// TaskHidden is set if the token is not allowed to see the operation's task.
	TaskHidden bool
}

// Steady reports whether the guest's own power state is known and no operation is expected to
// change it.
func (a Activity) Steady() bool { return a.Power != "" && !a.Restarts }

// PowerOr returns the guest's own power state. If that is unknown, it falls back to last and then
// to the state that PVE reports.
func (a Activity) PowerOr(last string) string { return cmp.Or(a.Power, last, powerOf(a.Status)) }

func powerOf(status GuestStatus) string {
	if status.IsUp() {
		return StatusRunning
	}
	return StatusStopped
}

// String describes the operation and its possible effect on the guest.
func (a Activity) String() string {
	guest := NameGuest(a.Guest.GuestKind(), a.Guest.VMID, "", "")
	switch {
	case a.Restarts:
		return fmt.Sprintf("%s is being backed up in stop mode, and vzdump starts it again at the end", guest)
	case a.Operation == OperationStart:
		return guest + " is being started"
	case a.Power != "":
		return fmt.Sprintf("a %s of %s is in progress", a.Operation, guest)
	case a.TaskHidden:
		return fmt.Sprintf("%s is locked (%s), and the %s may start it when it finishes; reading the task requires Sys.Audit on /nodes/%s",
			guest, a.Status.Lock, a.Operation, a.Guest.Node)
	case a.Task.IsZero():
		return fmt.Sprintf("%s is locked (%s), and the %s may start it when it finishes; if none is in progress, remove the lock with `%s unlock %d`",
			guest, a.Status.Lock, a.Operation, a.Guest.GuestKind().Tool(), a.Guest.VMID)
	}
	return fmt.Sprintf("a %s of %s is in progress and may start the guest when it finishes", a.Operation, guest)
}

// activityOf derives a guest's own power state from the one that PVE reports.
func (o Operations) activityOf(guest Guest, status GuestStatus) Activity {
	op := o[guest.VMID]
	if locked := operationByLock[status.Lock]; locked != "" && locked != op.what {
		op = operation{what: locked}
	}
	a := Activity{Guest: guest, Status: status, Operation: op.what, Task: op.task}
	a.Restarts = op.found == StatusRunning && (op.mode == "stop" || op.mode == "")
	switch {
	case op.what == "", op.what == OperationStart && status.Running():
		return Activity{Guest: guest, Status: status, Power: powerOf(status)}
	case a.Restarts, status.IsUp() && (op.found == StatusRunning || !status.mayBeOnlyBackedUp()):
		a.Power = StatusRunning
	case op.found == StatusStopped:
		a.Power = StatusStopped
	}
	return a
}

// Activity reads a guest's status on its node and the operation that affects it. It makes two calls
// if there is no operation.
func (c *Client) Activity(ctx context.Context, guest Guest) (Activity, error) {
	a, err := c.readActivity(ctx, guest)
	if err != nil || a.Operation == "" || a.Power != "" {
		return a, err
	}
	// A backup may have reached the guest between the two calls.
	if a, err = c.readActivity(ctx, guest); err != nil || a.Power != "" || !a.Task.IsZero() {
		return a, err
	}
	granted, err := c.View.Permissions(ctx)
	a.TaskHidden = !granted.SeesTasks(guest.Node)
	if a.Status.Running() && !a.Status.IsUp() && !a.TaskHidden {
		a.Power = StatusStopped // It is in prelaunch, and no task will resume it.
	}
	return a, err
}

func (c *Client) readActivity(ctx context.Context, guest Guest) (Activity, error) {
	operations, err := c.Operations(ctx, guest.Node)
	if err != nil {
		return Activity{Guest: guest}, err
	}
	status, err := c.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err != nil {
		return Activity{Guest: guest}, err
	}
	return operations.activityOf(guest, status), nil
}

// ActivityOf is like [Client.Activity] for a guest from a list that was read after operations. It
// makes no call unless an operation affects the guest.
func (c *Client) ActivityOf(ctx context.Context, guest Guest, listed GuestStatus, operations Operations) (Activity, error) {
	if operations.Affects(guest.VMID, listed.Lock) {
		return c.Activity(ctx, guest)
	}
	return operations.activityOf(guest, listed), nil
}

// SeesTasks reports whether a node lists the tasks of other users.
func (p Permissions) SeesTasks(node string) bool { return p.Holds("/nodes/"+node, "Sys.Audit") }

// OwnPower returns the power state to report for a guest whose configuration and status have been
// read: [StatusRunning] or [StatusStopped]. last is the previously reported state, or "" if there
// is none. It is kept while the guest's own state is unknown.
//
// OwnPower makes calls only for a guest that is locked by an operation, plus one per node on which
// a container has stopped since the last read, because vzdump may be about to restart it.
func (c *Client) OwnPower(ctx context.Context, config *guestconfig.Config, listed GuestStatus, last string) string {
	guest := Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}
	if IsOperationLock(config.Lock()) {
		listed.Lock = config.Lock()
	}
	var operations Operations
	hasJustStopped := !listed.Running() && last != StatusStopped
	if guest.Kind == guestconfig.KindContainer && hasJustStopped && !IsOperationLock(listed.Lock) {
		key := viewKey[Operations]{viewID{what: "live", node: guest.Node, id: "operations"}}
		// On error, the reported state is the best information available.
		operations, _ = shared(ctx, c.View, key, func(ctx context.Context) (Operations, error) { return c.Operations(ctx, guest.Node) })
	}
	a, err := c.ActivityOf(ctx, guest, listed, operations)
	if err != nil {
		a = Activity{Status: listed}
	}
	return a.PowerOr(last)
}
