package vmreinstall

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// A new disk has its source's size until the swap, because PVE does not resize a pending disk. So a storage that
// reserves whole disks is asked for the room before the shutdown.

// ErrNoRoom reports that a storage has no room to grow the new disks.
var ErrNoRoom = errors.New("the VM keeps its old disks, because the new ones need room beside them. " +
	`Free space, or give the disks another storage. To overrule this check, add "storage" to the provider's ignore_checks`)

// Growth is the space that a VM's staged disks have yet to reserve, by storage.
type Growth map[string]codec.Size

// GrowthOf returns the growth to the sizes that are configured for the slots.
func GrowthOf(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, sizeOf func(slot string) codec.Size) Growth {
	growth := Growth{}
	for slot, spare := range stagedDisks(config) {
		disk, _ := codec.ParseDisk(config.Wanted(spare))
		if disk.Size == nil || sizeOf(slot) <= *disk.Size {
			continue
		}
		if s, _, _ := c.View.StorageConfig(ctx, disk.Storage()); s.Type == "lvm" || s.Type == "zfspool" && !s.Sparse {
			growth[s.Storage] += sizeOf(slot) - *disk.Size
		}
	}
	return growth
}

// promises has the room that the run's reinstalls count on.
type promises struct {
	mu    sync.Mutex
	sizes map[string]codec.Size
	// ended counts the reinstalls that have given theirs back.
	ended int
}

// Reserve waits until the growth fits beside that of the run's other reinstalls, which free their old disks at
// their end. A storage that reports no size is not judged. The caller calls release when its reinstall has ended.
func (g Growth) Reserve(ctx context.Context, c *proxmox.Client, node string) (release func(), _ error) {
	p, taken := runfacts.Of[promises](c.Facts), map[string]codec.Size{}
	err := c.Retry(ctx, func() (again bool, _ error) {
		p.mu.Lock()
		ended := p.ended
		p.mu.Unlock()
		storages, _ := c.View.FreshStorages(ctx, node)
		p.mu.Lock()
		defer p.mu.Unlock()
		clear(taken)
		for name, size := range g {
			s, place := storages.Named(name), name
			if !s.Shared {
				place += " on " + node
			}
			if taken[place] = size; s.Total > 0 && size+p.sizes[place] > codec.Size(s.Avail) {
				return p.sizes[place] > 0 || p.ended != ended,
					fmt.Errorf("storage %s has %.1f GiB free, and the new disks grow by %.1f GiB: %w", place, float64(s.Avail)/(1<<30), float64(size)/(1<<30), ErrNoRoom)
			}
		}
		if p.sizes == nil {
			p.sizes = map[string]codec.Size{}
		}
		for place, size := range taken {
			p.sizes[place] += size
		}
		return false, nil
	})
	if err != nil {
		return nil, err
	}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.ended++
		for place, size := range taken {
			p.sizes[place] -= size
		}
	}, nil
}
