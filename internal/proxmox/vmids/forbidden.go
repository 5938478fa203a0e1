package vmids

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// forbidden is what PVE's responses have shown of the cluster option next-id, which not every token can read.
type forbidden struct {
	// A new guest's VMID is at least lower, and below upper. A bound that is not known is 0.
	lower, upper int
	// vmids were rejected, and reason is why the last one was.
	vmids  map[int]bool
	reason string
}

func (f *forbidden) isTooHigh(vmid int) bool { return f.upper != 0 && vmid >= f.upper }

// ForbiddenRangeError reports that the cluster option next-id forbids each VMID that a range has left.
type ForbiddenRangeError struct {
	Range Range
	// Reason is PVE's text for one of them.
	Reason string
}

func (e *ForbiddenRangeError) Error() string {
	return fmt.Sprintf("the cluster option next-id forbids all VMIDs that are left in the range %s (%s)", e.Range, e.Reason)
}

// noteForbidden reports whether err says that next-id forbids a VMID, and if so excludes it from allocation.
func (a *Allocator) noteForbidden(vmid int, err error) bool {
	why, isForbidden := apierrors.AsForbiddenVMID(err)
	if !isForbidden {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forbidden.vmids[vmid] = true
	a.forbidden.reason = why.Reason
	if why.Lower != 0 {
		a.forbidden.lower = why.Lower
	}
	if why.Upper != 0 {
		a.forbidden.upper = why.Upper
	}
	return true
}

// CheckAllowed returns a [*ForbiddenRangeError] if next-id leaves no VMID to allocate. It asks PVE about the next
// VMIDs until one is available, once in a run, and needs no privilege.
func (a *Allocator) CheckAllowed(ctx context.Context) error {
	a.checking.Lock()
	defer a.checking.Unlock()
	if a.isAllowed {
		return nil
	}
	if mayForbid, err := a.cluster.MayForbid(ctx); !mayForbid {
		return err
	}
	vmid, err := a.findAllowed(ctx)
	a.isAllowed = vmid != 0
	return err
}

// CountAllowed counts a new guest, after [Allocator.CheckAllowed] has passed. replaced is the VMID of the guest that it
// replaces, or 0. A replacement is counted once, and each other call asks PVE. It returns a [*ForbiddenRangeError] if
// next-id leaves fewer VMIDs than the run has counted.
func (a *Allocator) CountAllowed(ctx context.Context, replaced int) error {
	a.checking.Lock()
	defer a.checking.Unlock()
	if !a.isAllowed || a.countedFor[replaced] {
		return nil
	}
	vmid, err := a.findAllowed(ctx)
	if vmid != 0 {
		a.counted = append(a.counted, vmid)
		a.countedFor[replaced] = replaced != 0
	}
	return err
}

// findAllowed returns the next available VMID after the counted ones, or 0. The caller holds a.checking.
func (a *Allocator) findAllowed(ctx context.Context) (int, error) {
	found, err := a.inUse(ctx)
	if err != nil {
		return 0, err
	}
	found.Guests = slices.Concat(found.Guests, a.counted)
	slices.Sort(found.Guests)
	_, mark := a.usage(found)
	for {
		a.forecastBackups(ctx, found, mark, 1)
		vmid, err := a.peek(found, mark)
		if vmid == 0 {
			return 0, err
		}
		isFree, err := a.cluster.SeemsFree(ctx, vmid)
		switch {
		case a.noteForbidden(vmid, err):
		case err != nil:
			return 0, err
		case isFree:
			return vmid, nil
		default:
			found = found.with(vmid) // The token cannot see that guest.
			a.mu.Lock()
			delete(a.freed, vmid) // Another client may have taken it since its destroy.
			a.mu.Unlock()
		}
		mark = max(mark, vmid)
	}
}

// peek returns the VMID that would be allocated after mark. If there is none, the error is nil unless next-id is the cause.
func (a *Allocator) peek(found InUse, mark int) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if vmid := a.candidate(found, mark); vmid != 0 {
		return vmid, nil
	}
	return 0, a.forbiddenError()
}

// forbiddenError returns the error for a range without VMIDs, or nil if PVE has forbidden none. The caller holds the lock.
func (a *Allocator) forbiddenError() error {
	if a.forbidden.reason == "" {
		return nil
	}
	return &ForbiddenRangeError{Range: a.options.Range, Reason: a.forbidden.reason}
}
