package proxmox

import (
	"cmp"
	"context"
	"fmt"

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

// ClaimClone is [Client.ClaimRoom] for a full clone on its source's node. leaves is set if it migrates afterwards. It
// then fails if it does not even fit alone on a local storage.
func (c *Client) ClaimClone(ctx context.Context, source *guestconfig.Config, storage string, leaves bool) (*RoomClaim, error) {
	room := Room{Node: source.Node, Arrivals: ClonedVolumes(source, storage), IsPassing: leaves}
	if !leaves {
		return c.ClaimRoom(ctx, room)
	}
	storages, _ := c.View.Storages(ctx, room.Node) // Without the sizes, nothing is certain.
	room.NeedsVerdict = storages.Shortage(room.Node, room.Arrivals, c.View.Written(ctx)).IsCertain
	claim, err := c.ClaimRoom(ctx, room)
	if err != nil || !claim.Shortage.IsCertain || bool(storages.Named(claim.Shortage.Storage).Shared) {
		return claim, err
	}
	claim.Release()
	return nil, fmt.Errorf("the clone is created on its template's node before it migrates, but %s. Free space there, or choose a storage that has room, such as a shared one", claim.Shortage.Text)
}
