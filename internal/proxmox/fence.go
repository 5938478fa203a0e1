package proxmox

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// FenceScope lists the guests and nodes that may be fenced regardless of who owns them. The zero
// value lists none.
type FenceScope struct {
	VMIDs []int
	Nodes []string
}

// ErrFenceScope reports that a guest or node is outside the client's fence scope.
var ErrFenceScope = errors.New("not in the fence scope: the provider stops a node or an unmanaged guest only if fence_scope in the provider block lists it")

// FenceTarget is a single-use permission to stop, start or change the network links of a guest in
// the fence scope, regardless of who owns it.
type FenceTarget struct {
	permission permission
	config     *guestconfig.Config
}

func (f *FenceTarget) spend() (grant, error) {
	if f == nil {
		return grant{}, ErrNoPermission
	}
	return f.permission.spend()
}

// Config returns the configuration that the gate read, or nil for a guest of a node that is being
// fenced.
func (f *FenceTarget) Config() *guestconfig.Config { return f.config }

func fenceTarget(kind guestconfig.Kind, node string, vmid int) *FenceTarget {
	f := &FenceTarget{}
	f.permission.grant = grant{kind: kind, node: node, vmid: vmid, fence: true}
	f.permission.granted = true
	return f
}

// FenceNode is a single-use permission to shut down a node in the fence scope.
type FenceNode struct{ permission permission }

func (f *FenceNode) spend() (grant, error) {
	if f == nil {
		return grant{}, ErrNoPermission
	}
	return f.permission.spend()
}

// isFenceCall reports whether a fence permission allows the call.
func isFenceCall(method string, rest []string) bool {
	isStatusCall := method == http.MethodPost && len(rest) == 2 && rest[0] == "status"
	return isStatusCall && slices.Contains([]string{"start", "stop", "shutdown"}, rest[1])
}

// FenceTarget reads a guest in the fence scope, bypassing the cache, and permits one operation on
// it. Guests outside the scope are rejected before any call. It returns an [*OwnershipError] if the
// guest cannot be read.
func (g *Gate) FenceTarget(ctx context.Context, guest Guest) (*FenceTarget, error) {
	if !slices.Contains(g.c.options.FenceScope.VMIDs, guest.VMID) {
		return nil, fmt.Errorf("%s is %w", guest, ErrFenceScope)
	}
	s, err := g.Observe(ctx, guest)
	if err != nil {
		return nil, err
	}
	if s.config == nil {
		return nil, g.Refusal(guest, s)
	}
	f := fenceTarget(s.config.Kind, s.config.Node, s.config.VMID)
	f.permission.grant.digest, f.permission.grant.read, f.permission.grant.gate = s.config.Digest, g.c.Clock.Now(), g
	f.config = s.config
	return f, nil
}

// FenceNode permits fencing a node that is in the fence scope, is online, and is not the one
// serving the API. If a node fenced itself, the result could not be verified.
func (g *Gate) FenceNode(ctx context.Context, node string) (*FenceNode, ClusterStatus, error) {
	if !g.inScope(node) {
		return nil, ClusterStatus{}, fmt.Errorf("node %s is %w", node, ErrFenceScope)
	}
	status, err := g.c.Cluster.Status(ctx)
	if err != nil {
		return nil, status, refuseFence(CheckEndpoint, err, "cannot determine which node serves the API; it may be node %s itself", node)
	}
	if err := status.mayFence(node); err != nil {
		return nil, status, err
	}
	f := &FenceNode{}
	f.permission.grant, f.permission.granted = grant{node: node, fence: true}, true
	return f, status, nil
}

func (g *Gate) inScope(node string) bool { return slices.Contains(g.c.options.FenceScope.Nodes, node) }

// GuestOfNode permits one operation on a guest of a node in the fence scope, whose guest list has
// just been read. A guest that has left the node is not affected, because PVE looks for it only on
// that node.
func (g *Gate) GuestOfNode(node string, kind guestconfig.Kind, vmid int) (*FenceTarget, error) {
	if !g.inScope(node) {
		return nil, fmt.Errorf("node %s is %w", node, ErrFenceScope)
	}
	return fenceTarget(kind, node, vmid), nil
}

