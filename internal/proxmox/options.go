package proxmox

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Options says how to reach a cluster, as whom, and within which bounds.
type Options struct {
	Connection

	// VMIDRange bounds the guests that this client may make or change.
	VMIDRange VMIDRange
	// TemplateRange bounds the templates that [Client.Templates] may make or change. It has
	// no id in common with VMIDRange.
	TemplateRange VMIDRange
	// FenceScope lists what may be fenced though it is not ours.
	FenceScope FenceScope
	// LedgerPool is the pool in which guest ids are reserved, so that none is used
	// twice. Empty means that the highest id in use is all there is to go by.
	LedgerPool string
	// Limits bounds what runs at once.
	Limits limiter.Limits
	// Aliases is nil where no other provider configuration is known.
	Aliases Aliases
}

// What says how to reach a cluster. Nobody else is to have the rest of that package: its
// calls know no ownership.
type (
	// Connection says how to reach a cluster, and as whom.
	Connection = wire.Connection
	// Ticket is what PVE gives a user who signs in.
	Ticket = wire.Ticket
	// RetryPolicy bounds repetition.
	RetryPolicy = wire.RetryPolicy
	// LogFunc receives an event with its fields.
	LogFunc = wire.LogFunc
	// OptionError is one problem with one option.
	OptionError = wire.OptionError
	// Clock is what the client knows of time, so that tests need not wait.
	Clock = wire.Clock
	// SystemClock is the time of this machine.
	SystemClock = wire.SystemClock
)

// VMIDRange is an inclusive range of guest ids. Its zero value means that none
// is configured.
type VMIDRange struct {
	First, Last int
	// Except are ids between the two that are outside the range, in ascending order.
	Except []int
}

// NewVMIDRange returns a range without some ids. Those that are outside it anyway are ignored.
func NewVMIDRange(first, last int, except []int) VMIDRange {
	r := VMIDRange{First: first, Last: last}
	for _, vmid := range slices.Compact(slices.Sorted(slices.Values(except))) {
		if first <= vmid && vmid <= last {
			r.Except = append(r.Except, vmid)
		}
	}
	return r
}

// Configured reports whether a range was given at all.
func (r VMIDRange) Configured() bool { return r.First != 0 || r.Last != 0 }

// Contains reports whether a guest id lies inside the range. No id lies inside
// a range that is not configured.
func (r VMIDRange) Contains(vmid int) bool {
	_, excepted := slices.BinarySearch(r.Except, vmid)
	return r.Configured() && r.First <= vmid && vmid <= r.Last && !excepted
}

// after is the range's lowest id above vmid, or an id above the range.
func (r VMIDRange) after(vmid int) int {
	for vmid = max(vmid+1, r.First); vmid <= r.Last && !r.Contains(vmid); {
		vmid++
	}
	return vmid
}

// above counts the range's ids above vmid.
func (r VMIDRange) above(vmid int) int {
	below, _ := slices.BinarySearch(r.Except, vmid+1)
	return max(r.Last-max(vmid, r.First-1), 0) - len(r.Except[below:])
}

// firstShared is the lowest id that two ranges have in common, 0 for none.
func (r VMIDRange) firstShared(other VMIDRange) int {
	for vmid := max(r.First, other.First); vmid <= min(r.Last, other.Last); vmid++ {
		if r.Contains(vmid) && other.Contains(vmid) {
			return vmid
		}
	}
	return 0
}

// Size is the number of ids in the range.
func (r VMIDRange) Size() int {
	if !r.Configured() {
		return 0
	}
	return r.above(r.First - 1)
}

// namedExceptions is how many excepted ids a message lists.
const namedExceptions = 10

func (r VMIDRange) String() string {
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

// defaultRequests are as many as one node answers well.
const defaultRequests = 16

// PVE's bounds of a guest's id.
const (
	minVMID = 100
	maxVMID = 999_999_999
)

func (o *Options) check(p *wire.Problems) {
	if min(o.Limits.Requests, o.Limits.TasksPerNode, o.Limits.TasksPerStorage) < 0 {
		p.Add("Limits", "must not be negative")
	}
	if strings.Count(o.LedgerPool, "/")+2 > maxPoolDepth {
		p.Add("LedgerPool", errPoolDepth.Error())
	}
	o.VMIDRange.check("VMIDRange", p)
	o.TemplateRange.check("TemplateRange", p)
	if shared := o.VMIDRange.firstShared(o.TemplateRange); shared != 0 {
		p.Add("TemplateRange", fmt.Sprintf("has ids in common with the range of guests, %s, such as %d: move one, or list them in the other's except", o.VMIDRange, shared))
	}
}

func (r VMIDRange) check(field string, p *wire.Problems) {
	switch {
	case !r.Configured():
	case r.First < minVMID || r.Last > maxVMID:
		p.Add(field, "PVE's guest ids lie between 100 and 999999999")
	case r.First > r.Last:
		p.Add(field, "the first id is above the last")
	case r.Size() == 0:
		p.Add(field, "except leaves no id")
	}
}
