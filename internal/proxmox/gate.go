package proxmox

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// What the permissions of the gate are refused with before any call.
var (
	// ErrNoPermission says that the gate granted nothing.
	ErrNoPermission = errors.New("no permission of the ownership gate was given")
	// ErrPermissionSpent says that the permission's one call was made already.
	ErrPermissionSpent = errors.New("the permission of the ownership gate was used before")
	// ErrWrongKind says that a permission for a VM was used on a container, or the
	// other way round.
	ErrWrongKind = errors.New("the permission of the ownership gate is for a guest of the other kind")
)

// ErrNoRange says that no range of guest ids is configured.
var ErrNoRange = errors.New("no range of guest ids is configured: the provider creates, changes and destroys guests only in vmid_range")

// Guest is what is known of a guest that was made here.
type Guest struct {
	// Kind is [guestconfig.KindVM] when it is empty.
	Kind guestconfig.Kind
	VMID int
	// Node is where the guest was last seen. It is a hint, and may be empty:
	// a guest on another node is the same guest.
	Node string
	// UID is the marker's.
	UID string
	// SMBIOSUUID and CTime tell our VM with its marker gone from a stranger. They
	// are empty until the guest was seen complete for the first time.
	SMBIOSUUID string
	CTime      int64
	// MACs tell a container instead, see [guestconfig.Config.MACs].
	MACs string
}

// GuestKind is the guest's kind, whose zero value means a VM.
func (g Guest) GuestKind() guestconfig.Kind {
	if g.Kind == "" {
		return guestconfig.KindVM
	}
	return g.Kind
}

// Known reports whether there is something that tells the guest apart without its
// marker: it was seen complete before.
func (g Guest) Known() bool { return g.SMBIOSUUID != "" || g.MACs != "" }

func (g Guest) String() string { return NameGuest(g.GuestKind(), g.VMID, "", g.Node) }

// grant is what one permission lets one call do. The digest is that of the
// configuration which the gate read, for the calls that take one.
type grant struct {
	kind   guestconfig.Kind
	node   string
	vmid   int
	digest string
	// read is when the gate has read the guest, zero where that is no matter.
	read time.Time
	// fence marks a permission that reaches strangers: it stops, starts and
	// changes links, and nothing else.
	fence bool
}

// PowerPermission permits one power operation on one guest. [*Owned] and
// [*FenceTarget] do.
type PowerPermission interface {
	spend() (grant, error)
	// Config is the configuration that the gate read, nil for a guest of a node that is
	// fenced.
	Config() *guestconfig.Config
}

// permission is a grant that can be spent once.
type permission struct {
	grant   grant
	granted bool
	spent   atomic.Bool
}

func (p *permission) spend() (grant, error) {
	if p == nil || !p.granted {
		return grant{}, ErrNoPermission
	}
	if !p.spent.CompareAndSwap(false, true) {
		return grant{}, ErrPermissionSpent
	}
	return p.grant, nil
}

// permitLife is how long after the gate's read a call without a digest may be sent.
// What could delay it for longer are credentials that PVE refuses, for which it
// takes three seconds, an endpoint that does not answer before another one does, and
// other requests.
const permitLife = 2 * time.Second

// Owned permits one mutation of one guest that carries our marker. Only the
// gate makes one that is worth anything. It is good for one call right after
// the gate's read: where PVE takes a digest the call carries it, and where it
// takes none the time in between is the remaining risk, which is bounded by
// permitLife.
type Owned struct {
	permission permission
	config     *guestconfig.Config
}

func (o *Owned) spend() (grant, error) {
	if o == nil {
		return grant{}, ErrNoPermission
	}
	return o.permission.spend()
}

// isLate reports whether a call without a digest would not be sent any more.
func (o *Owned) isLate(now time.Time) bool {
	read := o.permission.grant.read
	return !read.IsZero() && now.After(read.Add(permitLife))
}

// Config is the configuration that the gate read, nil of no permission.
func (o *Owned) Config() *guestconfig.Config {
	if o == nil {
		return nil
	}
	return o.config
}

// Spent reports whether the permission was used for a call.
func (o *Owned) Spent() bool { return o.permission.spent.Load() }

// Node is where the guest is.
func (o *Owned) Node() string { return o.permission.grant.node }

// VMID is the guest's id.
func (o *Owned) VMID() int { return o.permission.grant.vmid }

// Gate grants the permissions without which no guest is changed.
type Gate struct{ c *Client }

func newGate(c *Client) *Gate { return &Gate{c: c} }

// Own reads the guest, live and never from a cache, and permits one mutation if
// its id is in the client's range and it carries our marker, finished or not.
// Everything else is refused with an [*OwnershipError].
func (g *Gate) Own(ctx context.Context, guest Guest) (*Owned, error) {
	if err := g.CheckRange(guest); err != nil {
		return nil, err
	}
	s, err := g.Look(ctx, guest)
	if err != nil {
		return nil, err
	}
	return g.Grant(guest, s)
}

// CheckRange refuses a guest whose id is outside the client's range.
func (g *Gate) CheckRange(guest Guest) error {
	bounds := g.c.options.VMIDRange
	switch {
	case bounds.Contains(guest.VMID):
		return nil
	case !bounds.Configured():
		return ErrNoRange
	}
	return g.Refusal(guest, Sight{ownership: OutOfRange, detail: "the range is " + bounds.String()})
}

// Grant turns a look at a guest into the permission, or into the refusal.
func (g *Gate) Grant(guest Guest, s Sight) (*Owned, error) {
	if err := g.CheckRange(guest); err != nil {
		return nil, err
	}
	if !s.ownership.Owned() {
		return nil, g.Refusal(guest, s)
	}
	if s.seen.vmid != guest.VMID || s.seen.kind != guest.GuestKind() {
		return nil, ErrNoPermission // That was a look at another guest.
	}
	if !s.used.CompareAndSwap(false, true) {
		return nil, ErrPermissionSpent
	}
	seen := s.seen
	seen.read = s.read
	return permit(seen, s.config), nil
}

// grantFor is for the guest whose configuration was read.
func grantFor(config *guestconfig.Config) grant {
	return grant{kind: config.Kind, node: config.Node, vmid: config.VMID, digest: config.Digest}
}

// permit makes the permission for what was read. The configuration is there to be looked
// at: whom the permission is for does not depend on it.
func permit(seen grant, config *guestconfig.Config) *Owned {
	own := &Owned{config: config}
	own.permission.grant, own.permission.granted = seen, true
	return own
}

// Refusal is the [*OwnershipError] for what was seen.
func (g *Gate) Refusal(guest Guest, s Sight) error {
	return &OwnershipError{Ownership: s.ownership, Kind: guest.GuestKind(), VMID: guest.VMID, Node: s.node, UID: guest.UID, Detail: s.detail}
}

// Permission is that for one call with a digest, nil of no completion.
func (c *Completion) Permission() *Owned {
	if c == nil {
		return nil
	}
	return c.own
}
