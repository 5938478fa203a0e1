package ctreinstall

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/runfacts"
)

// A claim is the room on thick storages that a reinstall counts on until it has created its new volumes, or that the
// holder container of a trial takes while it exists.
type claim struct {
	sizes   map[room]codec.Size
	isTrial bool
	// released is closed when the claim ends.
	released chan struct{}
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
	o.all = slices.DeleteFunc(o.all, func(each *claim) bool { return each == c })
	close(c.released)
}

// claimRoom keeps the holder container of a trial from taking the room on a thick storage that another reinstall of the
// run counts on. The argument sizes has the sizes of the new volumes, by storage.
func (r *reinstallation) claimRoom(ctx context.Context, sizes map[string]codec.Size, isTrial bool) (release func(), err error) {
	own := &claim{sizes: map[room]codec.Size{}, isTrial: isTrial, released: make(chan struct{})}
	storages, _ := r.c.View.Storages(ctx, r.guest.Node) // A storage that cannot be listed is not known to be thick.
	for name, size := range sizes {
		storage := storages.Named(name)
		key := room{node: r.guest.Node, storage: name}
		if storage.Shared {
			key.node = ""
		}
		if storage.Features().Thick && size > 0 {
			own.sizes[key] = size
		}
	}
	open := runfacts.Of[openClaims](r.c.Facts)
	earlier := open.add(own)
	for key := range own.sizes {
		if err := r.awaitRoom(ctx, key, own, earlier); err != nil {
			open.release(own)
			return nil, err
		}
	}
	return func() { open.release(own) }, nil
}

// awaitRoom waits for the earlier claims on a storage, unless its free room is enough for all of them and this one. Two
// reinstalls never wait for each other, and waiting only for earlier claims prevents a deadlock.
func (r *reinstallation) awaitRoom(ctx context.Context, key room, own *claim, earlier []*claim) error {
	claimed := own.sizes[key]
	var rivals []*claim
	for _, each := range earlier {
		claimed += each.sizes[key]
		if each.sizes[key] > 0 && (own.isTrial || each.isTrial) {
			rivals = append(rivals, each)
		}
	}
	if len(rivals) == 0 {
		return nil
	}
	storages, _ := r.c.View.FreshStorages(ctx, r.guest.Node) // A storage that cannot be listed is not known to have room.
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
