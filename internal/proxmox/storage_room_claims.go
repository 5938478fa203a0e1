package proxmox

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/runfacts"
)

// The free room that PVE reports does not show what the other operations of this run are about to take. So each
// operation that needs much room first enters a claim into the run's one list of claims. It then compares the free room
// with the earlier claims, and waits for them if it does not fit. Waiting only for earlier claims prevents a deadlock.

// RoomPurpose is what room is claimed for. An operation sees only the claims with its own purpose, because each purpose
// has its own rule for what fits.
type RoomPurpose int

// The purposes of a [RoomClaim].
const (
	// RoomForClone is for the volumes of a full clone: see [Client.AwaitRoom].
	RoomForClone RoomPurpose = iota
	// RoomForContainer is for the new volumes of a container's reinstall or restore, and those of its holder.
	RoomForContainer
	// RoomForGrowth is for growing the new disks of a VM's reinstall.
	RoomForGrowth
)

// Place identifies a storage's room. Its Node is "" if the storage is shared.
type Place struct{ Node, Storage string }

// PlaceOf returns the room that a storage of a node uses.
func (storages NodeStorages) PlaceOf(node, name string) Place {
	if storages.Named(name).Shared {
		node = ""
	}
	return Place{Node: node, Storage: name}
}

func (p Place) String() string {
	if p.Node == "" {
		return p.Storage
	}
	return p.Storage + " on " + p.Node
}

// RoomClaim is the room that one operation counts on. Its exported fields do not change once it is entered.
type RoomClaim struct {
	Purpose RoomPurpose
	Sizes   map[Place]codec.Size
	// Replaced is the room of the volumes that the operation destroys before it takes its own.
	Replaced map[Place]codec.Size
	// IsPassing is set if the room is taken only for a while, as by a clone that migrates or the holder of a trial.
	IsPassing bool
	// arrivals are the volumes of a clone, whose room depends on more than their sizes.
	arrivals []Arrival

	client    *Client
	isFreeing atomic.Bool
	// takenAt and releasedAt are the first [RoomVersion] that shows each event, or 0 before that event.
	takenAt, releasedAt atomic.Int64
	// released is closed at the time of end.
	released chan struct{}
	end      time.Time
}

// RoomVersion counts how often the claims of one purpose have taken or released their room. Read it before the free
// room, to know which of those events the free room already shows.
type RoomVersion int64

// roomClaims has all claims of a run, in the order of their entry.
type roomClaims struct {
	mu       sync.Mutex
	all      []*RoomClaim
	versions [RoomForGrowth + 1]RoomVersion
}

func (c *Client) lockRoomClaims() (_ *roomClaims, unlock func()) {
	claims := runfacts.Of[roomClaims](c.Facts)
	claims.mu.Lock()
	return claims, claims.mu.Unlock
}

func (claims *roomClaims) with(purpose RoomPurpose) []*RoomClaim {
	return slices.DeleteFunc(slices.Clone(claims.all), func(claim *RoomClaim) bool { return claim.Purpose != purpose })
}

// RoomVersion returns the current version of the claims with a purpose.
func (c *Client) RoomVersion(purpose RoomPurpose) RoomVersion {
	claims, unlock := c.lockRoomClaims()
	defer unlock()
	return claims.versions[purpose]
}

// ClaimRoom enters a claim, and returns the earlier ones with its purpose, including those that are released.
func (c *Client) ClaimRoom(claim *RoomClaim) (earlier []*RoomClaim) {
	c.ClaimRoomIf(claim, func(found []*RoomClaim) bool {
		earlier = found
		return true
	})
	return earlier
}

// ClaimRoomIf enters a claim only if the function fits accepts it beside the earlier ones. No claim changes meanwhile.
func (c *Client) ClaimRoomIf(claim *RoomClaim, fits func(earlier []*RoomClaim) bool) {
	claims, unlock := c.lockRoomClaims()
	defer unlock()
	if fits(claims.with(claim.Purpose)) {
		claim.client, claim.released = c, make(chan struct{})
		claims.all = append(claims.all, claim)
	}
}

// RecordFreeing records that the replaced volumes are being destroyed, so that the storages may report their room as
// free.
func (r *RoomClaim) RecordFreeing() { r.isFreeing.Store(true) }

// RecordTaken records that the storages now report the claimed room as used. r may be nil.
func (r *RoomClaim) RecordTaken() {
	if r == nil {
		return
	}
	claims, unlock := r.client.lockRoomClaims()
	defer unlock()
	claims.versions[r.Purpose]++
	r.takenAt.Store(int64(claims.versions[r.Purpose]))
}

// Release ends the claim. It may be called again, and r may be nil.
func (r *RoomClaim) Release() {
	if r == nil {
		return
	}
	claims, unlock := r.client.lockRoomClaims()
	defer unlock()
	if r.IsReleased() {
		return
	}
	claims.versions[r.Purpose]++
	r.end = r.client.Clock.Now()
	r.releasedAt.Store(int64(claims.versions[r.Purpose]))
	close(r.released)
}

// Need returns how much of the free room in a place the claim counts on.
func (r *RoomClaim) Need(place Place) codec.Size {
	if r.isFreeing.Load() {
		return r.Sizes[place]
	}
	return max(0, r.Sizes[place]-r.Replaced[place])
}

// IsReleased reports whether the claim has ended.
func (r *RoomClaim) IsReleased() bool { return r.releasedAt.Load() != 0 }

// WasTakenAt reports whether the claim had taken its room at a version.
func (r *RoomClaim) WasTakenAt(version RoomVersion) bool { return version.shows(r.takenAt.Load()) }

// WasReleasedAt reports whether the claim had ended at a version.
func (r *RoomClaim) WasReleasedAt(version RoomVersion) bool {
	return version.shows(r.releasedAt.Load())
}

func (v RoomVersion) shows(event int64) bool { return event != 0 && event <= int64(v) }

// Wait waits until the claim has ended. It returns the error of the context if that ends first.
func (r *RoomClaim) Wait(ctx context.Context) error {
	select {
	case <-r.released:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
