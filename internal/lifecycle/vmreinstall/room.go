package vmreinstall

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A new disk has the size of the template's disk or image until it replaces the old disk, because PVE does not resize a
// pending disk. So if a storage reserves the full size of its disks, the provider checks before the shutdown that it
// has room for the resize.

// ErrNoRoom reports that a storage has no room to grow the new disks.
var ErrNoRoom = errors.New("the VM keeps its old disks, because the new ones need room beside them. " +
	`Free space, or give the disks another storage. To overrule this check, add "storage" to the provider's ignore_checks`)

// Growth is the additional space, by storage, that the new disks of a VM's reinstall will reserve when they are
// resized.
type Growth map[string]codec.Size

// GrowthOf returns the space that a VM's new disks need on thick-provisioned storages to grow to their configured
// sizes. sizeOf returns the configured size for a slot.
func GrowthOf(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, sizeOf func(slot string) codec.Size) Growth {
	growth := Growth{}
	for slot, spare := range stagedDisks(config) {
		disk, _ := codec.ParseDisk(config.Wanted(spare))
		if disk.Size == nil || sizeOf(slot) <= *disk.Size {
			continue
		}
		s, _, _ := c.View.StorageConfig(ctx, disk.Storage())
		isThick := s.Type == "lvm" || (s.Type == "zfspool" && !s.Sparse)
		if isThick {
			growth[s.Storage] += sizeOf(slot) - *disk.Size
		}
	}
	return growth
}

// lack returns an error if the claim own does not fit beside the earlier ones. The storages were read at the given
// version. The result mayFit reports whether another reinstall may still free some room.
func lack(own *proxmox.RoomClaim, earlier []*proxmox.RoomClaim, storages proxmox.NodeStorages, version proxmox.RoomVersion) (mayFit bool, _ error) {
	for place, size := range own.Sizes {
		needed, isInUse := size, false
		for _, other := range earlier {
			if other.Sizes[place] == 0 || other.WasReleasedAt(version) {
				continue
			}
			isInUse = true
			if !other.WasTakenAt(version) {
				needed += other.Need(place)
			}
		}
		if s := storages.Named(place.Storage); s.Total > 0 && needed > codec.Size(s.Avail) {
			return isInUse, fmt.Errorf("storage %s has %.1f GiB free, and the new disks grow by %.1f GiB: %w", place, float64(s.Avail)/(1<<30), float64(size)/(1<<30), ErrNoRoom)
		}
	}
	return false, nil
}

// freeingTime is how long ZFS gets to free the blocks of a deleted disk, which it does in the background.
const freeingTime = 30 * time.Second

// Reserve claims the space g. If that does not fit beside the claims of the run's other reinstalls, it waits for them,
// because each frees its old disks when it ends. A storage that reports no size is not checked. The function suspend
// pauses the caller's timeout during the wait. The caller records when the disks have grown, and releases the claim at
// the end of the reinstall.
func (g Growth) Reserve(ctx context.Context, c *proxmox.Client, node string, suspend func() (resume func())) (own *proxmox.RoomClaim, err error) {
	var freedBy time.Time
	err = c.Retry(ctx, func() (mayFit bool, lacking error) {
		version := c.RoomVersion(proxmox.RoomForGrowth)
		storages, _ := c.View.FreshStorages(ctx, node)
		claim := &proxmox.RoomClaim{Purpose: proxmox.RoomForGrowth, Sizes: map[proxmox.Place]codec.Size{}}
		for name, size := range g {
			claim.Sizes[storages.PlaceOf(node, name)] = size
		}
		c.ClaimRoomIf(claim, func(earlier []*proxmox.RoomClaim) bool {
			mayFit, lacking = lack(claim, earlier, storages, version)
			return lacking == nil
		})
		if lacking == nil {
			own = claim
		}
		if mayFit {
			defer suspend()()
			// The error is ignored here, because the enclosing call of Retry reports an interrupt.
			_ = c.Retry(ctx, func() (bool, error) { return c.RoomVersion(proxmox.RoomForGrowth) == version, nil })
			freedBy = c.Clock.Now().Add(freeingTime)
		}
		return lacking != nil && c.Clock.Now().Before(freedBy), lacking
	})
	return own, err
}
