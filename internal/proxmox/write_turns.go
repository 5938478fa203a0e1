package proxmox

import (
	"context"
	"net/url"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/wire"
	"terraform-provider-proxmox/internal/runfacts"
)

// PVE writes the cluster's configuration under a lock for each file. A request that finds the lock taken sleeps for a
// second, and blocks one of pvedaemon's three workers meanwhile. A write takes about 25 ms, so writes end sooner if they
// are sent one after the other.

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

// callInTurn is [Client.call] for a write, which it sends after this run's other writes that need the same lock.
func (c *Client) callInTurn(ctx context.Context, method string, path wire.Route, params url.Values, out any) error {
	if lock := clusterLockOf(path.String()); lock != "" {
		end, err := writeTurns.Take(ctx, c.Facts, lock)
		if err != nil {
			return err
		}
		end = sync.OnceFunc(end)
		defer end()
		defer time.AfterFunc(longestWriteTurn, end).Stop()
	}
	return c.call(ctx, method, path, params, out)
}

// AwaitWrites returns once this run's changes that wait for the same lock as one at a path have ended, or ctx has.
func (s *ObjectService) AwaitWrites(ctx context.Context, path ObjectPath) {
	if lock := clusterLockOf(string(path)); lock != "" {
		if end, err := writeTurns.Take(ctx, s.c.Facts, lock); err == nil {
			end()
		}
	}
}
