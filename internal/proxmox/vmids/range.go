package vmids

import (
	"errors"
	"fmt"
	"slices"
)

// Range is an inclusive range of VMIDs. The zero value means that none is configured.
type Range struct {
	First, Last int
	// Except lists the excluded VMIDs between First and Last, in ascending order.
	Except []int
}

// NewRange returns a range that excludes the given VMIDs. Exclusions outside the range are
// ignored.
func NewRange(first, last int, except []int) Range {
	r := Range{First: first, Last: last}
	for _, vmid := range slices.Compact(slices.Sorted(slices.Values(except))) {
		if first <= vmid && vmid <= last {
			r.Except = append(r.Except, vmid)
		}
	}
	return r
}

// Configured reports whether a range is set.
func (r Range) Configured() bool { return r.First != 0 || r.Last != 0 }

// Contains reports whether a VMID is in the range. An unconfigured range contains none.
func (r Range) Contains(vmid int) bool {
	_, excepted := slices.BinarySearch(r.Except, vmid)
	isWithinBounds := r.First <= vmid && vmid <= r.Last
	return r.Configured() && isWithinBounds && !excepted
}

// after returns the range's lowest VMID above vmid, or one above the range if there is none.
func (r Range) after(vmid int) int {
	for vmid = max(vmid+1, r.First); vmid <= r.Last && !r.Contains(vmid); {
		vmid++
	}
	return vmid
}

// above counts the range's VMIDs above vmid.
func (r Range) above(vmid int) int {
	below, _ := slices.BinarySearch(r.Except, vmid+1)
	return max(r.Last-max(vmid, r.First-1), 0) - len(r.Except[below:])
}

// FirstShared returns the lowest VMID that is in both ranges, or 0 if there is none.
func (r Range) FirstShared(other Range) int {
	for vmid := max(r.First, other.First); vmid <= min(r.Last, other.Last); vmid++ {
		if r.Contains(vmid) && other.Contains(vmid) {
			return vmid
		}
	}
	return 0
}

// Size returns the number of VMIDs in the range.
func (r Range) Size() int {
	if !r.Configured() {
		return 0
	}
	return r.above(r.First - 1)
}

// namedExceptions is the number of excluded VMIDs that a message lists.
const namedExceptions = 10

func (r Range) String() string {
	text := fmt.Sprintf("%d-%d", r.First, r.Last)
	separator := " except "
	for i, vmid := range r.Except {
		if i == namedExceptions {
			return fmt.Sprintf("%s and %d more", text, len(r.Except)-i)
		}
		text, separator = fmt.Sprint(text, separator, vmid), ", "
	}
	return text
}

// PVE's limits for a VMID.
const (
	minVMID = 100
	maxVMID = 999_999_999
)

// IsValid reports whether a guest can have the VMID.
func IsValid(vmid int) bool { return minVMID <= vmid && vmid <= maxVMID }

// Check returns an error if a configured range is invalid or empty.
func (r Range) Check() error {
	switch {
	case !r.Configured():
	case r.First < minVMID || r.Last > maxVMID:
		return errors.New("VMIDs must be between 100 and 999999999")
	case r.First > r.Last:
		return errors.New("the first VMID is greater than the last")
	case r.Size() == 0:
		return errors.New("except excludes every VMID in the range")
	}
	return nil
}
