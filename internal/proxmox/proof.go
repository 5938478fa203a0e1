package proxmox

import (
	"context"
	"net/url"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Only absence needs proof. What is found can be changed and deleted, because PVE rejects a change without quorum.
// Behind a load balancer there is no proof while a node is offline, so a caller that demanded one in advance would
// fail for what exists. That is why callers cannot demand one. They hand their read to [Client.FindWithQuorum] or
// [Client.FindToChange], which decide by its result, or list the guests with [ClusterService.AllGuests].

// FindWithQuorum calls read and, if that finds nothing, confirms that as [Client.FindToChange] does. A node without
// quorum does not have objects that were created since it was cut off.
func (c *Client) FindWithQuorum(ctx context.Context, read func(context.Context) (there bool, err error)) (there bool, err error) {
	if there, err = read(ctx); there || err != nil {
		return there, err
	}
	return c.FindToChange(ctx, read)
}

// FindToChange calls read on an endpoint that has just confirmed its quorum. It reports an absence only if that is
// proven, and otherwise returns a [*apierrors.NoQuorumError].
func (c *Client) FindToChange(ctx context.Context, read func(context.Context) (there bool, err error)) (bool, error) {
	there, doubt := read(c.wire.Require(ctx, wire.NeedsProof))
	if !apierrors.IsBalanced(doubt) || wire.NeedOf(ctx) == wire.NeedsProof {
		return there, doubt
	}
	ctx = c.withQuorum(ctx)
	for range wire.BalancerAttempts {
		if there, err := read(ctx); there || err != nil {
			return there, err
		}
	}
	return false, doubt
}

// ForFence returns a context in which every response is proof. It is only for a fence, whose whole result is an
// absence: that nothing runs, or is connected.
func (c *Client) ForFence(ctx context.Context) context.Context {
	return c.wire.Require(ctx, wire.NeedsProof)
}

// withQuorum returns a context whose calls are served by an endpoint that has confirmed its quorum since. That
// makes proof of the resource list, and of what a node reports of its own guests and storages. It does not for any other read.
func (c *Client) withQuorum(ctx context.Context) context.Context {
	return c.wire.Require(ctx, wire.NeedsQuorum)
}

// AllGuests lists the guests that the token can see, for a caller that relies on there being no other.
func (s *ClusterService) AllGuests(ctx context.Context) ([]Resource, error) {
	return s.Resources(s.c.withQuorum(ctx), "vm")
}

// Resources lists the resources that the token can see, of one kind ("vm", "node", "storage",
// "sdn") or, if kind is "", of all kinds.
//
// The whole list also has the nodes, and no node lists itself as offline. So behind a load balancer, a list that has
// all offline nodes as such comes from none of them.
func (s *ClusterService) Resources(ctx context.Context, kind string) ([]Resource, error) {
	resources, doubt, err := s.resources(ctx, kind)
	if doubt == nil || err != nil {
		return resources, err
	}
	for attempt := 0; doubt != nil && !listsAsOffline(resources, doubt.Offline); attempt++ {
		if attempt == wire.BalancerAttempts {
			return nil, doubt
		}
		if attempt == 0 {
			ctx = s.c.withQuorum(ctx) // The nodes may be back.
		}
		if resources, doubt, err = s.resources(ctx, ""); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(resources, func(r Resource) bool {
		isGuest := r.Type == string(guestconfig.KindVM) || r.Type == string(guestconfig.KindContainer)
		return kind != "" && r.Type != kind && (kind != "vm" || !isGuest)
	}), nil
}

func (s *ClusterService) resources(ctx context.Context, kind string) (_ []Resource, doubt *apierrors.NoQuorumError, _ error) {
	query := url.Values{}
	setNonEmpty(query, "type", kind)
	var entries []struct {
		Resource
		Name     string     `json:"name"`
		Template codec.Bool `json:"template"`
	}
	doubt, err := s.c.wire.GetWithDoubt(ctx, at("cluster", "resources"), query, &entries)
	resources := make([]Resource, len(entries))
	for i, entry := range entries {
		resources[i] = entry.Resource
		resources[i].name, resources[i].template = entry.Name, bool(entry.Template)
	}
	return resources, doubt, err
}

func listsAsOffline(resources []Resource, nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(node string) bool {
		return !slices.ContainsFunc(resources, func(r Resource) bool { return r.Type == "node" && r.Node == node && r.Status == nodeOffline })
	})
}
