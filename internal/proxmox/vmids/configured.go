package vmids

import (
	"context"
	"maps"
	"slices"
)

// Notes passes the VMIDs that a configuration sets from a plan to its apply. The apply runs in
// another process, which is asked about a guest only when that guest's turn comes.
type Notes interface {
	Add(vmid int)
	Remove(vmid int)
	Has(vmid int) bool
}

// Keep excludes a configured VMID from automatic allocation until its guest is created.
func (a *Allocator) Keep(vmid int) {
	if !a.options.Range.Contains(vmid) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.kept[vmid] = true
	if notes := a.options.Notes; notes != nil {
		notes.Add(vmid)
	}
}

// Created is [Allocator.Release] for a guest that now exists.
func (a *Allocator) Created(vmid int) {
	a.Release(vmid)
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.kept, vmid)
}

// isKept reports whether this process knows that a VMID is configured. The caller holds the lock.
func (a *Allocator) isKept(vmid int) bool { return a.kept[vmid] }

// isKeptOrNoted is like isKept, but includes what earlier plans have noted.
func (a *Allocator) isKeptOrNoted(vmid int) bool {
	notes := a.options.Notes
	return a.kept[vmid] || (notes != nil && notes.Has(vmid))
}

// Outlook describes automatic allocation once the guests with configured VMIDs exist.
type Outlook struct {
	// Highest is the highest VMID that is in use, reserved or configured. Left counts the VMIDs
	// above it, and Skipped the free ones below it.
	Highest, Left, Skipped int
	// Reuses is set if no pool reserves the lower VMIDs. Left then counts all free ones, and the other fields are 0.
	Reuses bool
}

// Outlook returns the prospects for automatic VMIDs, according to the shared view of the cluster. Beyond the number of
// VMIDs that are needed, it may count some that have backups.
func (a *Allocator) Outlook(ctx context.Context, needed int) (Outlook, error) {
	found, err := a.inUse(ctx)
	if err != nil {
		return Outlook{}, err
	}
	return a.outlook(ctx, found, needed), nil
}

func (a *Allocator) outlook(ctx context.Context, found InUse, needed int) Outlook {
	bounds := a.options.Range
	used, mark := a.usage(found)
	a.mu.Lock()
	kept := slices.Sorted(maps.Keys(a.kept))
	a.mu.Unlock()
	if found.allowsReuse {
		a.forecastBackups(ctx, found, mark, needed)
		return Outlook{Left: a.countReusable(found, kept...), Reuses: true}
	}
	o := Outlook{Highest: mark}
	for _, vmid := range kept {
		if vmid <= o.Highest {
			continue
		}
		o.Highest = vmid
		used++
	}
	a.forecastBackups(ctx, found, o.Highest, needed)
	o.Left = a.countAbove(found, o.Highest)
	o.Skipped = bounds.Size() - bounds.above(o.Highest) - used
	return o
}
