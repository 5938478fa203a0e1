package lifecycle

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// HA runs its tasks as root@pam, so a token sees them only with Sys.Audit on the node.
var (
	migrationTasks = []string{"qmigrate", "vzmigrate"}
	haAgentTasks   = slices.Concat(migrationTasks, []string{"qmstart", "vzstart", "qmshutdown", "vzshutdown", "qmstop", "vzstop"})
)

// haTaskPause is the interval at which the node's tasks are read during a long wait for HA.
const haTaskPause = 30 * time.Second

// lastFailure returns the error of the guest's most recent finished task that has one of the given types. It returns
// nil if that task has succeeded, or if no task can be read. It considers the tasks on the guest's node since the
// given time, which may be zero.
func lastFailure(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, types []string, since time.Time) error {
	tasks, _ := c.Tasks.List(ctx, guest.Node, proxmox.TaskFilter{VMID: guest.VMID, Since: since})
	i := slices.IndexFunc(tasks, func(task proxmox.Task) bool { return !task.Running && slices.Contains(types, task.UPID.Type) })
	if i < 0 || tasks[i].Succeeded() {
		return nil
	}
	_, err := c.Tasks.Wait(ctx, tasks[i].UPID, proxmox.WaitOptions{})
	if failed, ok := errors.AsType[*apierrors.TaskError](err); ok {
		return failed
	}
	return nil
}

// haAgent watches the tasks of a node's HA agent (pve-ha-lrm). The agent handles only a few guests at a time, and one
// request per guest.
type haAgent struct {
	c           *proxmox.Client
	lastChecked time.Time
	// first is the first running task of the HA agent that was seen for the watched guest.
	first codec.UPID
}

// isWorking reports whether the HA agent is making progress toward the wanted power state: it runs a task for the
// guest, or tasks for other guests while this guest waits in its queue. A repeated start does not count as progress,
// because each start can take five minutes to fail.
func (a *haAgent) isWorking(ctx context.Context, guest proxmox.Guest, want PowerState) bool {
	if a.c.Clock.Now().Sub(a.lastChecked) < haTaskPause {
		return false
	}
	a.lastChecked = a.c.Clock.Now()
	running, _ := a.c.Tasks.Running(ctx, guest.Node, "") // Without the list, the wait times out.
	running = slices.DeleteFunc(running, func(task codec.UPID) bool { return !slices.Contains(haAgentTasks, task.Type) })
	i := slices.IndexFunc(running, func(task codec.UPID) bool { return task.ID == strconv.Itoa(guest.VMID) })
	if i < 0 {
		return len(running) > 0
	}
	if a.first.IsZero() {
		a.first = running[i]
	}
	return want != PowerRunning || running[i].String() == a.first.String()
}
