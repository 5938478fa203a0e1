package lifecycle

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// lostTaskPolls is how many times to check the task list after a lost response. PVE lists a task a few milliseconds
// after it starts.
const lostTaskPolls = 3

// RunOnce starts a task that must not run twice, such as a backup, and waits for it. typ is its PVE
// task type. After a lost response, the node's task list shows whether it started.
func RunOnce(ctx context.Context, c *proxmox.Client, own *proxmox.Owned, typ string, progress func(string), call func(*proxmox.Owned) (codec.UPID, error)) error {
	node, filter := own.Node(), proxmox.TaskFilter{VMID: own.VMID(), TypeFilter: typ}
	before, err := c.Tasks.List(ctx, node, filter)
	if err != nil {
		return fmt.Errorf("cannot list the tasks of node %s: %w", node, err)
	}
	upid, err := call(own)
	for poll := 0; apierrors.IsLostResponse(err) && poll < lostTaskPolls; poll++ {
		if c.Clock.Sleep(ctx, pollInterval) != nil {
			return err
		}
		now, failed := c.Tasks.List(ctx, node, filter)
		i := slices.IndexFunc(now, func(task proxmox.Task) bool {
			return !slices.ContainsFunc(before, func(old proxmox.Task) bool { return old.UPID.String() == task.UPID.String() })
		})
		if failed == nil && i >= 0 {
			upid, err = now[i].UPID, nil
		}
	}
	if err != nil {
		return err
	}
	_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: progress})
	return err
}
