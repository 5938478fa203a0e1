package proxmox

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/runfacts"
)

// The free room that PVE reports does not show what the other operations of this run are about to take. So each clone,
// reinstall and restore first enters a claim into the run's one list. It waits while it is certain not to fit beside the
// earlier claims, by [NodeStorage.Shortage], until none of them is left on that storage.
//
// Waiting only for earlier claims prevents a deadlock, as long as no operation waits for a second claim, or for its
// turn in a rolling update, while it has a claim.

// Room is what an operation is about to put on the storages of a node.
type Room struct {
	Node     string
	Arrivals []Arrival
	// Replaced is the part of that room, by storage, that the operation frees before it takes it.
	Replaced map[string]codec.Size
	// IsPassing is set if the operation frees room again before it ends, like a clone that migrates.
	IsPassing bool
	// NeedsVerdict asks for a current [RoomClaim.Shortage], also if no other claim is near.
	NeedsVerdict bool
	// Suspend stops the operation's timeout during a wait. It may be nil.
	Suspend func() (resume func())
}

// RoomClaim is the room that one operation counts on. The methods that end a phase accept nil.
type RoomClaim struct {
	// Shortage is set if the claim turned out not to fit even alone. The operation decides whether it goes on.
	Shortage Shortage

	room               Room
	client             *Client
	isFreeing, isTaken atomic.Bool
	releasedAt         atomic.Pointer[time.Time]
}

// RecordFreeing records that the replaced volumes are being destroyed, so that their room may be reported as free.
func (r *RoomClaim) RecordFreeing() { r.isFreeing.Store(true) }

// RecordTaken records that the storages now report the claimed room as used.
func (r *RoomClaim) RecordTaken() {
	if r != nil {
		r.isTaken.Store(true)
	}
}

// Release ends the claim. It may be called again.
func (r *RoomClaim) Release() {
	if r != nil {
		r.releasedAt.CompareAndSwap(nil, new(r.client.Clock.Now()))
	}
}

func (r *RoomClaim) hasEnded() bool { return r.releasedAt.Load() != nil }

// uses reports whether the claim is on a node's storage.
func (r *RoomClaim) uses(node string, storage NodeStorage) bool {
	isThere := r.room.Node == node || bool(storage.Shared)
	return isThere && slices.ContainsFunc(r.room.Arrivals, func(a Arrival) bool { return a.Storage == storage.Storage })
}

// roomClaims has the claims of a run in the order of their entry, until a cached list of storages shows their end.
type roomClaims struct {
	mu  sync.Mutex
	all []*RoomClaim
}

// recentClaims returns the run's claims, and then enters further ones.
func (c *Client) recentClaims(entered ...*RoomClaim) []*RoomClaim {
	claims := runfacts.Of[roomClaims](c.Facts)
	claims.mu.Lock()
	defer claims.mu.Unlock()
	earlier := slices.DeleteFunc(claims.all, func(r *RoomClaim) bool { return r.hasEnded() && c.Clock.Now().Sub(*r.releasedAt.Load()) > viewTTL })
	claims.all = slices.Concat(earlier, entered)
	return earlier
}

// HasPassingClaims reports whether operations of this run take room only for a while.
func (c *Client) HasPassingClaims() bool {
	return slices.ContainsFunc(c.recentClaims(), func(r *RoomClaim) bool { return r.room.IsPassing })
}

// sortClaims returns the claims that have not ended, and those of them whose room is not taken yet. Call it before the
// free room is read, so that room which is taken meanwhile counts twice rather than not at all.
func sortClaims(claims []*RoomClaim) (open, untaken []*RoomClaim) {
	open = slices.DeleteFunc(slices.Clone(claims), (*RoomClaim).hasEnded)
	return open, slices.DeleteFunc(slices.Clone(open), func(r *RoomClaim) bool { return r.isTaken.Load() })
}

