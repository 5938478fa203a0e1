// Package fencing stops guests from running or from communicating. It stops a VM or all guests of a
// node, takes links down, shuts nodes down, verifies that a fence holds, and undoes a fence. A
// fence that cannot be verified is never reported as holding.
package fencing

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Action is what a fence does.
type Action string

// The actions.
const (
	// Stop stops a VM.
	Stop Action = "vm.stop"
	// LinkDown takes network devices of a VM down while it keeps running.
	LinkDown Action = "vm.link-down"
	// StopGuests stops all guests of a node.
	StopGuests Action = "node.stop-guests"
	// Shutdown stops all guests of a node, then shuts it down.
	Shutdown Action = "node.shutdown"
)

// IsNodeAction reports whether the action applies to a whole node.
func (a Action) IsNodeAction() bool { return a == StopGuests || a == Shutdown }

// Request describes what to fence and under which conditions.
type Request struct {
	Action Action
	// Node is the node that the VM must be on, or the node to fence.
	Node string
	// VMID identifies the VM. UID is the UID that its marker must have, or "" to accept any marker.
	VMID int
	UID  string
	// NICs are the slots to take down.
	NICs []string
	// Foreign allows a guest without our marker, or outside the range, if it is in the fence scope.
	// Node actions always require it.
	Foreign bool
	// GuestTimeout is how long each guest of a node may take to shut down before it is
	// force-stopped.
	GuestTimeout time.Duration
	// RequireDurable rejects a fence that would not survive a restart.
	RequireDurable bool
	// Lapsed is set if the fence is repeated because it no longer holds. Its target may be running
	// beside a standby, so whatever can be stopped is stopped first, and the rest is reported afterwards.
	Lapsed       bool
	Precondition Precondition
	// Attestation says who has verified by other means that the target is down, or is "". It counts only
	// if the target cannot be reached.
	Attestation string
	// Progress receives status messages, and is never called concurrently. It may be nil.
	Progress func(line string)
}

// withSerialProgress returns the request with its Progress calls serialized, because a node's guests are
// handled concurrently.
func (f Request) withSerialProgress() Request {
	if f.Progress == nil {
		return f
	}
	var mu sync.Mutex
	progress := f.Progress
	f.Progress = func(line string) {
		mu.Lock()
		defer mu.Unlock()
		progress(line)
	}
	return f
}

// Precondition must be met before anything is stopped.
type Precondition struct {
	// Job is a replication job whose replica must be no older than MaxLag, or "" for no such check.
	Job    string
	MaxLag time.Duration
}

// checksDurabilityFirst reports whether a fence that would not last is rejected before it stops anything.
func (f Request) checksDurabilityFirst() bool { return f.RequireDurable && !f.Lapsed }

func (f Request) report(format string, a ...any) {
	if f.Progress != nil {
		f.Progress(fmt.Sprintf(format, a...))
	}
}

// guest returns the fenced VM.
func (f Request) guest() proxmox.Guest {
	return proxmox.Guest{Kind: guestconfig.KindVM, VMID: f.VMID, Node: f.Node, UID: f.UID}
}

// State is the state of a fence.
type State string

// The states. A fence that cannot be verified is never reported as holding.
const (
	// Fenced is verified, and survives a restart of the node and of HA.
	Fenced State = "fenced"
	// Transient is verified now, but something could undo it.
	Transient State = "transient"
	// Unknown cannot be verified, because the target could not be queried.
	Unknown State = "unknown"
	// Attested is not verified: the target cannot be reached, and an operator vouches that it is down.
	Attested State = "attested"
	// Lapsed no longer holds.
	Lapsed State = "lapsed"
)

// The names of a fence's checks, as used in proofs and rejections.
const (
	CheckScope       = "scope"
	CheckKind        = "kind"
	CheckVisible     = "guests-visible"
	CheckLock        = "not-locked"
	CheckOnBoot      = "onboot-off"
	CheckHA          = "ha"
	CheckReplication = "replication"
	CheckQuorum      = "quorum"
	CheckStopped     = "stopped"
	CheckLinks       = "links-down"
)

// Proof is the result of verifying a fence.
type Proof struct {
	State State
	// Reasons explain why the state is not Fenced.
	Reasons []string
	// Checks records whether each check passed.
	Checks map[string]bool
	At     time.Time
}

func newProof(c *proxmox.Client) *Proof {
	return &Proof{State: Fenced, Checks: map[string]bool{}, At: c.Clock.Now()}
}

// check records a check. A failed check sets the state to otherwise, unless it is already worse.
func (p *Proof) check(name string, passed bool, otherwise State, format string, a ...any) {
	if passedBefore, seen := p.Checks[name]; !seen || passedBefore {
		p.Checks[name] = passed
	}
	if passed {
		return
	}
	p.Reasons = append(p.Reasons, fmt.Sprintf(format, a...))
	if severity[otherwise] > severity[p.State] {
		p.State = otherwise
	}
}

var severity = map[State]int{Fenced: 0, Transient: 1, Attested: 2, Unknown: 2, Lapsed: 3}

