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

// FindToDelete is [Client.FindWithQuorum] on an endpoint that has confirmed its quorum in the last seconds. Deletions
// that follow each other share that check.
func (c *Client) FindToDelete(ctx context.Context, read func(context.Context) (there bool, err error)) (bool, error) {
	return c.FindWithQuorum(wire.RequireRecentQuorum(ctx), read)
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
// Concurrent callers share a read, but never one that began before their call.
func (s *ClusterService) AllGuests(ctx context.Context) ([]Resource, error) {
	list := func(ctx context.Context) ([]Resource, error) { return s.Resources(s.c.withQuorum(ctx), "vm") }
	if wire.NeedOf(ctx) != wire.NeedsNothing { // A longer proof has demands of its own.
		return list(ctx)
	}
	guests, err := s.lists.Do(ctx, list)
	return slices.Clone(guests), err
}

// Resources lists the resources that the token can see, of one kind ("vm", "node", "storage",
// "sdn") or, if kind is "", of all kinds.
func (s *ClusterService) Resources(ctx context.Context, kind string) ([]Resource, error) {
	type entry struct {
		Resource
		Name     string     `json:"name"`
		Template codec.Bool `json:"template"`
	}
	query := url.Values{}
	setNonEmpty(query, "type", kind)
	entries, err := getFromMajority(ctx, s.c, at("cluster", "resources"), query, func(entries []entry) nodeStatuses {
		nodes := nodeStatuses{}
		for i := range entries {
			if entries[i].Type == "node" {
				nodes[entries[i].Node] = entries[i].Status
			}
		}
		return nodes
	})
	resources := make([]Resource, 0, len(entries))
	for _, each := range entries {
		isGuest := each.Type == string(guestconfig.KindVM) || each.Type == string(guestconfig.KindContainer)
		isOfKind := each.Type == kind || (kind == "vm" && isGuest)
		if kind == "" || isOfKind {
			each.name, each.template = each.Name, bool(each.Template)
			resources = append(resources, each.Resource)
		}
	}
	if hasGuests := kind == "" || kind == "vm"; hasGuests && err == nil {
		s.c.View.rememberPlaces(resources)
	}
	return resources, err
}

// getFromMajority reads a list that shows which nodes are online. Behind a load balancer, a list that may come from a node
// outside the majority is read again, without a filter, which might hide the nodes.
func getFromMajority[T any](ctx context.Context, c *Client, path wire.Route, filter url.Values, nodesOf func(T) nodeStatuses) (T, error) {
	var none T
	for attempt := 0; ; attempt++ {
		var list T
		doubt, err := c.wire.GetWithDoubt(ctx, path, filter, &list)
		if err != nil {
			return none, err
		}
		nodes := nodesOf(list)
		if len(nodes) > 0 {
			c.quorum.isIncomplete.Store(nodes.online() < len(nodes))
		}
		if doubt == nil && len(nodes) > 0 && !nodes.majorityOnline() {
			doubt = c.wire.FindDoubt(ctx)
		}
		switch {
		case doubt == nil, nodes.isOfMajority(doubt.Offline):
			return list, nil
		case attempt == wire.BalancerAttempts:
			return none, doubt
		case attempt == 0:
			ctx, filter = c.withQuorum(ctx), nil //nolint:fatcontext // Only once. The nodes may be back by now.
		}
	}
}

// isOfMajority reports whether a list comes from none of the nodes that the majority has lost. A node lists itself as
// offline only until its cluster file system has joined corosync's group, and then lists all nodes that way.
func (n nodeStatuses) isOfMajority(lost []string) bool {
	return len(n.offline()) < len(n) && !slices.ContainsFunc(lost, func(node string) bool { return n[node] != nodeOffline })
}
