package ctreinstall

import (
	"context"
	"fmt"
	"math"
	"slices"

	"golang.org/x/sync/semaphore"

	"terraform-provider-proxmox/internal/runfacts"
)

// roomClaims keeps the holder container of a trial from taking the room on a thick storage that another reinstall of
// the run counts on. A reinstall has one claim from its check of the room until its end. A trial has all claims while
// its holder container exists.
var roomClaims runfacts.Map[room, *semaphore.Weighted]

const allClaims = math.MaxInt32

// room identifies a storage's space. Its node is "" if the storage is shared.
type room struct{ node, storage string }

// claimRoom waits for count claims on each of the named storages that is thick.
func (r *reinstallation) claimRoom(ctx context.Context, count int64, names ...string) (release func(), err error) {
	var held []*semaphore.Weighted
	release = func() {
		for _, claims := range held {
			claims.Release(count)
		}
	}
	storages, _ := r.c.View.Storages(ctx, r.guest.Node)        // A storage that cannot be listed is not known to be thick.
	for _, name := range slices.Sorted(slices.Values(names)) { // The fixed order prevents a deadlock.
		storage := storages.Named(name)
		if !storage.Features().Thick {
			continue
		}
		key := room{node: r.guest.Node, storage: name}
		if storage.Shared {
			key.node = ""
		}
		claims, _ := roomClaims.Claim(r.c.Facts, key, semaphore.NewWeighted(allClaims))
		if err := claims.Acquire(ctx, count); err != nil {
			release()
			return nil, fmt.Errorf("cannot wait any longer for the other reinstalls on storage %s: %w", name, err)
		}
		held = append(held, claims)
	}
	return release, nil
}