// Remedies returns what makes a fence that is in effect durable, in sentences.
func (p *Proof) Remedies() string {
	var all []string
	for _, name := range []string{CheckOnBoot, CheckHA, CheckLock, CheckLinks} {
		if passed, checked := p.Checks[name]; checked && !passed {
			all = append(all, remedies[name])
		}
	}
	if len(all) == 0 { // A node that was shut down is online again.
		return "To shut the node down again, change a value in triggers."
	}
	return strings.Join(all, " ")
}

const onBootRemedy = "Turn off \"Start at boot\", with `qm set <vmid> --onboot 0`, `pct set <vmid> --onboot 0` or in the guest's configuration"

var remedies = map[string]string{
	CheckOnBoot: onBootRemedy + ".",
	CheckHA:     "Set the requested HA state to stopped or disabled, and grant the token Sys.Audit on / so that it can read that state.",
	CheckLock:   "Wait for the operation to end, or remove a stale lock with `qm unlock` or `pct unlock`.",
	CheckLinks:  "Revert the network device's pending change.",
}

// NotDurableError reports that a fence is in effect, but could be undone although it must be durable.
type NotDurableError struct{ Proof Proof }

func (e *NotDurableError) Error() string {
	return "the fence is in effect, but require_durable is set, and " + strings.Join(e.Proof.Reasons, "; ")
}

// Before is the state that unfencing restores.
type Before struct {
	// Guests were running before, or had the requested HA state started.
	Guests []Guest `json:"guests,omitempty"`
	// LinksUp are the network devices that were up.
	LinksUp []string `json:"links_up,omitempty"`
}

// Guest is a guest that a fence stopped.
type Guest struct {
	Kind guestconfig.Kind `json:"kind"`
	VMID int              `json:"vmid"`
	// HA is the requested HA state, or "" if HA did not manage the guest or could not be read.
	HA string `json:"ha,omitempty"`
}

func (g Guest) String() string { return proxmox.NameGuest(g.Kind, g.VMID, "", "") }

// IsEmpty reports whether there is nothing to restore.
func (b Before) IsEmpty() bool { return len(b.Guests) == 0 && len(b.LinksUp) == 0 }

// WantedByHA returns the guests whose requested HA state was started. The manager now keeps them
// stopped until they are started again.
func (b Before) WantedByHA() []Guest {
	return slices.DeleteFunc(slices.Clone(b.Guests), func(g Guest) bool { return !g.wantedByHA() })
}

func (g Guest) wantedByHA() bool { return proxmox.HAResource{Requested: g.HA}.WantsUp() }

// Merge merges the records of two consecutive fences of the same target. A guest that the later one
// found stopped may have been running before the earlier one.
func (b Before) Merge(later Before) Before {
	all := Before{Guests: slices.Clone(b.Guests), LinksUp: slices.Clone(b.LinksUp)}
	for _, guest := range later.Guests {
		if !slices.ContainsFunc(all.Guests, func(g Guest) bool { return g.VMID == guest.VMID && g.Kind == guest.Kind }) {
			all.Guests = append(all.Guests, guest)
		}
	}
	for _, slot := range later.LinksUp {
		if !slices.Contains(all.LinksUp, slot) {
			all.LinksUp = append(all.LinksUp, slot)
		}
	}
	return all
}

func reject(check, format string, a ...any) error {
	return &proxmox.FenceRefusal{Check: check, Reason: fmt.Sprintf(format, a...)}
}

func rejectWithCause(check string, err error, format string, a ...any) error {
	return &proxmox.FenceRefusal{Check: check, Reason: fmt.Sprintf(format, a...), Err: err}
}

// UnverifiedError reports that a fence was started but could not be verified in time.
type UnverifiedError struct {
	// Unmet lists the conditions that are still unmet.
	Unmet []string
	Err   error
}

func (e *UnverifiedError) Error() string {
	text := "the fence could not be verified: " + strings.Join(e.Unmet, "; ")
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *UnverifiedError) Unwrap() error { return e.Err }

// PartialError reports that a fence failed partway.
type PartialError struct {
	// Stopped lists the guests and links that are stopped or down so far. They stay that way.
	Stopped []string
	// ReadErr is the error from determining Taken, if any.
	ReadErr error
	Err     error
}

func (e *PartialError) Error() string { return e.Err.Error() + "; " + e.Outcome() }

// Outcome describes what the fence has done so far.
func (e *PartialError) Outcome() string {
	switch {
	case e.ReadErr != nil:
		return "cannot determine what the fence has stopped so far: " + e.ReadErr.Error()
	case len(e.Stopped) == 0:
		return "nothing has been stopped so far"
	}
	return "already stopped or disconnected, and not restored: " + strings.Join(e.Stopped, ", ")
}

func (e *PartialError) Unwrap() error { return e.Err }

// shouldRestart reports whether unfencing should start a guest. For an HA-managed guest, the requested state
// decides, whether or not the guest had reached it.
func shouldRestart(r proxmox.HAResource, running bool) bool {
	if r.Requested == "" || r.Requested == proxmox.HAIgnored {
		return running
	}
	return r.WantsUp()
}
