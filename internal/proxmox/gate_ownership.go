package proxmox

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Ownership is the result of reading a guest: whether it exists, and whether it is managed.
type Ownership int

// The ownership states. Only [Ours] and [Unfinished] guests may be changed. [Unmanaged] and [Gone]
// mean that the managed guest no longer exists. In all other cases it must stay in the state, even
// if its ownership cannot be proven right now.
const (
	// Ours is a guest that has our marker.
	Ours Ownership = iota + 1
	// Unfinished is a guest that has our marker, but whose creation has not finished.
	Unfinished
	// Damaged is a guest that has lost its marker, but still matches its fallback identity (for a
	// VM, the smbios1 UUID and creation time).
	Damaged
	// Stub is a guest for which PVE shows only a lock. It is being cloned or destroyed, and its
	// ownership is unknown until that ends.
	Stub
	// Unmanaged is a different guest that has the managed guest's VMID.
	Unmanaged
	// Gone is a guest that is proven not to exist anywhere in the cluster.
	Gone
	// Unreadable is a guest that exists, but that the token cannot read (VM.Audit).
	Unreadable
	// Unreachable is a guest on a node that does not respond, or one that no endpoint can vouch for: see
	// [OwnershipError.NoQuorum].
	Unreachable
	// OutOfRange is a guest whose VMID is outside the client's range.
	OutOfRange
)

