package ctreinstall

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// oldSizeTimeout limits the reads of the old volumes' sizes on one storage, which a reinstall can do without.
const oldSizeTimeout = 5 * time.Second

// A claim is the room on thick storages that a reinstall counts on until it has created its new volumes, or that the
// holder container of a trial takes while it exists.
type claim struct {
	sizes   map[room]codec.Size
	isTrial bool
	// oldSizes is the room of the old volumes, which the storage may report as free once isDestroying is set.
	oldSizes     map[room]codec.Size
	isDestroying atomic.Bool
	// released is closed when the claim ends.
	released chan struct{}
}

// need returns how much of a storage's free room the claim counts on.
func (c *claim) need(key room) codec.Size {
	if c.isDestroying.Load() {
		return c.sizes[key]
	}
	return max(0, c.sizes[key]-c.oldSizes[key])
}

// room identifies a storage's space. Its node is "" if the storage is shared.
type room struct{ node, storage string }

// openClaims has the claims of a run that have not ended.
type openClaims struct {
	mu  sync.Mutex
	all []*claim
}

func (o *openClaims) add(c *claim) (earlier []*claim) {
	o.mu.Lock()
	defer o.mu.Unlock()
	earlier = slices.Clone(o.all)
	o.all = append(o.all, c)
	return earlier
}

func (o *openClaims) release(c *claim) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.Index(o.all, c); i >= 0 {
		o.all = slices.Delete(o.all, i, i+1)
		close(c.released)
	}
}

// claimRoom keeps the holder container of a trial from taking the room on a thick storage that another reinstall of the
// run counts on. The argument sizes has the sizes of the new volumes, by storage. They replace the volumes of old, which
// is nil for a holder container.
func (r *reinstallation) claimRoom(ctx context.Context, sizes map[string]codec.Size, old *guestconfig.Config, isTrial bool) (*claim, error) {
	own := &claim{sizes: map[room]codec.Size{}, oldSizes: map[room]codec.Size{}, isTrial: isTrial, released: make(chan struct{})}
	storages, _ := r.c.View.Storages(ctx, r.guest.Node) // A storage that cannot be listed is not known to be thick.
	for name, size := range sizes {
		storage := storages.Named(name)
		key := room{node: r.guest.Node, storage: name}
		if storage.Shared {
			key.node = ""
		}
		if !storage.Features().Thick || size == 0 {
			continue
		}
		own.sizes[key] = size
		if old != nil {
			brief, cancel := context.WithTimeout(ctx, oldSizeTimeout)
			own.oldSizes[key], _ = r.freedByDestroy(brief, old, storage) // Room that cannot be read is not counted on.
			cancel()
		}
	}
	earlier := runfacts.Of[openClaims](r.c.Facts).add(own)
	for key := range own.sizes {
		if err := r.awaitRoom(ctx, key, own, earlier); err != nil {
			r.release(own)
			return nil, err
		}
	}
	return own, nil
}

func (r *reinstallation) release(c *claim) {
	runfacts.Of[openClaims](r.c.Facts).release(c)
}

// awaitRoom waits for the earlier claims on a storage, unless its free room is enough for all of them and this one. Two
// reinstalls never wait for each other, and waiting only for earlier claims prevents a deadlock.
func (r *reinstallation) awaitRoom(ctx context.Context, key room, own *claim, earlier []*claim) error {
	var rivals []*claim
	for _, each := range earlier {
		if each.sizes[key] > 0 && (own.isTrial || each.isTrial) {
			rivals = append(rivals, each)
		}
	}
	if len(rivals) == 0 {
		return nil
	}
	storages, _ := r.c.View.FreshStorages(ctx, r.guest.Node) // A storage that cannot be listed is not known to have room.
	// The needs are read after the free room, which may include what a destroy has just freed.
	claimed := own.need(key)
	for _, each := range earlier {
		claimed += each.need(key)
	}
	if claimed <= codec.Size(storages.Named(key.storage).Avail) {
		return nil
	}
	for _, rival := range rivals {
		select {
		case <-rival.released:
		case <-ctx.Done():
			return fmt.Errorf("cannot wait any longer for the other reinstalls on storage %s, which has too little free room for all of them at once: %w", key.storage, ctx.Err())
		}
	}
	return nil
}
