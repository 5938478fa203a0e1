package proxmox

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Errors for invalid permissions, returned before any call is made.
var (
	// ErrNoPermission reports that the gate did not grant a permission for the call.
	ErrNoPermission = errors.New("the request was not sent because no ownership check permitted it: this is a bug in the provider")
	// ErrPermissionSpent reports that the permission has already been used for its one call.
	ErrPermissionSpent = errors.New("the request was not sent because its ownership check was already used for another request: this is a bug in the provider")
	// ErrWrongKind reports that a permission for a VM was used on a container, or vice versa.
	ErrWrongKind = errors.New("the request was not sent because its ownership check was for a different kind of guest: this is a bug in the provider")
)

// ErrNoRange reports that no VMID range is configured.
var ErrNoRange = errors.New("no VMID range is configured: the provider creates, changes and destroys guests only in vmid_range")

// Guest is the identity of a managed guest.
type Guest struct {
	// Kind defaults to [guestconfig.KindVM].
	Kind guestconfig.Kind
	VMID int
	// Node is where the guest was last seen. It is only a hint and may be empty: a guest that moved
	// to another node is still the same guest.
	Node string
	// UID is the UID in the guest's marker.
	UID string
	// SMBIOSUUID and CTime are the fallback identity, which distinguishes a managed VM that lost
	// its marker from an unmanaged one. They are empty until the fully created guest is first read.
	SMBIOSUUID string
	CTime      int64
	// MACs is the fallback identity of a container. See [guestconfig.Config.MACs].
	MACs string
	// Jobs are the replication jobs that were last found for its replication targets.
	Jobs KnownJobs
}

// GuestOf returns the identity in a guest's configuration. Its UID is empty if the guest has no marker.
func GuestOf(config *guestconfig.Config) Guest {
	guest := Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node, SMBIOSUUID: config.SMBIOSUUID(), CTime: config.CTime(), MACs: config.MACs()}
	if marker, isMarked := config.Marker(); isMarked {
		guest.UID = marker.UID
	}
	return guest
}

// GuestKind returns the guest's kind, which defaults to a VM.
func (g Guest) GuestKind() guestconfig.Kind {
	if g.Kind == "" {
		return guestconfig.KindVM
	}
	return g.Kind
}

// HasFallbackIdentity reports whether the guest has a fallback identity, which means that it has been read since
// its creation finished.
func (g Guest) HasFallbackIdentity() bool { return g.SMBIOSUUID != "" || g.MACs != "" }

func (g Guest) String() string { return NameGuest(g.GuestKind(), g.VMID, "", g.Node) }

// grant is what a permission allows one call to do. digest is the digest of the configuration that
// the gate read, for the calls that take one.
type grant struct {
	kind   guestconfig.Kind
	node   string
	vmid   int
	digest string
	// read is when the gate read the guest, or zero if that does not matter.
	read time.Time
	// gate has read the guest. It is set along with read.
	gate *Gate
	// changes is [View.changesOf] from before that read.
	changes int
	// isForRule marks a permission of [Owned.ForRule].
	isForRule bool
	// fence marks a permission that also applies to unmanaged guests. It allows only stopping,
	// starting and changing links.
	fence bool
}

// PowerPermission permits one power operation on one guest. It is implemented by [*Owned] and
// [*FenceTarget].
type PowerPermission interface {
	spend() (grant, error)
	// Config returns the configuration that the gate read, or nil for a guest of a node that is
	// being fenced.
	Config() *guestconfig.Config
}

// permission is a grant that can be spent once.
type permission struct {
	grant   grant
	granted bool
	spent   atomic.Bool
}

func (p *permission) spend() (grant, error) {
	if !p.granted {
		return grant{}, ErrNoPermission
	}
	if !p.spent.CompareAndSwap(false, true) {
		return grant{}, ErrPermissionSpent
	}
	return p.grant, nil
}

// permissionLifetime is how long after the gate's read a call without a digest may still be sent. Longer
// delays can come from rejected credentials (PVE takes three seconds), from failing over after an
// unresponsive endpoint, and from waiting for other requests.
const permissionLifetime = 2 * time.Second

// Owned permits one mutation of one guest that has our marker. Only the gate can create a valid
// one, and it must be used right after the gate's read. If PVE takes a digest, the call includes
// it. Otherwise the guest could change between the read and the call, and permissionLifetime limits that
// window: see [Gate.renew].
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

