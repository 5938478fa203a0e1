package ctreinstall

import (
	"context"
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// oldSizeTimeout limits the reads of the old volumes' sizes on one storage, which a reinstall can do without.
const oldSizeTimeout = 5 * time.Second

// claimRoom keeps the holder container of a trial from taking the room on a thick storage that another reinstall of the
// run counts on. The argument sizes has the sizes of the new volumes, by storage. They replace the volumes of old, which
// is nil for a holder container. A reinstall releases its claim once it has created its new volumes, and a trial once
// its holder is gone.
func (r *reinstallation) claimRoom(ctx context.Context, sizes map[string]codec.Size, old *guestconfig.Config, isTrial bool) (*proxmox.RoomClaim, error) {
	own := &proxmox.RoomClaim{Purpose: proxmox.RoomForContainer, Sizes: map[proxmox.Place]codec.Size{}, Replaced: map[proxmox.Place]codec.Size{}, IsPassing: isTrial}
	storages, _ := r.c.View.Storages(ctx, r.guest.Node) // A storage that cannot be listed is not known to be thick.
	for name, size := range sizes {
		storage, place := storages.Named(name), storages.PlaceOf(r.guest.Node, name)
		if !storage.Features().Thick || size == 0 {
			continue
		}
		own.Sizes[place] = size
		if old != nil {
			brief, cancel := context.WithTimeout(ctx, oldSizeTimeout)
			own.Replaced[place], _ = r.freedByDestroy(brief, old, storage) // Room that cannot be read is not counted on.
			cancel()
		}
	}
	earlier := slices.DeleteFunc(r.c.ClaimRoom(own), (*proxmox.RoomClaim).IsReleased)
	for place := range own.Sizes {
		if err := r.awaitRoom(ctx, place, own, earlier); err != nil {
			own.Release()
			return nil, err
		}
	}
	return own, nil
}

// awaitRoom waits for the earlier claims on a storage, unless its free room is enough for all of them and this one. Two
// reinstalls never wait for each other.
func (r *reinstallation) awaitRoom(ctx context.Context, place proxmox.Place, own *proxmox.RoomClaim, earlier []*proxmox.RoomClaim) error {
	var rivals []*proxmox.RoomClaim
	for _, each := range earlier {
		if each.Sizes[place] > 0 && (own.IsPassing || each.IsPassing) {
			rivals = append(rivals, each)
		}
	}
	if len(rivals) == 0 {
		return nil
	}
	storages, _ := r.c.View.FreshStorages(ctx, r.guest.Node) // A storage that cannot be listed is not known to have room.
	// The needs are read after the free room, which may include what a destroy has just freed.
	claimed := own.Need(place)
	for _, each := range earlier {
		claimed += each.Need(place)
	}
	if claimed <= codec.Size(storages.Named(place.Storage).Avail) {
		return nil
	}
	for _, rival := range rivals {
		if err := rival.Wait(ctx); err != nil {
			return fmt.Errorf("cannot wait any longer for the other reinstalls on storage %s, which has too little free room for all of them at once: %w", place.Storage, err)
		}
	}
	return nil
}
