package vmids

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
)

// PVE assigns backups to a guest by its VMID alone. A new guest would inherit those of a former guest, and its own
// backups would prune them. A large backup server takes minutes to list all, so only the VMIDs that are next are looked up.

// ampleRoom is the number of VMIDs that backups are unlikely to use up. A plan with that many above the highest looks up none.
const ampleRoom = 64

// concurrentLookups is the number of VMIDs whose backups are looked up at once.
const concurrentLookups = 10

// MarkBackedUp records a backup that this process creates, which the run's list of backups may lack.
func (a *Allocator) MarkBackedUp(vmid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.backedUp[vmid] = true
}

// learnBackups finds out which of some VMIDs have backups.
func (a *Allocator) learnBackups(ctx context.Context, vmids ...int) {
	var lookups errgroup.Group
	lookups.SetLimit(concurrentLookups)
	for _, vmid := range vmids {
		lookups.Go(func() error {
			hasBackups := a.cluster.HasBackups(ctx, vmid)
			a.mu.Lock()
			defer a.mu.Unlock()
			if ctx.Err() == nil {
				a.backedUp[vmid] = a.backedUp[vmid] || hasBackups
			}
			return nil
		})
	}
	_ = lookups.Wait()
}

// haveBackups reports whether all of some VMIDs are known to have backups.
func (a *Allocator) haveBackups(vmids []int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !slices.ContainsFunc(vmids, func(vmid int) bool { return !a.backedUp[vmid] })
}

// consider looks up the VMIDs that are allocated after mark, until it has found as many without backups as are needed.
func (a *Allocator) consider(ctx context.Context, found InUse, mark, needed int) {
	for ctx.Err() == nil {
		unknown := a.unknownAmongNext(found, mark, needed)
		if len(unknown) == 0 {
			return
		}
		a.learnBackups(ctx, unknown...)
	}
}

// unknownAmongNext goes through some of the next VMIDs that are not known to have backups, and returns those that were
// not looked up.
func (a *Allocator) unknownAmongNext(found InUse, mark, number int) (unknown []int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	isSkipped := func(vmid int) bool { return a.backedUp[vmid] || a.isKept(vmid) || a.isTaken(found, vmid) }
	last := mark
	for ; number > 0; number-- {
		vmid := a.firstAfter(last, isSkipped)
		if vmid == 0 && found.allowsReuse {
			vmid, found.allowsReuse = a.firstAfter(0, isSkipped), false
		}
		if vmid == 0 {
			break
		}
		if _, isKnown := a.backedUp[vmid]; !isKnown {
			unknown = append(unknown, vmid)
		}
		last = vmid
	}
	return slices.Compact(slices.Sorted(slices.Values(unknown)))
}

// forecastBackups is [Allocator.consider] for a count of the VMIDs that are left.
func (a *Allocator) forecastBackups(ctx context.Context, found InUse, mark, needed int) {
	if a.options.Range.above(mark) < ampleRoom {
		a.consider(ctx, found, mark, needed)
	}
}

// isBlockedByBackups reports whether a VMID is not even allocated as the last resort. A template's VMID is meant to be
// reused, and so is that of a guest which is replaced in a full range. The caller holds the lock.
func (a *Allocator) isBlockedByBackups(vmid int) bool {
	return a.backedUp[vmid] && !a.options.Reuse && !a.freed[vmid]
}

// blockedAbove returns the sorted VMIDs above mark that only their backups keep from being allocated. The caller holds
// the lock.
func (a *Allocator) blockedAbove(found InUse, mark int) []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a.backedUp)), func(vmid int) bool {
		isCandidate := vmid > mark && a.options.Range.Contains(vmid) && !found.has(vmid)
		return !isCandidate || !a.isBlockedByBackups(vmid)
	})
}

// countAbove counts the VMIDs above mark that can be allocated.
func (a *Allocator) countAbove(found InUse, mark int) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.options.Range.above(mark) - len(a.blockedAbove(found, mark))
}
