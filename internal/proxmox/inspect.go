package proxmox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Inspection is the result of reading a guest for a refresh.
type Inspection struct {
	Ownership Ownership
	// Node is where the guest was found, or "" if it was not.
	Node string
	// Config is nil if it could not be read.
	Config *guestconfig.Config
	// Status is the live status of a managed guest, and zero otherwise.
	Status GuestStatus
	// Detail describes what was found, for use in messages.
	Detail string
	// NodeRemoved is [OwnershipError.NodeRemoved], and NoQuorum [OwnershipError.NoQuorum].
	NodeRemoved bool
	NoQuorum    error
}

// Err returns the error that the gate would return for this ownership state, for use in messages.
func (l Inspection) Err(guest Guest) *OwnershipError {
	return &OwnershipError{Ownership: l.Ownership, Kind: guest.GuestKind(), VMID: guest.VMID, Node: l.Node, UID: guest.UID, Detail: l.Detail, NodeRemoved: l.NodeRemoved, NoQuorum: l.NoQuorum}
}

// Inspect reads a guest for a refresh. It makes one call in addition to the view's cached lists. A
// guest's absence is proven, never inferred from a list. The VMID range is not checked. An error
// means that nothing is known.
func (c *Client) Inspect(ctx context.Context, guest Guest) (Inspection, error) {
	resource, listed, err := c.View.Guest(ctx, guest.VMID)
	if apierrors.IsNoQuorum(err) {
		return Inspection{Ownership: Unreachable, Node: guest.Node, Detail: err.Error(), NoQuorum: err}, nil
	}
	if err != nil {
		return Inspection{}, err
	}
	if listed && resource.Type == string(guest.GuestKind()) {
		guest.Node = resource.Node
	}
	if listed && c.wire.IsUnresponsive(ctx, guest.Node) {
		return Inspection{Ownership: Unreachable, Node: guest.Node, Detail: unresponsiveNode, NodeRemoved: c.View.IsRemoved(ctx, guest.Node)}, nil
	}
	s, err := c.Gate.Recall(ctx, guest)
	if err != nil {
		return Inspection{}, err
	}
	if s.config != nil {
		cacheValue(c.View, configKey(s.config.Kind, s.config.Node, s.config.VMID), s.config)
	}
	inspection := Inspection{Ownership: s.ownership, Node: s.node, Config: s.config, Detail: s.detail, NodeRemoved: s.nodeRemoved, NoQuorum: s.noQuorum}
	if s.ownership.Owned() || s.ownership == Damaged {
		inspection.Status, err = c.LiveStatus(ctx, guest.GuestKind(), s.node, guest.VMID)
	}
	if err != nil && c.wire.IsUnresponsive(ctx, s.node) { // pvedaemon, which serves the status, can hang alone.
		return Inspection{Ownership: Unreachable, Node: s.node, Detail: unresponsiveNode}, nil
	}
	return inspection, err
}

const unresponsiveNode = "the node did not respond to a recent request"

// LiveStatus returns a guest's status from its node's cached list, or reads it directly if that
// list predates the guest's arrival or fails, as it does while any container of the node is slow to start.
func (c *Client) LiveStatus(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (GuestStatus, error) {
	guests, _ := c.View.LiveGuests(ctx, node, kind)
	if status, ok := guests[vmid]; ok {
		return status, nil
	}
	return c.Guests(kind).Status(ctx, node, vmid)
}

// HasVanished reports whether a read of a listed guest has failed because the guest was destroyed after the list was read.
// PVE then responds with 403 to a token whose privileges come from a pool. A new list decides, and not the VMID, which
// stays taken for a moment after the guest has left its pool, and which a successor may already have.
func (c *Client) HasVanished(ctx context.Context, vmid int, cause error) bool {
	if !apierrors.IsNotFound(cause) && !apierrors.IsPermission(cause) {
		return false
	}
	_, isListed, err := c.Gate.listed(ctx, vmid)
	return err == nil && !isListed
}

// HasLeft is [Client.HasVanished] for a caller that may also skip a guest which has migrated.
func (c *Client) HasLeft(ctx context.Context, vmid int, cause error) bool {
	return apierrors.IsNotFound(cause) || c.HasVanished(ctx, vmid, cause)
}

// findLimit is the number of configurations that are read concurrently.
const findLimit = 8

// readEach calls read for each item, with limited concurrency, and waits for all calls.
func readEach[T any](items []T, read func(T)) {
	var all errgroup.Group
	all.SetLimit(findLimit)
	for _, item := range items {
		all.Go(func() error {
			read(item)
			return nil
		})
	}
	_ = all.Wait()
}

// FindByUID returns the guests of a kind in the client's range whose marker has the UID. It reads
// the configuration of every candidate. There is more than one match only if a marker was written
// manually. It fails if there is no match and some guest could not be read.
func (c *Client) FindByUID(ctx context.Context, kind guestconfig.Kind, uid string) ([]Guest, error) {
	ctx = c.withQuorum(ctx) // The caller relies on an empty result.
	resources, err := c.Cluster.Resources(ctx, "vm")
	if err != nil {
		return nil, err
	}
	resources = slices.DeleteFunc(resources, func(r Resource) bool {
		return r.Type != string(kind) || !c.options.VMIDRange.Contains(r.VMID)
	})
	search := &search{c: c, kind: kind, uid: uid}
	readEach(resources, func(r Resource) { search.read(ctx, r) })
	if len(search.found) == 0 && len(search.errs) > 0 {
		return nil, fmt.Errorf("cannot find the guest with uid %s: %w", uid, errors.Join(search.errs...))
	}
	return search.found, nil
}

type search struct {
	c    *Client
	kind guestconfig.Kind
	uid  string

	mu    sync.Mutex
	found []Guest
	errs  []error
}

func (s *search) read(ctx context.Context, r Resource) {
	config, err := s.c.Pending(ctx, s.kind, r.Node, r.VMID)
	if s.c.HasLeft(ctx, r.VMID, err) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.errs = append(s.errs, fmt.Errorf("cannot read %s: %w", r.Describe(), err))
		return
	}
	isManageable := !config.Template() || s.c.managesTemplates
	if marker, ok := config.Marker(); ok && marker.UID == s.uid && isManageable {
		s.found = append(s.found, GuestOf(config))
	}
}
