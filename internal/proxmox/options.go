package proxmox

import (
	"fmt"

	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/vmids"
	"terraform-provider-proxmox/internal/proxmox/wire"
	"terraform-provider-proxmox/internal/runfacts/notes"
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
	// Notes is where facts are kept for other processes.
	Notes notes.Store
	// VMIDNotes is nil if only this process knows the configured VMIDs.
	VMIDNotes VMIDNotes
	// Speed is how much faster than PVE a test's lab runs, for [Client.Paced]. Defaults to 1.
	Speed float64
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

// defaultRequests is the number of concurrent requests that one node handles well.
const defaultRequests = 16

func (o *Options) check(p *wire.Problems) {
	if min(o.Limits.Requests, o.Limits.TasksPerNode, o.Limits.TasksPerStorage) < 0 {
		p.Add("Limits", "must not be negative")
	}
	if err := vmids.CheckPool(o.ReservationPool); err != nil {
		p.Add("ReservationPool", err.Error())
	}
	if err := o.VMIDRange.Check(); err != nil {
		p.Add("VMIDRange", err.Error())
	}
	if err := o.TemplateRange.Check(); err != nil {
		p.Add("TemplateRange", err.Error())
	}
	if shared := o.VMIDRange.FirstShared(o.TemplateRange); shared != 0 {
		p.Add("TemplateRange", fmt.Sprintf("overlaps the VMID range for guests, %s, for example at %d: move one of the ranges, or list "+
			"the shared VMIDs in the except attribute of either range", o.VMIDRange, shared))
	}
}
