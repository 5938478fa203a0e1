package proxmox

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Options configures a client's connection, credentials and limits.
type Options struct {
	Connection

	// VMIDRange limits the guests that this client may create or change.
	VMIDRange VMIDRange
	// TemplateRange limits the templates that [Client.Templates] may create or change. It must not
	// overlap VMIDRange.
	TemplateRange VMIDRange
	// FenceScope lists the unmanaged targets that may be fenced.
	FenceScope FenceScope
	// ReservationPool is the pool in which VMIDs are reserved, so that none is reused. If it is empty,
	// allocation relies only on the highest VMID in use.
	ReservationPool string
	// Limits are the concurrency limits.
	Limits limiter.Limits
	// Aliases is nil if no other provider configuration is known.
	Aliases Aliases
	// VMIDNotes is nil if only this process knows the configured VMIDs.
	VMIDNotes VMIDNotes
}

// The connection types of package wire. The rest of that package stays private to the client,
// because its calls do not check ownership.
type (
	// Connection contains the endpoints and credentials of a cluster.
	Connection = wire.Connection
	// Ticket is what PVE issues to a user who logs in.
	Ticket = wire.Ticket
	// RetryPolicy limits retries.
	RetryPolicy = wire.RetryPolicy
	// LogFunc receives an event with its fields.
	LogFunc = wire.LogFunc
	// OptionError is one problem with one option.
	OptionError = wire.OptionError
	// Clock is the client's source of time. Tests replace it to avoid waiting.
	Clock = wire.Clock
	// SystemClock is the real clock.
	SystemClock = wire.SystemClock
)

// VMIDRange is an inclusive range of VMIDs. The zero value means that none is configured.
type VMIDRange struct {
	First, Last int
	// Except lists the excluded VMIDs between First and Last, in ascending order.
	Except []int
}

// NewVMIDRange returns a range that excludes the given VMIDs. Exclusions outside the range are
// ignored.
func NewVMIDRange(first, last int, except []int) VMIDRange {
	r := VMIDRange{First: first, Last: last}
	for _, vmid := range slices.Compact(slices.Sorted(slices.Values(except))) {
		if first <= vmid && vmid <= last {
			r.Except = append(r.Except, vmid)
		}
	}
	return r
}

// Configured reports whether a range is set.
func (r VMIDRange) Configured() bool { return r.First != 0 || r.Last != 0 }

// Contains reports whether a VMID is in the range. An unconfigured range contains none.
func (r VMIDRange) Contains(vmid int) bool {
	_, excepted := slices.BinarySearch(r.Except, vmid)
	return r.Configured() && r.First <= vmid && vmid <= r.Last && !excepted
}

// after returns the range's lowest VMID above vmid, or one above the range if there is none.
func (r VMIDRange) after(vmid int) int {
	for vmid = max(vmid+1, r.First); vmid <= r.Last && !r.Contains(vmid); {
		vmid++
	}
	return vmid
}

// above counts the range's VMIDs above vmid.
func (r VMIDRange) above(vmid int) int {
	below, _ := slices.BinarySearch(r.Except, vmid+1)
	return max(r.Last-max(vmid, r.First-1), 0) - len(r.Except[below:])
}

// firstShared returns the lowest VMID that is in both ranges, or 0 if there is none.
func (r VMIDRange) firstShared(other VMIDRange) int {
	for vmid := max(r.First, other.First); vmid <= min(r.Last, other.Last); vmid++ {
		if r.Contains(vmid) && other.Contains(vmid) {
			return vmid
		}
	}
	return 0
}

// Size returns the number of VMIDs in the range.
func (r VMIDRange) Size() int {
	if !r.Configured() {
		return 0
	}
	return r.above(r.First - 1)
}

// namedExceptions is the number of excluded VMIDs that a message lists.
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

// defaultRequests is the number of concurrent requests that one node handles well.
const defaultRequests = 16

// PVE's limits for a VMID.
const (
	minVMID = 100
	maxVMID = 999_999_999
)

func (o *Options) check(p *wire.Problems) {
	if min(o.Limits.Requests, o.Limits.TasksPerNode, o.Limits.TasksPerStorage) < 0 {
		p.Add("Limits", "must not be negative")
	}
	if strings.Count(o.ReservationPool, "/")+2 > maxPoolDepth {
		p.Add("ReservationPool", errPoolDepth.Error())
	}
	o.VMIDRange.check("VMIDRange", p)
	o.TemplateRange.check("TemplateRange", p)
	if shared := o.VMIDRange.firstShared(o.TemplateRange); shared != 0 {
		p.Add("TemplateRange", fmt.Sprintf("overlaps the VMID range for guests, %s, for example at %d: move one of the ranges, or list "+
			"the shared VMIDs in the except attribute of either range", o.VMIDRange, shared))
	}
}

func (r VMIDRange) check(field string, p *wire.Problems) {
	switch {
	case !r.Configured():
	case r.First < minVMID || r.Last > maxVMID:
		p.Add(field, "VMIDs must be between 100 and 999999999")
	case r.First > r.Last:
		p.Add(field, "the first VMID is greater than the last")
	case r.Size() == 0:
		p.Add(field, "except excludes every VMID in the range")
	}
}
