package vmreinstall

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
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

// Reservation is the storage space that one reinstall expects to use. Other reinstalls in the same run treat that
// space as taken.
type Reservation struct {
	all *reservations
	// sizes has the reserved space by storage. The key of a local storage includes its node.
	sizes map[string]codec.Size
	// grown is the sequence number of the event that the new disks were resized, or 0 before that event.
	// ended is the sequence number of the event that the reinstall has ended, or 0 before that event.
	grown, ended int
}

// reservations has the reservations of all reinstalls in a run, and counts their events.
type reservations struct {
	mu     sync.Mutex
	list   []*Reservation
	events int
}

// RecordGrown records that the new disks were resized, so that the storages now report the reserved space as used. r
// may be nil.
func (r *Reservation) RecordGrown() {
	if r != nil {
		r.all.record(&r.grown)
	}
}

// Release records the end of the reinstall, which may have freed its old disks. r may be nil.
func (r *Reservation) Release() {
	if r != nil {
		r.all.record(&r.ended)
	}
}

func (all *reservations) record(event *int) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.events++
	*event = all.events
}

func (all *reservations) countEvents() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.events
}

// add reserves the space g if it fits on the storages. The argument events is the number of resizes and ends of
// reinstalls that had happened when the storages were read. If the space does not fit, the result mayFit reports
// whether another reinstall may still free some.
func (all *reservations) add(g Growth, node string, storages proxmox.NodeStorages, events int) (_ *Reservation, mayFit bool, _ error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	own := &Reservation{all: all, sizes: map[string]codec.Size{}}
	isSeen := func(event int) bool { return event != 0 && event <= events }
	for name, size := range g {
		s, place, needed, isInUse := storages.Named(name), name, size, false
		if !s.Shared {
			place += " on " + node
		}
		for _, other := range all.list {
			if other.sizes[place] == 0 || isSeen(other.ended) {
				continue
			}
			isInUse = true
			if !isSeen(other.grown) {
				needed += other.sizes[place]
			}
		}
		own.sizes[place] = size
		if s.Total > 0 && needed > codec.Size(s.Avail) {
			return nil, isInUse, fmt.Errorf("storage %s has %.1f GiB free, and the new disks grow by %.1f GiB: %w", place, float64(s.Avail)/(1<<30), float64(size)/(1<<30), ErrNoRoom)
		}
	}
	all.list = append(all.list, own)
	return own, false, nil
}

// freeingTime is how long ZFS gets to free the blocks of a deleted disk, which it does in the background.
const freeingTime = 30 * time.Second

// Reserve reserves the space g. If that does not fit beside the reservations of the run's other reinstalls, it waits
// for them, because each frees its old disks when it ends. A storage that reports no size is not checked. The function
// suspend pauses the caller's timeout during the wait.
func (g Growth) Reserve(ctx context.Context, c *proxmox.Client, node string, suspend func() (resume func())) (own *Reservation, err error) {
	all := runfacts.Of[reservations](c.Facts)
	var freedBy time.Time
	err = c.Retry(ctx, func() (again bool, lack error) {
		events := all.countEvents()
		storages, _ := c.View.FreshStorages(ctx, node)
		if own, again, lack = all.add(g, node, storages, events); again {
			defer suspend()()
			// The error is ignored here, because the enclosing call of Retry reports an interrupt.
			_ = c.Retry(ctx, func() (bool, error) { return all.countEvents() == events, nil })
			freedBy = c.Clock.Now().Add(freeingTime)
		}
		return lack != nil && c.Clock.Now().Before(freedBy), lack
	})
	return own, err
}
