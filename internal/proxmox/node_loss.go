package proxmox

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// A node is online, offline or removed. PVE's response to a call does not distinguish the last two,
// so the cluster's members are read after a call has failed. What was local to a removed node is
// gone. What is on a shared storage is reached through another node.

// IsRemoved reports whether a node with quorum confirms that the cluster has no such node.
func (v *View) IsRemoved(ctx context.Context, node string) bool {
	isUnlisted := func(ctx context.Context) bool {
		found, err := v.Inventory(ctx)
		return err == nil && found.nodes.lacks(node)
	}
	return node != "" && isUnlisted(ctx) && isUnlisted(v.c.withQuorum(ctx))
}

func (n nodeStatuses) lacks(node string) bool { return len(n) > 0 && n[node] == "" }

// IsNodeLost reports whether a call failed because its node cannot be reached, although an endpoint can.
func IsNodeLost(err error) bool { return wire.IsNodeLost(err) }

// markRemoved returns the error of a call to a node, as a
// [*apierrors.NodeRemovedError] if the node is removed. That costs a call only if the resource list, with
// which every refresh and plan starts, lacked the node.
func (c *Client) markRemoved(ctx context.Context, route wire.Route, err error) error {
	if !wire.IsNodeLost(err) {
		return err
	}
	rest, ofNode := strings.CutPrefix(route.String(), "/nodes/")
	if !ofNode {
		return err
	}
	node, _, _ := strings.Cut(rest, "/")
	if members := c.View.members.Load(); members != nil && members.lacks(node) && c.View.IsRemoved(wire.Guarded(ctx), node) {
		return &apierrors.NodeRemovedError{Node: node, Err: err}
	}
	return err
}

// NodeWith returns the first online node that has a shared storage if node is offline, hung or removed, and
// otherwise node.
func (v *View) NodeWith(ctx context.Context, node, storage string) string {
	found, err := v.Inventory(ctx)
	if err != nil {
		return node
	}
	isResponding := found.nodes[node] == nodeOnline && !v.c.wire.IsUnresponsive(ctx, node)
	if isResponding || !found.shared[storage] {
		return node
	}
	for _, other := range slices.Sorted(maps.Keys(found.nodes)) {
		if _, available := found.storages[nodeStorage{other, storage}]; available && !v.c.wire.IsUnresponsive(ctx, other) {
			return other
		}
	}
	return node
}

// IsGoneWith reports whether a node is removed, and what it had on a storage is gone with it: the
// storage is local, or was deleted too.
func (v *View) IsGoneWith(ctx context.Context, node, storage string) bool {
	if !v.IsRemoved(ctx, node) {
		return false
	}
	if config, isVisible, err := v.StorageConfig(ctx, storage); isVisible || err != nil {
		return isVisible && !bool(config.Shared)
	}
	granted, err := v.Permissions(ctx)
	return err == nil && granted.Holds("/storage/"+storage, "Datastore.Audit")
}

// onContent makes a call that lists or deletes what a node has on a storage. If the node is lost, the
// call goes to another node that shares the storage, or is skipped if the content is gone.
func (s *StorageService) onContent(ctx context.Context, node, storage string, call func(node string) error) error {
	err := call(node)
	if !wire.IsNodeLost(err) {
		return err
	}
	if s.c.View.IsGoneWith(ctx, node, storage) {
		return nil
	}
	if other := s.c.View.NodeWith(ctx, node, storage); other != node {
		return call(other)
	}
	return err
}
