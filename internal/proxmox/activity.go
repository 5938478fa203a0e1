package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Operation is work of PVE's during which the power state that it lists is not the guest's own.
type Operation string

// The operations.
const (
	OperationBackup    Operation = "backup"
	OperationMigration Operation = "migration"
	OperationRollback  Operation = "rollback"
	// OperationStart is a start or a reboot of a guest that is still off.
	OperationStart Operation = "start"
)

// The power states that a guest can have of its own.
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

// IsOperationLock reports whether a guest's lock is that of an [Operation].
func IsOperationLock(lock string) bool { return operationByLock[lock] != "" }

// IsUp reports whether the guest's system runs or is paused. To back up a VM that is off, vzdump
// starts QEMU without the processors, which PVE lists as running. Only a status read by
// [GuestService.Status] can tell.
func (s GuestStatus) IsUp() bool {
	return s.Running() && (s.QMPStatus != "prelaunch" || operationByLock[s.Lock] != OperationBackup)
}

// Operations are those in progress on a node, by vmid. A lock does not tell of all: vzdump, a
// migration and a rollback unlock a guest before they start it.
type Operations map[int]operation

type operation struct {
	what Operation
	task codec.UPID
	// found and mode are what vzdump has logged of the guest, "" before it has: its power state
	// before the backup, and the mode in effect.
	found, mode string
}

// Concern reports whether an operation works on a guest with this lock. Read the operations before
// the guest's status: one that ends in between has left the guest as it stays.
func (o Operations) Concern(vmid int, lock string) bool {
	return o[vmid].what != "" || IsOperationLock(lock)
}

// activeTaskLimit is more than a node runs at once; PVE's default is 50.
const activeTaskLimit = 10000

// Operations reads what is in progress on a node: one call, and the log of each running backup
// job. Without Sys.Audit on the node only the token's own tasks are seen.
func (c *Client) Operations(ctx context.Context, node string) (Operations, error) {
	tasks, err := c.Tasks.List(ctx, node, TaskFilter{Source: TasksActive, Limit: activeTaskLimit})
	if err != nil {
		return nil, fmt.Errorf("list the running tasks of node %s: %w", node, err)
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
				return nil, fmt.Errorf("read the log of the backup job on node %s: %w", node, err)
			}
		}
		if had := all[vmid].what; op.what != "" && (had == "" || had == OperationStart || op.what == OperationBackup) {
			all[vmid] = op
		}
	}
	return all, nil
}

var (
	textBackupBegins = regexp.MustCompile(`^INFO: Starting Backup of VM (\d+) `)
	// textBackupEnds is logged after the guest was restarted.
	textBackupEnds = regexp.MustCompile(`^(INFO: Finished Backup of VM \d+ |ERROR: Backup of VM \d+ failed)`)
)

