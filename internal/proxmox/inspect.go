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

// Look is what a refresh learns of a guest.
type Look struct {
	Ownership Ownership
	// Node is where the guest was seen, "" where it was not.
	Node string
	// Config is nil when it could not be read.
	Config *guestconfig.Config
	// Status is the live state of a guest of ours; its zero value otherwise.
	Status GuestStatus
	// Detail says more about what was found, for a human.
	Detail string
}

// Err is the ownership state as the gate would put it, for a message.
func (l Look) Err(guest Guest) *OwnershipError {
	return &OwnershipError{Ownership: l.Ownership, Kind: guest.GuestKind(), VMID: guest.VMID, Node: l.Node, UID: guest.UID, Detail: l.Detail}
}

// Inspect reads a guest for a refresh: one call of its own, beside the lists of
// the shared view. That a guest is gone is proven, never concluded from a list.
// The range is no matter here; an error means that nothing was learnt.
func (c *Client) Inspect(ctx context.Context, guest Guest) (Look, error) {
	resource, listed, err := c.View.Guest(ctx, guest.VMID)
	if apierrors.IsNoQuorum(err) {
		return Look{Ownership: Unreachable, Node: guest.Node, Detail: err.Error()}, nil
	}
	if err != nil {
		return Look{}, err
	}
	if listed && resource.Type == string(guest.GuestKind()) {
		guest.Node = resource.Node
	}
	if listed && c.isSilent(guest.Node) {
		return Look{Ownership: Unreachable, Node: guest.Node, Detail: "the node did not answer a moment ago"}, nil
	}
	s, err := c.Gate.Look(ctx, guest)
	if err != nil {
		return Look{}, err
	}
	if s.config != nil {
		keep(c.View, configKey(s.config.Kind, s.config.Node, s.config.VMID), s.config)
	}
	look := Look{Ownership: s.ownership, Node: s.node, Config: s.config, Detail: s.detail}
	if s.ownership.Owned() || s.ownership == Damaged {
		look.Status, err = c.liveStatus(ctx, s.node, guest)
	}
	return look, err
}

// liveStatus takes a guest's state from its node's list. A list that is older
// than the guest's arrival lacks it.
func (c *Client) liveStatus(ctx context.Context, node string, guest Guest) (GuestStatus, error) {
	guests, err := c.View.LiveGuests(ctx, node, guest.GuestKind())
	if err != nil {
		return GuestStatus{}, err
	}
	if status, ok := guests[guest.VMID]; ok {
		return status, nil
	}
	return c.Guests(guest.GuestKind()).Status(ctx, node, guest.VMID)
}

// isSilent reports whether a node did not answer a moment ago.
func (c *Client) isSilent(node string) bool { return c.wire.IsSilent(at("nodes", node)) }

// findLimit bounds the configurations that are read at once.
const findLimit = 8

// readEach reads something of each item, some at once, and returns when all are read.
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

// FindByUID finds the guests of a kind in the client's range that carry the uid's marker,
// reading the configuration of each. More than one is possible only where
// somebody wrote a marker by hand. It fails if it found none and could not read
// them all.
func (c *Client) FindByUID(ctx context.Context, kind guestconfig.Kind, uid string) ([]Guest, error) {
	ctx = c.Proving(ctx) // That there is none is believed.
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
		return nil, fmt.Errorf("find the guest with uid %s: %w", uid, errors.Join(search.errs...))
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
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		if !apierrors.IsNotFound(err) {
			s.errs = append(s.errs, fmt.Errorf("read %s: %w", NameGuest(s.kind, r.VMID, r.Name, r.Node), err))
		}
		return
	}
	if marker, ok := config.Marker(); ok && marker.UID == s.uid && (!config.Template() || s.c.ofTemplates) {
		s.found = append(s.found, Guest{
			Kind: s.kind, VMID: r.VMID, Node: r.Node, UID: s.uid,
			SMBIOSUUID: config.SMBIOSUUID(), CTime: config.CTime(), MACs: config.MACs(),
		})
	}
}
