package proxmox

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/wire"
	"terraform-provider-proxmox/internal/runfacts"
)

// PVE writes the cluster's configuration under a lock for each file. A request that finds the lock taken sleeps for a
// second, and blocks one of pvedaemon's three workers meanwhile. A write takes about 25 ms, so writes end sooner if they
// are sent one after the other. A shared storage has such a lock too, which a task takes for each volume that it
// allocates or deletes. Of ten tasks that start together, most would sleep, and wake together again.

// longestWriteTurn is when the next write follows one that has no response yet. A slow link thus delays each write by
// no more than this, and a write that hangs blocks no other.
const longestWriteTurn = 50 * time.Millisecond

var writeTurns runfacts.Turns[string]

// clusterLockOf returns a name for the cluster-wide lock that a write takes. It is "" for the paths of a node or a guest.
func clusterLockOf(path string) string {
	area, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(path, "/cluster"), "/"), "/")
	switch area {
	case "nodes":
		return ""
	case "pools":
		return "access" // Both are in user.cfg.
	}
	return area
}

// inTurn runs work after this run's earlier work that needs the same lock, or once that has had the time longest.
func (c *Client) inTurn(ctx context.Context, lock string, longest time.Duration, work func() error) error {
	if lock == "" {
		return work()
	}
	end, err := writeTurns.Take(ctx, c.Facts, lock)
	if err != nil {
		return err
	}
	end = sync.OnceFunc(end)
	defer end()
	defer time.AfterFunc(longest, end).Stop()
	return work()
}

// callInTurn is [Client.call] for a write, which it sends after this run's other writes that need the same lock.
func (c *Client) callInTurn(ctx context.Context, method string, path wire.Route, params url.Values, out any) error {
	return c.inTurn(ctx, clusterLockOf(path.String()), longestWriteTurn, func() error { return c.call(ctx, method, path, params, out) })
}

// HeadStart is how long a task has a shared storage to itself. It is about the time for which the task needs the
// storage's lock, and not the time that it takes: long copies still run beside each other.
type HeadStart time.Duration

// The head starts of the tasks that allocate and delete volumes.
const (
	HeadStartOfCreation = HeadStart(100 * time.Millisecond)
	HeadStartOfDestroy  = HeadStart(50 * time.Millisecond)
)

// Stagger runs a task that locks shared storages, once the run's previous task there has ended or had its head start.
// Any other storage has a lock on each node, which passes to the next task without a pause.
func (c *Client) Stagger(ctx context.Context, shared []string, lead HeadStart, task func() error) error {
	if len(shared) == 0 {
		return task()
	}
	return c.inTurn(ctx, "storage/"+slices.Min(shared), time.Duration(lead), task)
}

// ListedAsShared returns those of some storages that the run has seen as shared in the cluster's resource list. It makes no call.
func (v *View) ListedAsShared(storages []string) []string {
	listed, _ := cached(v, storageTypesKey)
	return slices.DeleteFunc(slices.Clone(storages), func(name string) bool { return !listed[name].isShared })
}

// AwaitWrites returns once this run's changes that wait for the same lock as one at a path have ended, or ctx has.
func (s *ObjectService) AwaitWrites(ctx context.Context, path ObjectPath) {
	if lock := clusterLockOf(string(path)); lock != "" {
		if end, err := writeTurns.Take(ctx, s.c.Facts, lock); err == nil {
			end()
		}
	}
}
