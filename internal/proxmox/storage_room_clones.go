package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// ClonedVolumes returns what a full clone puts on a storage. With "", each volume is on that of its source.
func ClonedVolumes(source *guestconfig.Config, storage string) (arrivals []Arrival) {
	for slot, volid := range source.Volumes() {
		if size := guestconfig.SizeIn(source.Get(slot)); size > 0 && !guestconfig.UnusedSlots.Has(slot) {
			arrivals = append(arrivals, Arrival{
				Slot: slot, Storage: cmp.Or(storage, codec.Disk{Volume: volid}.Storage()), Size: size,
				Source: volid, SourceNode: source.Node, Kind: source.Kind, IsCloned: true,
			})
		}
	}
	return arrivals
}

// withoutOldClones drops the clones that ended so long ago that the cached free space shows them.
func (c *Client) withoutOldClones(clones []*RoomClaim) []*RoomClaim {
	return slices.DeleteFunc(clones, func(clone *RoomClaim) bool { return clone.IsReleased() && c.Clock.Now().Sub(clone.end) > viewTTL })
}

// HasPassingClones reports whether clones of this run are on their way to other nodes, and take space only for a while.
func (c *Client) HasPassingClones() bool {
	claims, unlock := c.lockRoomClaims()
	defer unlock()
	return anyPassing(c.withoutOldClones(claims.with(RoomForClone)))
}

func anyPassing(clones []*RoomClaim) bool {
	return slices.ContainsFunc(clones, func(clone *RoomClaim) bool { return clone.IsPassing })
}

// AwaitRoom lets a full clone on its source's node wait for the earlier ones of this run, while it is certain not to fit
// beside them. leaves is set if it migrates afterwards, and it then fails if it does not even fit alone. Release the
// claim once its volumes are in their places, also after an error.
func (c *Client) AwaitRoom(ctx context.Context, source *guestconfig.Config, storage string, leaves bool) (*RoomClaim, error) {
	own := &RoomClaim{Purpose: RoomForClone, Sizes: map[Place]codec.Size{}, IsPassing: leaves, arrivals: ClonedVolumes(source, storage)}
	for _, each := range own.arrivals { // No clone waits on a shared storage, so each place counts as the node's.
		own.Sizes[Place{source.Node, each.Storage}] += each.Size
	}
	earlier := c.withoutOldClones(c.ClaimRoom(own))
	for _, each := range own.arrivals {
		if err := c.awaitRoomOn(ctx, Place{source.Node, each.Storage}, own, slices.Clone(earlier)); err != nil {
			return own, err
		}
	}
	return own, nil
}

func (c *Client) awaitRoomOn(ctx context.Context, place Place, own *RoomClaim, earlier []*RoomClaim) error {
	node, name := place.Node, place.Storage
	earlier = slices.DeleteFunc(earlier, func(clone *RoomClaim) bool { return clone.Sizes[place] == 0 })
	if !own.IsPassing && !anyPassing(earlier) {
		return nil
	}
	storages, _ := c.View.Storages(ctx, node) // Without the sizes, nothing is certain.
	for isFresh := false; ; isFresh = true {
		storage, arrivals := storages.Named(name), arrivalsOn(name, own.arrivals)
		for _, clone := range earlier {
			arrivals = append(arrivals, arrivalsOn(name, clone.arrivals)...)
		}
		if storage.Shared {
			return nil
		}
		switch shortage := storage.Shortage(node, arrivals, c.View.Written(ctx)); {
		case !shortage.IsCertain, len(earlier) == 0 && !own.IsPassing:
			return nil
		case !isFresh:
		case len(earlier) == 0:
			return fmt.Errorf("the clone is created on its template's node before it migrates, but %s. Free space there, or choose a storage that has room, such as a shared one", shortage.Text)
		default:
			if err := earlier[0].Wait(ctx); err != nil {
				return fmt.Errorf("waiting for other clones to leave storage %s: %w", place, err)
			}
		}
		earlier = slices.DeleteFunc(earlier, (*RoomClaim).IsReleased)
		storages, _ = c.View.FreshStorages(ctx, node)
	}
}