// backupProgress finds the guest that a backup job is at, in its log from the end. The operation
// is zero while the job waits for another one, and between two guests.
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
			if found := textBackupBegins.FindStringSubmatch(line); found != nil {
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

// Activity is a guest's power state together with the operation that works on it.
type Activity struct {
	Guest Guest
	// Status is what PVE lists.
	Status GuestStatus
	// Operation is "" for none. Task is its task, zero where only the lock shows it.
	Operation Operation
	Task      codec.UPID
	// Power is the guest's own state, which it has when the operation has ended: [StatusRunning],
	// [StatusStopped], or "" for unknown.
	Power string
	// Restarts is set where a backup in stop mode will start the guest if it is off at the end.
	Restarts bool
	// Unseen is set where the token may not see the operation's task.
	Unseen bool
}

// Steady reports whether the guest has its own power state, and no operation is known to change it.
func (a Activity) Steady() bool { return a.Power != "" && !a.Restarts }

// PowerOr is the guest's own state; where that is unknown the last known one, or else the listed one.
func (a Activity) PowerOr(last string) string { return cmp.Or(a.Power, last, powerOf(a.Status)) }

func powerOf(status GuestStatus) string {
	if status.IsUp() {
		return StatusRunning
	}
	return StatusStopped
}

// String says what works on the guest, and what may follow from it.
func (a Activity) String() string {
	guest := NameGuest(a.Guest.GuestKind(), a.Guest.VMID, "", "")
	switch {
	case a.Restarts:
		return fmt.Sprintf("%s is being backed up in stop mode, and vzdump starts it again at the end", guest)
	case a.Operation == OperationStart:
		return guest + " is being started"
	case a.Power != "":
		return fmt.Sprintf("a %s of %s is in progress", a.Operation, guest)
	case a.Unseen:
		return fmt.Sprintf("%s is locked (%s), and the %s may start it at its end; its task can be read only with Sys.Audit on /nodes/%s",
			guest, a.Status.Lock, a.Operation, a.Guest.Node)
	case a.Task.IsZero():
		return fmt.Sprintf("%s is locked (%s), and the %s may start it at its end; if none is in progress, remove the lock with `%s unlock %d`",
			guest, a.Status.Lock, a.Operation, a.Guest.GuestKind().Tool(), a.Guest.VMID)
	}
	return fmt.Sprintf("a %s of %s is in progress, and may start it at its end", a.Operation, guest)
}

// judge tells a guest's own power state from its listed one.
func (o Operations) judge(guest Guest, status GuestStatus) Activity {
	op := o[guest.VMID]
	if locked := operationByLock[status.Lock]; locked != "" && locked != op.what {
		op = operation{what: locked}
	}
	a := Activity{Guest: guest, Status: status, Operation: op.what, Task: op.task}
	a.Restarts = op.found == StatusRunning && (op.mode == "stop" || op.mode == "")
	switch {
	case op.what == "", op.what == OperationStart && status.Running():
		return Activity{Guest: guest, Status: status, Power: powerOf(status)}
	case status.IsUp(), a.Restarts:
		a.Power = StatusRunning
	case op.found == StatusStopped:
		a.Power = StatusStopped
	}
	return a
}

// Activity reads a guest's status on its node, and what works on it: two calls while nothing does.
func (c *Client) Activity(ctx context.Context, guest Guest) (Activity, error) {
	a, err := c.readActivity(ctx, guest)
	if err != nil || a.Operation == "" || a.Power != "" {
		return a, err
	}
	// A backup may have reached the guest between the two calls.
	if a, err = c.readActivity(ctx, guest); err != nil || a.Power != "" || !a.Task.IsZero() {
		return a, err
	}
	held, err := c.View.Permissions(ctx)
	a.Unseen = !held.SeesTasks(guest.Node)
	if a.Status.Running() && !a.Unseen {
		a.Power = StatusStopped // It is in prelaunch, and there is no task that would resume it.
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
	return operations.judge(guest, status), nil
}

// ActivityOf is [Client.Activity] for a guest in a list that was read after the operations. It
// makes no call for one that none of them concerns.
func (c *Client) ActivityOf(ctx context.Context, guest Guest, listed GuestStatus, operations Operations) (Activity, error) {
	if operations.Concern(guest.VMID, listed.Lock) {
		return c.Activity(ctx, guest)
	}
	return operations.judge(guest, listed), nil
}

// SeesTasks reports whether a node lists the tasks of other users.
func (p Permissions) SeesTasks(node string) bool { return p.Holds("/nodes/"+node, "Sys.Audit") }

// OwnPower is the power state to report of a guest whose configuration and status were read:
// [StatusRunning] or [StatusStopped]. last is the one reported before, "" for none; it stays while
// the guest's own is unknown.
//
// It makes calls only for a guest with an operation's lock, and one for each node where a container
// is off that was not off before: vzdump may be about to restart it.
func (c *Client) OwnPower(ctx context.Context, config *guestconfig.Config, listed GuestStatus, last string) string {
	guest := Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}
	if IsOperationLock(config.Lock()) {
		listed.Lock = config.Lock()
	}
	var operations Operations
	if guest.Kind == guestconfig.KindContainer && !listed.Running() && last != StatusStopped && !IsOperationLock(listed.Lock) {
		key := viewKey[Operations]{viewPlace{what: "live", node: guest.Node, id: "operations"}}
		// Without them the listed state is the best that is known.
		operations, _ = shared(ctx, c.View, key, func(ctx context.Context) (Operations, error) { return c.Operations(ctx, guest.Node) })
	}
	a, err := c.ActivityOf(ctx, guest, listed, operations)
	if err != nil {
		a = Activity{Status: listed}
	}
	return a.PowerOr(last)
}
