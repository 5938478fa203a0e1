package vmids

import (
	"context"
	"maps"
	"slices"
)

// inUse returns the cluster's list for a plan, with the decision whether its free VMIDs are reused.
func (a *Allocator) inUse(ctx context.Context) (InUse, error) {
	found, err := a.cluster.InUse(ctx)
	if err != nil {
		return found, err
	}
	found.allowsReuse = a.allowsReuse(ctx, found)
	return found, nil
}

// HasNoPool reports whether no pool reserves the VMIDs that were used.
func (a *Allocator) HasNoPool() bool { return a.options.Reuse || a.options.Pool == "" }

// allowsReuse reports whether lower VMIDs follow the end of the range. They do unless a pool has reservations, or will get some.
func (a *Allocator) allowsReuse(ctx context.Context, found InUse) bool {
	if a.HasNoPool() {
		return true
	}
	if len(found.Reserved) > 0 {
		return false
	}
	mayReserve, err := a.cluster.MayReserve(ctx, a.options.Pool)
	return err == nil && !mayReserve
}

// isTaken reports whether a VMID below the mark cannot be reused. The caller holds the lock.
func (a *Allocator) isTaken(found InUse, vmid int) bool {
	isListed := found.has(vmid) && !a.freed[vmid]
	isUsedByThisRun := a.ours[vmid] || a.leaving[vmid]
	return isListed || isUsedByThisRun || a.unavailable[vmid]
}

// countReusable counts the free VMIDs of the whole range, apart from the given ones. It returns 0 if none is reused.
func (a *Allocator) countReusable(found InUse, except ...int) int {
	if !found.allowsReuse {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	known := slices.Clone(found.Guests)
	for _, vmids := range []map[int]bool{a.ours, a.unavailable, a.leaving} {
		known = slices.AppendSeq(known, maps.Keys(vmids))
	}
	taken := slices.DeleteFunc(known, func(vmid int) bool { return !a.isTaken(found, vmid) })
	taken = slices.DeleteFunc(slices.Concat(taken, except, a.blockedAbove(found, 0)), func(vmid int) bool { return !a.options.Range.Contains(vmid) })
	slices.Sort(taken)
	return a.options.Range.Size() - len(slices.Compact(taken))
}

// Reuses reports whether a VMID can be allocated again once this process has destroyed its guest. That of a
// template cannot: see [Allocator.Retire].
func (a *Allocator) Reuses(ctx context.Context, vmid int) bool {
	found, err := a.inUse(ctx)
	if err != nil {
		return false
	}
	return found.allowsReuse && !a.options.Reuse && a.options.Range.Contains(vmid)
}

// BeginDestroy keeps a VMID from being reused until [Allocator.EndDestroy], because the steps after a guest's destroy
// find its remains by that VMID.
func (a *Allocator) BeginDestroy(vmid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.leaving[vmid] = true
}

// EndDestroy frees the VMID if its guest is gone with all that it had. Otherwise this process does not allocate it.
func (a *Allocator) EndDestroy(vmid int, isGone bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if isGone {
		delete(a.leaving, vmid)
		a.freed[vmid] = true
	}
}

// MayHaveRemains reports whether an allocated VMID is a reused one that no destroy of this process has cleared.
func (a *Allocator) MayHaveRemains(vmid int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.reused[vmid] && !a.freed[vmid]
}