// shortageBeside returns the first storage that is certain to have no room for a claim beside others. One that reports
// no size is not judged.
func (r *RoomClaim) shortageBeside(ctx context.Context, others []*RoomClaim, storages NodeStorages) Shortage {
	node := r.room.Node
	for _, storage := range storages {
		if !r.uses(node, storage) {
			continue
		}
		var arrivals []Arrival
		for _, each := range append(slices.Clone(others), r) {
			if !each.uses(node, storage) {
				continue
			}
			arrivals = append(arrivals, arrivalsOn(storage.Storage, each.room.Arrivals)...)
			if !each.isFreeing.Load() {
				storage.Avail += codec.Int(each.room.Replaced[storage.Storage])
			}
		}
		if found := storage.Shortage(node, arrivals, r.client.View.Written(ctx)); found.IsCertain {
			return found
		}
	}
	return Shortage{}
}

// fitsEasily reports whether a claim needs no current list of storages: no other is on a storage of the same name, or
// the cached list has room for all of them.
func (r *RoomClaim) fitsEasily(ctx context.Context, earlier []*RoomClaim) bool {
	isContested := func(a Arrival) bool {
		return slices.ContainsFunc(earlier, func(other *RoomClaim) bool { return len(arrivalsOn(a.Storage, other.room.Arrivals)) > 0 })
	}
	if !slices.ContainsFunc(r.room.Arrivals, isContested) {
		return true
	}
	storages, _ := r.client.View.Storages(ctx, r.room.Node)
	return !r.shortageBeside(ctx, earlier, storages).IsCertain
}

// freeingTime is how long a storage gets to free what the last claim has deleted, which ZFS does in the background.
const freeingTime = 30 * time.Second

// ClaimRoom enters a claim, and waits for the earlier ones while it is certain not to fit beside them. It fails only if
// the context ends. Release the claim once the room is taken, and what the operation frees is free.
func (c *Client) ClaimRoom(ctx context.Context, room Room) (*RoomClaim, error) {
	own := &RoomClaim{room: room, client: c}
	earlier := c.recentClaims(own)
	if !room.NeedsVerdict && own.fitsEasily(ctx, earlier) {
		return own, nil
	}
	var awaited int // While the claim waits, this counts the steps that the earlier ones have left.
	var freedBy time.Time
	var resume func()
	err := c.Retry(ctx, func() (again bool, _ error) {
		open, untaken := sortClaims(earlier)
		if steps := len(open) + len(untaken); awaited == 0 || steps < awaited {
			storages, _ := c.View.FreshStorages(ctx, room.Node)
			own.Shortage, awaited = own.shortageBeside(ctx, untaken, storages), 0
			if slices.ContainsFunc(open, func(r *RoomClaim) bool { return r.uses(room.Node, storages.Named(own.Shortage.Storage)) }) {
				awaited = steps
			}
		}
		if awaited > 0 {
			freedBy = c.Clock.Now().Add(freeingTime)
			if resume == nil && room.Suspend != nil {
				resume = room.Suspend()
			}
		}
		return own.Shortage.IsCertain && c.Clock.Now().Before(freedBy), nil
	})
	if resume != nil {
		resume()
	}
	if err != nil {
		own.Release()
		return nil, fmt.Errorf("wait for the other guests of this apply on storage %s, which has no room for all of them at once: %w", own.Shortage.Storage, err)
	}
	return own, nil
}

// HasRoom reports whether a storage is known to have room for a further copy of a size, beside all claims of the run,
// including the caller's. It does not wait, and claims nothing.
func (c *Client) HasRoom(ctx context.Context, node, storage string, size codec.Size) bool {
	_, untaken := sortClaims(c.recentClaims())
	storages, _ := c.View.FreshStorages(ctx, node)
	rest := storages.Named(storage)
	rest.Avail -= codec.Int(size + LeastRoom)
	further := &RoomClaim{room: Room{Node: node, Arrivals: []Arrival{{Storage: storage}}}, client: c}
	return rest.Avail >= 0 && !further.shortageBeside(ctx, untaken, NodeStorages{rest}).IsCertain
}
