package proxmox

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// RestoreRoom is the room that a restore in place needs beside the guest's present volumes. A backup does not tell how
// much data each volume has, so the source of each arrival is the volume that it replaces.
type RestoreRoom struct {
	Node, Backup string
	Arrivals     []Arrival
}

// RestoreRoomRemedy names the ways past a [RestoreRoom.Shortage].
const RestoreRoomRemedy = "Free space, or give the volumes another storage: the guest keeps its own until the backup is restored beside them. " +
	"To destroy the guest first, with the volumes that the backup lacks and no way back, apply with -replace and its address"

// Shortage returns the worst shortage on the node's storages.
func (r RestoreRoom) Shortage(ctx context.Context, c *Client, storages NodeStorages) Shortage {
	byVolumes := storages.Shortage(r.Node, r.Arrivals, c.View.Written(ctx))
	if byVolumes.IsCertain || len(r.Arrivals) == 0 {
		return byVolumes
	}
	if byBackup := r.shortageByBackup(ctx, c, storages); byBackup.Text != "" {
		return byBackup
	}
	return byVolumes
}

// shortageByBackup compares the backup's size with the free space, if all volumes go to one storage. That size is only
// an estimate if the storage compresses, or if it comes from Proxmox Backup Server, which counts zeros too. For a VM,
// that server reports the full size of the disks, which tells nothing new.
func (r RestoreRoom) shortageByBackup(ctx context.Context, c *Client, storages NodeStorages) Shortage {
	to, isFromServer := storages.Named(r.Arrivals[0].Storage), storages.Named(codec.Disk{Volume: r.Backup}.Storage()).Type == "pbs"
	isSpread := len(arrivalsOn(to.Storage, r.Arrivals)) < len(r.Arrivals)
	isUnlimited := slices.ContainsFunc(r.Arrivals, func(a Arrival) bool { return a.Size == 0 })
	fitsWhole := to.Shortage(r.Node, r.Arrivals, FullSize).Text == "" && !isUnlimited
	tellsNothing := isSpread || (isFromServer && r.Arrivals[0].Kind == guestconfig.KindVM)
	if to.Total == 0 || fitsWhole || tellsNothing {
		return Shortage{}
	}
	backup, _, _ := c.Storage.Volume(ctx, r.Node, r.Backup) // The restore reports a missing backup.
	if backup.Size <= to.Avail {
		return Shortage{}
	}
	text := fmt.Sprintf("the backup has %s, and storage %s on %s has %s free", inFittingUnit(codec.Size(backup.Size)), to.Storage, r.Node, inFittingUnit(codec.Size(to.Avail)))
	return Shortage{Storage: to.Storage, Text: text, IsCertain: !isFromServer && !compresses(to)}
}

// Claim is [Client.ClaimRoom] for the restore. It fails if that is certain not to fit, unless ignoresRoom is set.
func (r RestoreRoom) Claim(ctx context.Context, c *Client, ignoresRoom bool, suspend func() (resume func())) (*RoomClaim, error) {
	claim, err := c.ClaimRoom(ctx, Room{Node: r.Node, Arrivals: r.Arrivals, NeedsVerdict: true, Suspend: suspend})
	if err != nil || ignoresRoom {
		return claim, err
	}
	storages, _ := c.View.Storages(ctx, r.Node) // The claim has just read them.
	if shortage := r.Shortage(ctx, c, storages); shortage.IsCertain {
		claim.Release()
		return nil, fmt.Errorf("%s. %s. To overrule this check, add \"storage\" to the provider's ignore_checks", shortage.Text, RestoreRoomRemedy)
	}
	return claim, nil
}
