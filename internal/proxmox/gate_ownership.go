package proxmox

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Ownership is what a read has found out about a guest: whether it is ours, and whether it exists.
type Ownership int

// The ownership states. Only Ours and Unfinished may be changed. Stranger and Gone
// mean that the guest which was made here is no more; all the others that it
// has to be kept in mind, whatever can be proven just now.
const (
	// Ours carries our marker.
	Ours Ownership = iota + 1
	// Unfinished carries our marker, and its creation has not come to its end.
	Unfinished
	// Damaged has lost its marker's line, but is our guest by its smbios1 UUID
	// and its creation time.
	Damaged
	// Stub is a guest of which PVE shows nothing but a lock: it is being cloned
	// or destroyed right now, and whose it is shows when that has ended.
	Stub
	// Stranger has our guest's id, and is another.
	Stranger
	// Gone is proven to exist nowhere in the cluster.
	Gone
	// Unreadable exists, and the token may not read it (VM.Audit).
	Unreadable
	// Unreachable is on a node that does not answer.
	Unreachable
	// OutOfRange has an id outside the client's range.
	OutOfRange
)

var ownershipNames = map[Ownership]string{
	Ours: "ours", Unfinished: "unfinished", Damaged: "damaged", Stub: "stub", Stranger: "stranger",
	Gone: "gone", Unreadable: "unreadable", Unreachable: "unreachable", OutOfRange: "out of range",
}

func (s Ownership) String() string {
	if name, ok := ownershipNames[s]; ok {
		return name
	}
	return fmt.Sprintf("Ownership(%d)", int(s))
}

// Owned reports whether the guest may be changed.
func (s Ownership) Owned() bool { return s == Ours || s == Unfinished }

// Lost reports whether the guest that was made here is no more.
func (s Ownership) Lost() bool { return s == Stranger || s == Gone }

// OwnershipError is the gate's refusal.
type OwnershipError struct {
	Ownership Ownership
	Kind      guestconfig.Kind
	VMID      int
	// Node is where the guest was seen, if it was.
	Node string
	// UID is the one that was looked for, "" where any guest of ours would do.
	UID string
	// Detail says what was found.
	Detail string
}

func (e *OwnershipError) Error() string {
	text := e.text()
	if e.Detail != "" {
		text += " (" + e.Detail + ")"
	}
	return text
}

func (e *OwnershipError) text() string {
	guest := NameGuest(e.Kind, e.VMID, "", e.Node)
	line := codec.Marker{UID: e.UID, VMID: e.VMID}.String()
	switch e.Ownership {
	case Damaged:
		return guest + " is managed by this provider according to " + birthmark(e.Kind) + ", but the marker is gone from its description; " +
			"it is left alone until the description has this line again: " + line
	case Stub:
		return guest + " is being cloned or destroyed, so its ownership cannot be checked; it is left alone"
	case Stranger:
		if e.UID == "" {
			return guest + " is an unmanaged guest; it is left alone"
		}
		return guest + " is not the guest that this resource created; it is left alone"
	case Gone:
		if e.UID == "" {
			return guest + " does not exist"
		}
		return guest + " does not exist any more"
	case Unreadable:
		return guest + " exists, but the token may not read it (VM.Audit), so its ownership cannot be checked; it is left alone"
	case Unreachable:
		return guest + " cannot be reached, so its ownership cannot be checked; it is left alone"
	case OutOfRange:
		return guest + " is outside the range of guest ids that may be changed; it is left alone"
	case Ours, Unfinished:
	}
	return guest + " may not be changed"
}

// birthmark is what tells a guest of ours whose marker is gone.
func birthmark(kind guestconfig.Kind) string {
	if kind == guestconfig.KindContainer {
		return "its network interfaces' addresses"
	}
	return "its smbios1 UUID and creation time"
}

// NameGuest names a guest for a human: VM 110 "web" on pve1.
func NameGuest(kind guestconfig.Kind, vmid int, name, node string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %d", kind, vmid)
	if name != "" {
		fmt.Fprintf(&b, " %q", name)
	}
	if node != "" {
		b.WriteString(" on " + node)
	}
	return b.String()
}

// Sight is what a look at a guest has found. Only the gate makes one that is worth
// anything: it grants permissions on it.
type Sight struct {
	ownership Ownership
	node      string
	config    *guestconfig.Config
	detail    string
	// seen is the guest that was read, and used is set once a permission was granted on
	// it: one look is good for one.
	seen grant
	used *atomic.Bool
	// read is when the gate looked: what it grants is as old as that.
	read time.Time
}

// Ownership is how the guest stands to what is known of it.
func (s Sight) Ownership() Ownership { return s.ownership }

// Node is where the guest was seen, "" where it was not.
func (s Sight) Node() string { return s.node }

// Config is what was read, nil where it could not be.
func (s Sight) Config() *guestconfig.Config { return s.config }

// Detail says more about what was found, for a human.
func (s Sight) Detail() string { return s.detail }

// judge decides how a guest stands whose configuration was read.
func judge(guest Guest, config *guestconfig.Config) Sight {
	s := Sight{
		node: config.Node, config: config, used: &atomic.Bool{},
		seen: grantFor(config),
	}
	marker, marked := config.Marker()
	switch {
	case marked && guest.UID != "" && marker.UID == guest.UID && marker.Creating:
		s.ownership = Unfinished
	case marked && guest.UID != "" && marker.UID == guest.UID:
		s.ownership = Ours
	case marked:
		s.ownership, s.detail = Stranger, "it carries another guest's marker, uid "+marker.UID
	case sameMachine(guest, config):
		s.ownership = Damaged
	case IsStub(guest, config):
		s.ownership, s.detail = Stub, "lock: "+config.Lock()
	case codec.HasMarker(config.Description()):
		s.ownership, s.detail = Stranger, "its marker is a copy of another guest's"
	default:
		s.ownership, s.detail = Stranger, "it carries no marker"
	}
	return s
}

// sameMachine reports whether it is the guest that was seen before. The creation
// time alone would not do: a clone inherits its template's. Of a container PVE
// keeps nothing but the addresses that it made up for its network interfaces.
func sameMachine(guest Guest, config *guestconfig.Config) bool {
	if config.Kind == guestconfig.KindContainer {
		return guest.MACs != "" && guest.MACs == config.MACs()
	}
	return guest.SMBIOSUUID != "" &&
		strings.EqualFold(guest.SMBIOSUUID, config.SMBIOSUUID()) && guest.CTime == config.CTime()
}

// IsStub reports whether the configuration is a place-holder of PVE's that may
// stand for the guest. A clone begins as one: the marker appears with the first
// disk or with the last. A destroyed VM ends as one, when its disks are gone
// and its configuration not yet. A guest that was complete before is not the
// one that is being made now.
func IsStub(guest Guest, config *guestconfig.Config) bool {
	switch config.Lock() {
	case "destroyed":
		return true
	case "clone", "create":
		return !guest.Known()
	case "":
		return !guest.Known() && config.IsBlank()
	default:
		return false
	}
}

// HasOwnership reports whether the gate refused a guest for how it stands.
func HasOwnership(err error, ownership Ownership) bool {
	var refused *OwnershipError
	return errors.As(err, &refused) && refused.Ownership == ownership
}

// LockedError says that the guest is held by an operation of PVE.
type LockedError struct {
	Kind guestconfig.Kind
	VMID int
	Node string
	Lock string
}

func (e *LockedError) Error() string {
	return fmt.Sprintf("%s is locked (%s)", NameGuest(e.Kind, e.VMID, "", e.Node), e.Lock)
}
