package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// isSnapshotLock reports whether a lock is that of a snapshot's creation or deletion. PVE leaves it
// in place if the task is killed, or if a deletion fails.
func isSnapshotLock(lock string) bool { return lock == "snapshot" || lock == "snapshot-delete" }

// AwaitSnapshotLock returns the permission for a guest once it has no snapshot lock. It returns a
// [*StaleLockError] if two checks in a row find the lock and no task. A token that cannot see the
// tasks of other users has no such proof, and waits until the context ends.
func AwaitSnapshotLock(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (*proxmox.Owned, error) {
	wasIdle := false
	for pause := pollInterval / 4; ; pause = min(2*pause, maxIdlePollInterval) {
		own, err := c.Gate.Own(ctx, guest)
		if err != nil || !isSnapshotLock(own.Config().Lock()) {
			return own, err
		}
		locked := &proxmox.LockedError{Kind: guest.GuestKind(), VMID: guest.VMID, Node: own.Node(), Lock: own.Config().Lock()}
		idle := isProvenIdle(ctx, c, own.Node(), guest)
		if idle && wasIdle {
			return nil, &StaleLockError{Kind: locked.Kind, VMID: locked.VMID, Node: locked.Node, Err: locked}
		}
		wasIdle = idle
		if err := c.Clock.Sleep(ctx, pause); err != nil {
			return nil, fmt.Errorf("%w: %w", err, locked)
		}
	}
}

// errSnapshotLock aborts the attempts at a change that PVE has rejected for a snapshot lock.
var errSnapshotLock = errors.New("the guest has a snapshot lock")

// performUnlocked is [proxmox.Gate.PerformAt], but waits for a snapshot lock to end instead of
// repeating the call, and so fails at a stale one.
func performUnlocked(
	ctx context.Context, c *proxmox.Client, at limiter.Site, guest proxmox.Guest, own *proxmox.Owned, call func(*proxmox.Owned) error,
) (*proxmox.Owned, error) {
	for {
		used, err := c.Gate.PerformAt(ctx, at, guest, own, func(own *proxmox.Owned) error {
			err := call(own)
			if apierrors.IsLocked(err) && isSnapshotLock(own.Config().Lock()) {
				return errSnapshotLock
			}
			return err
		})
		if !errors.Is(err, errSnapshotLock) {
			return used, err
		}
		if own, err = AwaitSnapshotLock(ctx, c, guest); err != nil {
			return used, err
		}
	}
}

// isProvenIdle reports whether the token sees all tasks of a node, and none can hold a guest's
// snapshot lock. A backup job takes snapshots of containers, and its task names no guest.
func isProvenIdle(ctx context.Context, c *proxmox.Client, node string, guest proxmox.Guest) bool {
	if granted, err := c.View.Permissions(ctx); err != nil || !granted.SeesTasks(node) {
		return false
	}
	running, err := c.Tasks.Running(ctx, node, "")
	return err == nil && !slices.ContainsFunc(running, func(task codec.UPID) bool {
		isConsole := slices.Contains([]string{"vncproxy", "spiceproxy", "termproxy"}, task.Type)
		maySnapshot := task.Type == "vzdump" && task.ID == "" && guest.GuestKind() == guestconfig.KindContainer
		return task.ID == strconv.Itoa(guest.VMID) && !isConsole || maySnapshot
	})
}
