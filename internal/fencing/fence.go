// Package fencing keeps guests from running or from talking: it stops VMs or all guests of
// a node, takes links down, shuts nodes down, proves that a fence holds, and brings back
// what one took. What cannot be proven is never said to hold.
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

// OfNode reports whether the action is about a whole node.
func (a Action) OfNode() bool { return a == StopGuests || a == Shutdown }

// Request says what to fence and on which conditions.
type Request struct {
	Action Action
	// Node is where the VM has to be, or the node to fence.
	Node string
	// VMID is the VM; UID is its marker's, "" for whatever marker it carries.
	VMID int
	UID  string
	// NICs are the slots to take down.
	NICs []string
	// Foreign allows a guest without our marker, or outside the range, when it is
	// in the fence scope. Nodes always take it.
	Foreign bool
	// GuestTimeout is how long each guest of a node may take to shut down before
	// the plug is pulled.
	GuestTimeout time.Duration
	// RequireDurable refuses a fence that would not outlast a restart.
	RequireDurable bool
	Precondition   Precondition
	// Progress receives what happens, a line each and one at a time. It may be nil.
	Progress func(line string)
}

// inTurn has Progress called by one guest of a node at a time.
func (f Request) inTurn() Request {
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

// Precondition is what has to hold before anything is stopped.
type Precondition struct {
	// Job names a replication job whose replica has to be no older than MaxLag;
	// "" asks for none.
	Job    string
	MaxLag time.Duration
}

func (f Request) tell(format string, a ...any) {
	if f.Progress != nil {
		f.Progress(fmt.Sprintf(format, a...))
	}
}

// guest is the VM that is fenced.
func (f Request) guest() proxmox.Guest {
	return proxmox.Guest{Kind: guestconfig.KindVM, VMID: f.VMID, Node: f.Node, UID: f.UID}
}

// State is how a fence stands.
type State string

// The states. A fence is never said to hold where it cannot be proven.
const (
	// Fenced is proven, and outlasts a restart of the node and of HA.
	Fenced State = "fenced"
	// Transient is proven just now, and something would undo it.
	Transient State = "transient"
	// Unknown cannot be proven: nobody could be asked.
	Unknown State = "unknown"
	// Lapsed does not hold any more.
	Lapsed State = "lapsed"
)

// The checks of a fence, by the names that proofs and refusals tell.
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

// Proof is what was found about a fence.
type Proof struct {
	State State
	// Reasons say why it is not simply fenced.
	Reasons []string
	// Checks tell which checks passed.
	Checks map[string]bool
	At     time.Time
}

func newProof(c *proxmox.Client) *Proof {
	return &Proof{State: Fenced, Checks: map[string]bool{}, At: c.Clock.Now()}
}

// check notes a check. One that failed makes the proof what it says, unless it is
// worse already.
func (p *Proof) check(name string, passed bool, otherwise State, format string, a ...any) {
	if held, seen := p.Checks[name]; !seen || held {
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

var severity = map[State]int{Fenced: 0, Transient: 1, Unknown: 2, Lapsed: 3}

// Before is what unfencing brings back.
type Before struct {
	// Guests ran before, or HA wanted them to.
	Guests []Guest `json:"guests,omitempty"`
	// LinksUp are the network devices that were up.
	LinksUp []string `json:"links_up,omitempty"`
}

// Guest is a guest that a fence stopped.
type Guest struct {
	Kind guestconfig.Kind `json:"kind"`
	VMID int              `json:"vmid"`
	// HA is the state that HA was asked for, "" where HA did not manage it or could
	// not be asked.
	HA string `json:"ha,omitempty"`
}

func (g Guest) String() string { return proxmox.NameGuest(g.Kind, g.VMID, "", "") }

// IsEmpty reports whether there is nothing to bring back.
func (b Before) IsEmpty() bool { return len(b.Guests) == 0 && len(b.LinksUp) == 0 }

// WantedByHA are the guests that HA was asked to have started. Its manager keeps
// them stopped now, until they are started again.
func (b Before) WantedByHA() []Guest {
	return slices.DeleteFunc(slices.Clone(b.Guests), func(g Guest) bool { return !g.wantedByHA() })
}

func (g Guest) wantedByHA() bool { return proxmox.HAResource{Requested: g.HA}.WantsUp() }

// With is what two fences of the same target took, one after the other: what the
// later one found stopped had run before the earlier one.
func (b Before) With(later Before) Before {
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

func refuse(check, format string, a ...any) error {
	return &proxmox.FenceRefusal{Check: check, Reason: fmt.Sprintf(format, a...)}
}

func refusedBy(check string, err error, format string, a ...any) error {
	return &proxmox.FenceRefusal{Check: check, Reason: fmt.Sprintf(format, a...), Err: err}
}

// UnprovenError says that what was begun could not be brought to its end in
// time.
type UnprovenError struct {
	// Left says what is not as it should be.
	Left []string
	Err  error
}

func (e *UnprovenError) Error() string {
	text := "the fence could not be proven: " + strings.Join(e.Left, "; ")
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *UnprovenError) Unwrap() error { return e.Err }

// BegunError says that a fence failed when it had begun.
type BegunError struct {
	// Taken names what is stopped, or down, by now. It stays so.
	Taken []string
	// Unread says why that could not be read.
	Unread error
	Err    error
}

func (e *BegunError) Error() string { return e.Err.Error() + "; " + e.Outcome() }

// Outcome says what the fence has done.
func (e *BegunError) Outcome() string {
	switch {
	case e.Unread != nil:
		return "cannot read what it has stopped so far: " + e.Unread.Error()
	case len(e.Taken) == 0:
		return "nothing is stopped by now"
	}
	return "stopped by now, and left so: " + strings.Join(e.Taken, ", ")
}

func (e *BegunError) Unwrap() error { return e.Err }

// ran reports whether a guest is to be started again after a fence: what HA
// manages is as HA wants it, whether it was just on its way there or not.
func ran(r proxmox.HAResource, running bool) bool {
	if r.Requested == "" || r.Requested == proxmox.HAIgnored {
		return running
	}
	return r.WantsUp()
}
