package lifecycle

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Find finds a managed VM or container by VMID. uid is the UID that its ownership marker must have, or "" to accept
// any.
func Find(ctx context.Context, c *proxmox.Client, vmid int, uid string) (proxmox.Guest, error) {
	if seen, isSeen := c.View.LastSeen(vmid); isSeen {
		// What seems unmanaged may be a successor of the other kind.
		if guest, err := findMarked(ctx, c, seen.Kind, vmid, uid); !proxmox.HasOwnership(err, proxmox.Unmanaged) {
			return guest, err
		}
	}
	kind := guestconfig.KindVM
	_, err := c.FindWithQuorum(ctx, func(ctx context.Context) (bool, error) {
		listed, there, err := c.View.Guest(ctx, vmid)
		if there {
			kind = guestconfig.Kind(listed.Type)
		}
		return there, err
	})
	if err != nil {
		return proxmox.Guest{}, err
	}
	return findMarked(ctx, c, kind, vmid, uid)
}

// FindCached returns the PVE configuration of a managed guest as the run has cached it, which is enough for a plan.
// If the result isFound is false, only [Find] can tell whether the guest exists.
func FindCached(ctx context.Context, c *proxmox.Client, vmid int, uid string) (_ *guestconfig.Config, isFound bool, _ error) {
	listed, isListed, err := c.View.Guest(ctx, vmid)
	if !isListed || !c.VMIDRange().Contains(vmid) {
		return nil, false, err
	}
	config, err := c.View.GuestConfig(ctx, guestconfig.Kind(listed.Type), listed.Node, vmid)
	return config, err == nil && proxmox.OwnershipOf(proxmox.Guest{UID: uid}, config).Owned(), err
}

// findMarked returns the managed guest with a VMID. Unless uid is "", it returns an error if the guest's ownership
// marker has a different UID.
func findMarked(ctx context.Context, c *proxmox.Client, kind guestconfig.Kind, vmid int, uid string) (proxmox.Guest, error) {
	guest, err := c.Gate.Identify(ctx, proxmox.Guest{Kind: kind, VMID: vmid, UID: uid})
	if err != nil || uid == "" || uid == guest.UID {
		return guest, err
	}
	return proxmox.Guest{}, &proxmox.OwnershipError{
		Ownership: proxmox.Unmanaged, Kind: kind, VMID: vmid, Node: guest.Node, UID: uid,
		Detail: "its description has the ownership marker of a different guest, uid " + guest.UID,
	}
}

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
