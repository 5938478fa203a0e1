package vmids

import (
	"maps"
	"slices"
)

// PVE assigns backups to a guest by its VMID alone. A new guest would inherit those of a former guest, and its own
// backups would prune them.

// MarkBackedUp records a backup that this process creates, which the run's list of backups may lack.
func (a *Allocator) MarkBackedUp(vmid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.backedUp[vmid] = true
}

// hasBackups reports whether a VMID is known to have backups. The caller holds the lock.
func (a *Allocator) hasBackups(found InUse, vmid int) bool {
	return len(found.backups[vmid]) > 0 || a.backedUp[vmid]
}

// isBlockedByBackups reports whether a VMID is not even allocated as the last resort. A template's VMID is meant to be
// reused, and so is that of a guest which is replaced in a full range. The caller holds the lock.
func (a *Allocator) isBlockedByBackups(found InUse, vmid int) bool {
	return a.hasBackups(found, vmid) && !a.options.Reuse && !a.freed[vmid]
}

// blockedAbove returns the sorted VMIDs above mark that only their backups keep from being allocated. The caller holds
// the lock.
func (a *Allocator) blockedAbove(found InUse, mark int) []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(found.backups)), func(vmid int) bool {
		isCandidate := vmid > mark && a.options.Range.Contains(vmid) && !found.has(vmid)
		return !isCandidate || !a.isBlockedByBackups(found, vmid)
	})
}

// countAbove counts the VMIDs above mark that can be allocated.
func (a *Allocator) countAbove(found InUse, mark int) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.options.Range.above(mark) - len(a.blockedAbove(found, mark))
}
