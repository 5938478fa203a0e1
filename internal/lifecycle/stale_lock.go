package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// StaleLockError reports a stale lock: the task that took it no longer runs, for example because
// the node restarted during a clone.
type StaleLockError struct {
	Kind guestconfig.Kind
	VMID int
	Node string
	// IsIncomplete is set if a creation or a destroy took the lock, so that the guest is incomplete.
	IsIncomplete bool
	// Err describes the state in which the guest was found.
	Err error
}

func (e *StaleLockError) Error() string {
	return fmt.Sprintf("%v; no task is running for %s, so its lock stays until you run \"%s unlock %d\" on its node",
		e.Err, proxmox.NameGuest(e.Kind, e.VMID, "", e.Node), e.Kind.Tool(), e.VMID)
}

// Unwrap returns Err.
func (e *StaleLockError) Unwrap() error { return e.Err }

func leavesIncomplete(lock string) bool {
	return lock == "create" || lock == "clone" || lock == "destroyed"
}

func lockOf(guest proxmox.Guest, lock string) *proxmox.LockedError {
	return &proxmox.LockedError{Kind: guest.GuestKind(), VMID: guest.VMID, Node: guest.Node, Lock: lock}
}

// lockWatch detects, during a wait for a guest's lock, that the lock is stale.
type lockWatch struct {
	lock  string
	since time.Time
	// wasIdle is set if the previous check found no task that could hold the lock.
	wasIdle bool
}

// check is called at each poll, with the guest's lock or "". It returns a [*StaleLockError] if two checks in a row find
// the lock and no task that could hold it. It never fails for a token that cannot see the tasks of other PVE users.
func (w *lockWatch) check(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, lock string) error {
	if lock != w.lock {
		*w = lockWatch{lock: lock, since: c.Clock.Now()}
	}
	row := gueststate.RowOf(gueststate.Lock, lock)
	if lock == "" || row.HasNoTask || c.Clock.Now().Sub(w.since) < row.StaleAfter {
		return nil
	}
	isIdle := isProvenIdle(ctx, c, guest, lock)
	if isIdle && w.wasIdle {
		return &StaleLockError{Kind: guest.GuestKind(), VMID: guest.VMID, Node: guest.Node, IsIncomplete: leavesIncomplete(lock), Err: lockOf(guest, lock)}
	}
	w.wasIdle = isIdle
	return nil
}

// HasStaleLock reports whether the lock in config, which was read earlier, is stale: no task holds the lock, and the
// guest still has it.
func HasStaleLock(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) bool {
	guest, lock := proxmox.Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}, config.Lock()
	if gueststate.RowOf(gueststate.Lock, lock).HasNoTask || !isProvenIdle(ctx, c, guest, lock) {
		return false
	}
	present, err := c.Guests(config.Kind).Config(ctx, config.Node, config.VMID)
	return err == nil && present.Lock() == lock
}

// isProvenIdle reports whether the token can see all tasks that could hold a guest's lock, and no such task is
// running. For a migration or a clone, all online nodes are checked, because the task runs on the source node.
func isProvenIdle(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, lock string) bool {
	granted, err := c.View.Permissions(ctx)
	if err != nil {
		return false
	}
	nodes := []string{guest.Node}
	if slices.Contains(movingLocks, lock) {
		all, err := c.View.Nodes(ctx)
		if err != nil {
			return false
		}
		for _, node := range all {
			if node.Online() && node.Node != guest.Node {
				nodes = append(nodes, node.Node)
			}
		}
	}
	return !slices.ContainsFunc(nodes, func(node string) bool {
		if !granted.SeesTasks(node) {
			return true
		}
		running, err := c.Tasks.Running(ctx, node, "")
		return err != nil || slices.ContainsFunc(running, func(task codec.UPID) bool { return mayHoldLock(task, guest, lock) })
	})
}

// movingLocks are the locks that a guest has while it is being created on, or moved to, its node.
var movingLocks = []string{"clone", "create", "migrate"}

// mayHoldLock reports whether a task may be the one that has locked a guest.
func mayHoldLock(task codec.UPID, guest proxmox.Guest, lock string) bool {
	switch task.Type {
	case "vncproxy", "vncshell", "spiceproxy", "termproxy":
		return false
	case "vzdump": // A backup job's task names no guest. A backup also takes snapshots of containers.
		if task.ID == "" {
			return lock == "backup" || guest.GuestKind() == guestconfig.KindContainer
		}
	case "qmclone", "vzclone": // A clone's task names the source guest, not the new one.
		if slices.Contains(movingLocks, lock) {
			return true
		}
	}
	// The ID of a task that reassigns a volume contains both VMIDs and both slots, so every number in the ID is
	// compared.
	return slices.Contains(strings.FieldsFunc(task.ID, func(r rune) bool { return !unicode.IsDigit(r) }), strconv.Itoa(guest.VMID))
}