var ownershipNames = map[Ownership]string{
	Ours: "ours", Unfinished: "unfinished", Damaged: "damaged", Stub: "stub", Unmanaged: "stranger",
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

// Lost reports whether the managed guest no longer exists.
func (s Ownership) Lost() bool { return s == Unmanaged || s == Gone }

// OwnershipError reports why the gate denied a permission.
type OwnershipError struct {
	Ownership Ownership
	Kind      guestconfig.Kind
	VMID      int
	// Node is where the guest was found, if anywhere.
	Node string
	// UID is the expected UID, or "" if any managed guest is acceptable.
	UID string
	// Detail describes what was found.
	Detail string
	// NodeRemoved is set if the guest is [Unreachable] because its node has left the cluster.
	NodeRemoved bool
	// NoQuorum is set if the guest is [Unreachable] because of the endpoint, and not because of its node.
	NoQuorum error
	// Found is the configuration of the guest that has the VMID, if it was read.
	Found *guestconfig.Config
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
	line := records.Marker{UID: e.UID, VMID: e.VMID}.String()
	switch e.Ownership {
	case Damaged:
		return guest + " is managed by this provider according to " + describeFallbackIdentity(e.Kind) + ", but the ownership marker is missing from its description; the guest is " +
			"left alone until this line is restored to the description: " + line
	case Stub:
		return guest + " is being cloned or destroyed, so its ownership cannot be checked; it is left alone"
	case Unmanaged:
		if e.UID == "" {
			return guest + " is an unmanaged guest; it is left alone"
		}
		return guest + " is not the guest that this resource created; it is left alone"
	case Gone:
		if e.UID == "" {
			return guest + " does not exist"
		}
		return guest + " no longer exists"
	case Unreadable:
		return guest + " exists, but the token may not read it (VM.Audit), so its ownership cannot be checked; it is left alone"
	case Unreachable:
		if e.NoQuorum != nil {
			return "the provider cannot confirm whether " + guest + " still exists; it is left alone"
		}
		return guest + " cannot be reached, so its ownership cannot be checked; it is left alone"
	case OutOfRange:
		return guest + " is outside the VMID range that the provider may change; it is left alone"
	case Ours, Unfinished:
	}
	return guest + " may not be changed"
}

// describeFallbackIdentity describes the fallback identity of a managed guest that has lost its marker.
func describeFallbackIdentity(kind guestconfig.Kind) string {
	if kind == guestconfig.KindContainer {
		return "its MAC addresses"
	}
	return "its smbios1 UUID and creation time"
}

// NameGuest formats a guest for messages, such as: VM 110 "web" on pve1.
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

// Observation is the result of reading a guest. Permissions are granted on it, so only the gate can
// create a valid one.
type Observation struct {
	ownership Ownership
	node      string
	config    *guestconfig.Config
	detail    string
	// nodeRemoved is [OwnershipError.NodeRemoved], and noQuorum [OwnershipError.NoQuorum].
	nodeRemoved bool
	noQuorum    error
	// seen is the guest that was read. used is set once a permission has been granted: each
	// observation yields at most one.
	seen grant
	used *atomic.Bool
	// read is when the gate read the guest. A permission's age counts from then.
	read time.Time
	// changes is [View.changesOf] from before that read.
	changes int
}

// of returns what the same read shows of a guest whose UID was not known before.
func (s Observation) of(guest Guest) Observation {
	found := classify(guest, s.config)
	found.read, found.changes = s.read, s.changes
	return found
}

// Ownership returns the guest's ownership state.
func (s Observation) Ownership() Ownership { return s.ownership }

// Node returns where the guest was found, or "" if it was not.
func (s Observation) Node() string { return s.node }

// Config returns the guest's configuration, or nil if it could not be read.
func (s Observation) Config() *guestconfig.Config { return s.config }

// Detail describes what was found, for use in messages.
func (s Observation) Detail() string { return s.detail }

// OwnershipOf returns a guest's ownership according to a configuration that was read earlier. It is
// for plans, and permits nothing.
func OwnershipOf(guest Guest, config *guestconfig.Config) Ownership {
	return classify(guest, config).ownership
}

// classify determines a guest's ownership from its configuration.
func classify(guest Guest, config *guestconfig.Config) Observation {
	s := Observation{
		node: config.Node, config: config, used: &atomic.Bool{},
		seen: grantFor(config),
	}
	marker, marked := config.Marker()
	hasOurMarker := marked && marker.UID == guest.UID
	switch {
	case hasOurMarker && marker.Creating:
		s.ownership = Unfinished
	case hasOurMarker:
		s.ownership = Ours
	case marked:
		s.ownership, s.detail = Unmanaged, "it has another guest's marker, uid "+marker.UID
	case matchesFallbackIdentity(guest, config):
		s.ownership = Damaged
	case IsStub(guest, config):
		s.ownership, s.detail = Stub, "lock: "+config.Lock()
	case records.HasMarker(config.Description()):
		s.ownership, s.detail = Unmanaged, "the ownership marker in its description is a copy of another guest's marker"
	default:
		s.ownership, s.detail = Unmanaged, "it has no marker in its description"
	}
	return s
}

// matchesFallbackIdentity reports whether the configuration matches the guest's fallback identity. The creation
// time alone is not enough, because a clone inherits its template's. A container has no identity
// other than the MAC addresses that PVE generated for it.
func matchesFallbackIdentity(guest Guest, config *guestconfig.Config) bool {
	if config.Kind == guestconfig.KindContainer {
		return guest.MACs != "" && guest.MACs == config.MACs()
	}
	return guest.SMBIOSUUID != "" &&
		strings.EqualFold(guest.SMBIOSUUID, config.SMBIOSUUID()) && guest.CTime == config.CTime()
}

// IsStub reports whether the configuration is a PVE placeholder that may be the guest. A clone
// starts as a placeholder, and its marker appears with the first disk or the last. A destroyed VM
// ends as one, after its disks are deleted and before its configuration is. A guest that was
// already complete cannot be the one that is being created now.
func IsStub(guest Guest, config *guestconfig.Config) bool {
	switch config.Lock() {
	case "destroyed":
		return true
	case "clone", "create":
		return !guest.HasFallbackIdentity()
	case "":
		return !guest.HasFallbackIdentity() && config.IsBlank()
	default:
		return false
	}
}

// HasOwnership reports whether err is an [*OwnershipError] with the given state.
func HasOwnership(err error, ownership Ownership) bool {
	refused, isRefused := errors.AsType[*OwnershipError](err)
	return isRefused && refused.Ownership == ownership
}

// LockedError reports that a PVE operation has locked the guest.
type LockedError struct {
	Kind guestconfig.Kind
	VMID int
	Node string
	Lock string
}

func (e *LockedError) Error() string {
	return fmt.Sprintf("%s is locked (%s)", NameGuest(e.Kind, e.VMID, "", e.Node), e.Lock)
}