// expired reports whether the permission is too old for a call without a digest.
func (o *Owned) expired(now time.Time) bool {
	read := o.permission.grant.read
	return !read.IsZero() && now.After(read.Add(permissionLifetime))
}

// Config returns the configuration that the gate read, or nil if o is nil.
func (o *Owned) Config() *guestconfig.Config {
	if o == nil {
		return nil
	}
	return o.config
}

// Spent reports whether the permission was used for a call.
func (o *Owned) Spent() bool { return o.permission.spent.Load() }

// Node returns the guest's node.
func (o *Owned) Node() string { return o.permission.grant.node }

// VMID returns the guest's VMID.
func (o *Owned) VMID() int { return o.permission.grant.vmid }

// Gate grants the permissions that are required to change a guest.
type Gate struct{ c *Client }

func newGate(c *Client) *Gate { return &Gate{c: c} }

// Own reads the guest, bypassing the cache, and permits one mutation if its VMID is in the client's
// range and it has our marker, even if its creation is unfinished. Otherwise it returns an
// [*OwnershipError].
func (g *Gate) Own(ctx context.Context, guest Guest) (*Owned, error) {
	if err := g.CheckRange(guest); err != nil {
		return nil, err
	}
	s, err := g.Observe(ctx, guest)
	if err != nil {
		return nil, err
	}
	return g.Grant(ctx, guest, s)
}

// CheckRange rejects a guest whose VMID is outside the client's range.
func (g *Gate) CheckRange(guest Guest) error {
	bounds := g.c.options.VMIDRange
	switch {
	case bounds.Contains(guest.VMID):
		return nil
	case !bounds.Configured():
		return ErrNoRange
	}
	return g.Refusal(guest, Observation{ownership: OutOfRange, detail: "the VMID range is " + bounds.String()})
}

// Grant turns an observation of a guest into a permission, or returns why it cannot. In an apply,
// that includes a difference from the plan: see [Journal.Compare].
func (g *Gate) Grant(ctx context.Context, guest Guest, s Observation) (*Owned, error) {
	if err := g.CheckRange(guest); err != nil {
		return nil, err
	}
	if !s.ownership.Owned() {
		return nil, g.Refusal(guest, s)
	}
	if s.seen.vmid != guest.VMID || s.seen.kind != guest.GuestKind() {
		return nil, ErrNoPermission // The observation is of another guest.
	}
	if !s.used.CompareAndSwap(false, true) {
		return nil, ErrPermissionSpent
	}
	if err := compareWithPlan(ctx, s.config); err != nil {
		return nil, err
	}
	seen := s.seen
	seen.read, seen.changes, seen.gate = s.read, s.changes, g
	return permit(seen, s.config), nil
}

// renew returns when a grant's guest was last seen as the gate read it. It reads the guest again if the grant has expired.
// On a slow node, any read between the gate's and the call outlasts the permission, and would do so in each retry.
func (g *Gate) renew(ctx context.Context, seen grant) time.Time {
	if g.c.Clock.Now().Sub(seen.read) > permissionLifetime && seen.digest != "" {
		if config, err := g.c.Pending(ctx, seen.kind, seen.node, seen.vmid); err == nil && config.Digest == seen.digest {
			return g.c.Clock.Now()
		}
	}
	return seen.read
}

// grantFor returns the grant for the guest whose configuration was read.
func grantFor(config *guestconfig.Config) grant {
	return grant{kind: config.Kind, node: config.Node, vmid: config.VMID, digest: config.Digest}
}

// permit creates the permission for a grant. config is for information only, and does not affect
// which guest the permission applies to.
func permit(seen grant, config *guestconfig.Config) *Owned {
	own := &Owned{config: config}
	own.permission.grant, own.permission.granted = seen, true
	return own
}

// Refusal returns the [*OwnershipError] for an observation.
func (g *Gate) Refusal(guest Guest, s Observation) error {
	return &OwnershipError{Ownership: s.ownership, Kind: guest.GuestKind(), VMID: guest.VMID, Node: s.node, UID: guest.UID, Detail: s.detail, NodeRemoved: s.nodeRemoved, NoQuorum: s.noQuorum, Found: s.config}
}

// Permission returns the permission for one call with a digest, or nil if c is nil.
func (c *Completion) Permission() *Owned {
	if c == nil {
		return nil
	}
	return c.own
}