// mayFence rejects the responding node and offline nodes. It rejects every node if the response
// does not identify the responding one.
func (s ClusterStatus) mayFence(node string) error {
	i := slices.IndexFunc(s.Nodes, func(n ClusterNode) bool { return n.Name == node })
	responses := slices.IndexFunc(s.Nodes, func(n ClusterNode) bool { return n.Local })
	switch {
	case i < 0:
		return refuseFence(CheckNode, nil, "the cluster has no node %s", node)
	case responses < 0:
		return refuseFence(CheckEndpoint, nil, "cannot determine which node serves the API; it may be node %s itself", node)
	case i == responses:
		return refuseFence(CheckEndpoint, nil, "node %s is the API endpoint, so its shutdown could not be verified; use another node as the endpoint", node)
	case !s.Nodes[i].Online:
		return refuseFence(CheckNode, nil, "node %s is offline and cannot be reached through the API; only an out-of-band path, such as "+
			"its BMC, can verify that it is powered off", node)
	}
	return nil
}

// Shutdown shuts a node down. PVE responds immediately, and stops any guests that are still running
// on it.
func (s *NodeService) Shutdown(ctx context.Context, p *FenceNode) error {
	granted, err := p.spend()
	if err != nil {
		return err
	}
	return s.c.call(wire.Guarded(ctx), http.MethodPost, at("nodes", granted.node, "status"), url.Values{"command": {"shutdown"}}, nil)
}

// SetLinks sets the link state of a VM's network devices and preserves their other options. The
// permission and the configuration must come from the same read.
func (s *VMService) SetLinks(ctx context.Context, p PowerPermission, config *guestconfig.Config, slots []string, down bool) error {
	granted, err := s.grantOf(p)
	if err != nil {
		return err
	}
	params := url.Values{}
	for _, slot := range slots {
		device, err := codec.ParseProps(config.Wanted(slot))
		if err != nil {
			return fmt.Errorf("%s of VM %d: %w", slot, granted.vmid, err)
		}
		device.Delete("link_down")
		if down {
			err = device.Set("link_down", codec.FormatBool(true))
		}
		if err != nil {
			return err
		}
		params.Set(slot, device.Text())
	}
	defer s.c.View.Drop(granted.node)
	params = granted.params(params, withDigest)
	return s.c.call(granted.guard(ctx, params), http.MethodPut, s.path(granted.node, granted.vmid, "config"), params, nil)
}

// CancelStart closes the marker of a guest whose restart an apply has not ended, so that no apply starts it. It does
// nothing for any other guest. The permission and the configuration must come from the same read, or p must be that of
// [Gate.GuestOfNode].
func (s *GuestService) CancelStart(ctx context.Context, p PowerPermission, config *guestconfig.Config) error {
	marker, _ := config.Marker()
	if !marker.IsReopened() {
		return nil
	}
	description, err := records.Finished(config.Description(), records.Marker{UID: marker.UID, VMID: marker.VMID}, records.Ending{})
	if err != nil {
		return err
	}
	granted, err := s.grantOf(p)
	if err != nil {
		return err
	}
	params := url.Values{"description": {description}, "digest": {config.Digest}}
	return s.c.call(granted.guard(ctx, params), http.MethodPut, s.path(granted.node, granted.vmid, "config"), params, nil)
}

// The names of the gate's checks for fencing a node, as reported in a [FenceRefusal].
const (
	CheckNode     = "node"
	CheckEndpoint = "endpoint-not-on-node"
)

func refuseFence(check string, err error, format string, a ...any) error {
	return &FenceRefusal{Check: check, Reason: fmt.Sprintf(format, a...), Err: err}
}

// FenceRefusal reports that a fence was rejected before anything was stopped.
type FenceRefusal struct {
	// Check names the check that failed.
	Check  string
	Reason string
	Err    error
}

func (e *FenceRefusal) Error() string {
	if e.Err != nil {
		return e.Reason + ": " + e.Err.Error()
	}
	return e.Reason
}

func (e *FenceRefusal) Unwrap() error { return e.Err }
