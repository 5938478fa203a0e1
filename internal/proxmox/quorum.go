package proxmox

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// A node that has lost quorum keeps responding with stale data: it reports a VMID as free that is
// taken elsewhere, and a guest as stopped that runs on another node. So before a read is used as
// proof, the endpoint's node is checked for quorum (see proof.go). Other calls skip the
// check unless there is a sign of trouble: the list that starts every refresh shows which nodes are
// online, and PVE rejects writes without quorum.
//
// A node notices that it is cut off after about 15 seconds (corosync's timeouts). Nothing can start
// elsewhere before then, because the other nodes notice no sooner, and HA waits another minute.
//
// A node without corosync has no quorum either, but does not show it. If corosync has stopped, the
// node lists the others as online, and as unknown after five minutes. /cluster/status keeps
// reporting "quorate", because PVE's workers cache that until the membership changes. If the node
// booted without corosync, it responds like a standalone node. Only the HA status checks the
// cluster file system on every call, whether or not HA is in use.

// broadcastWait is how long a node may take to hear from the others. pvestatd broadcasts every ten
// seconds.
const broadcastWait = 15 * time.Second

// membershipTimeout is the timeout of a membership check, which a node serves from memory.
const membershipTimeout = 30 * time.Second

// quorumCache caches what quorum checks have found in addition to their results.
type quorumCache struct {
	// standalone contains the endpoints of standalone nodes. awaited contains those that have
	// already been given time to hear from the other nodes.
	standalone, awaited sync.Map
	// counted contains the node statuses of the last count, or nil if the token does not need to
	// count.
	counted atomic.Pointer[nodeStatuses]
	// quorate is the latest status from a node that had quorum.
	quorate atomic.Pointer[checkedStatus]
	// isIncomplete is set if the latest list of nodes has one that is not online.
	isIncomplete atomic.Bool
}

type checkedStatus struct {
	status    ClusterStatus
	checkedAt time.Time
}

// QuorateStatus is [Client.ForFence] for a proof that starts with the cluster's status. It reuses
// the status from the quorum check to save a call.
func (c *Client) QuorateStatus(ctx context.Context) (context.Context, ClusterStatus, error) {
	began := c.Clock.Now()
	ctx = c.ForFence(ctx)
	if err := c.wire.CheckQuorum(ctx); err != nil {
		return ctx, ClusterStatus{}, err
	}
	if last := c.quorum.quorate.Load(); last != nil && !last.checkedAt.Before(began) {
		return ctx, last.status, nil
	}
	status, err := c.Cluster.Status(ctx)
	return ctx, status, err
}

// quorumListKey keeps the resource list for [View.CheckQuorum] although a guest has changed, which
// says nothing about quorum. Otherwise an apply would list all guests once for each guest.
var quorumListKey = viewKey[Inventory]{viewID{what: "quorum", ttl: 5 * time.Second}}

// CheckQuorum returns a [*apierrors.NoQuorumError] if endpoints respond but none of their nodes has
// quorum, according to the cached resource list and earlier checks. Unreachable endpoints are not
// an error here; the next call reports them.
func (v *View) CheckQuorum(ctx context.Context) error {
	if _, err := shared(ctx, v, quorumListKey, v.Inventory); apierrors.IsNoQuorum(err) {
		return err
	}
	return v.c.wire.CheckQuorum(ctx)
}

// CheckQuorum is like [View.CheckQuorum], but queries the nodes now, and fails unless an endpoint can serve a proof.
func (c *Client) CheckQuorum(ctx context.Context) error { return c.wire.CheckQuorum(c.ForFence(ctx)) }

// checkMembership checks whether an endpoint's node has quorum and belongs to the configured cluster.
func (c *Client) checkMembership(ctx context.Context, on wire.Endpoint) (wire.Membership, error) {
	m := wire.Membership{CheckedAt: c.Clock.Now()}
	// The check inherits the triggering call's deadline, but not its guard.
	bounded, cancel := context.WithTimeout(wire.Guarded(ctx), membershipTimeout)
	defer cancel()
	var status ClusterStatus
	path := at("cluster", "status")
	err := on.Get(bounded, path, &status)
	want := c.options.Cluster
	switch {
	case apierrors.IsPermission(err) && want != "":
		return m, fmt.Errorf("cannot determine which cluster %s belongs to without Sys.Audit on /: %w", on.Host, err)
	case apierrors.IsPermission(err):
		m.Identify = identifier(on, at("nodes"), responderOfNodes)
		err = c.countNodes(bounded, on, &m)
	case err == nil:
		m.Responder, m.Identify = status.responder(), identifier(on, path, ClusterStatus.responder)
		err = c.readStatus(bounded, status, on, &m)
	}
	if err != nil && ctx.Err() == nil && bounded.Err() != nil {
		err = &apierrors.ConnectionError{Method: http.MethodGet, Path: path.String(), Endpoint: on.Host, Err: err}
	}
	return m, err
}

// identifier returns a [wire.Membership.Identify] that reads path.
func identifier[T any](on wire.Endpoint, path wire.Route, responder func(T) wire.Responder) func(context.Context) (wire.Responder, error) {
	return func(ctx context.Context) (wire.Responder, error) {
		var response T
		err := on.Get(wire.Nested(wire.Guarded(ctx)), path, &response) // A new connection lets a balancer choose again.
		return responder(response), err
	}
}

func (s ClusterStatus) responder() (found wire.Responder) {
	for _, node := range s.Nodes {
		if node.Local {
			found.Name = node.Name
		}
		if !node.Online {
			found.Offline = append(found.Offline, node.Name)
		}
	}
	slices.Sort(found.Offline)
	found.IsInMinority = !s.Quorate
	return found
}

// responderOfNodes serves a token without Sys.Audit on /, which can only tell the majority from a node outside it.
func responderOfNodes(listed []Node) wire.Responder { return statusesOf(listed).responder() }

func statusesOf(listed []Node) nodeStatuses {
	nodes := nodeStatuses{}
	for _, node := range listed {
		nodes[node.Node] = node.Status
	}
	return nodes
}

func (n nodeStatuses) responder() wire.Responder {
	found := wire.Responder{Offline: n.offline()}
	if len(n) == 1 || !n.majorityOnline() {
		found.Name, found.IsInMinority = "a node of the minority", true
	}
	return found
}

// readStatus trusts a status that reports no quorum, and verifies any other against the HA status,
// though only once for a standalone node. If HA's files are broken, it counts the nodes instead.
func (c *Client) readStatus(ctx context.Context, status ClusterStatus, on wire.Endpoint, m *wire.Membership) error {
	unchecked := false
	if _, known := c.quorum.standalone.Load(on.Host); status.Quorate && (status.Name != "" || !known) {
		var live HAStatus
		err := on.Get(ctx, at("cluster", "ha", "status", "current"), &live)
		m.HasOtherResponder = live.Responder != "" && live.Responder != m.Name
		switch _, responded := apierrors.AsResponse(err); {
		case err != nil && (!responded || apierrors.CanRetryRead(err)):
			return err
		case err != nil:
			unchecked = true
		case !live.Quorate:
			m.NoQuorum = &apierrors.NoQuorumError{Endpoint: on.Host, NoCorosync: true}
			return nil
		case status.Name == "" && !m.HasOtherResponder:
			c.quorum.standalone.Store(on.Host, true)
		}
	}
	if want := c.options.Cluster; want != "" && !status.Is(want) {
		return &apierrors.ClusterMismatchError{Endpoint: on.Host, Want: want, Got: status.Identity()}
	}
	if unchecked {
		return c.countNodes(ctx, on, m)
	}
	if !status.Quorate {
		all := len(status.Nodes)
		m.NoQuorum = &apierrors.NoQuorumError{Endpoint: on.Host, Online: all - len(m.Offline), All: all, Offline: m.Offline, NoCorosync: len(m.Offline) == 0}
		return nil
	}
	c.quorum.quorate.Store(&checkedStatus{status, m.CheckedAt})
	return nil
}

// countNodes requires a majority of the nodes to be online. It is the fallback for a token without
// Sys.Audit on /, which can see the nodes but not whether they have quorum.
func (c *Client) countNodes(ctx context.Context, on wire.Endpoint, m *wire.Membership) error {
	nodes, err := c.listSettledNodes(ctx, on)
	if err != nil {
		return err
	}
	if m.Offline = nodes.offline(); m.Name == "" {
		m.Responder = nodes.responder()
	}
	if _, known := c.quorum.standalone.Load(on.Host); len(nodes) == 1 && !known {
		var guests []Resource
		if err := on.Get(ctx, at("cluster", "resources"), &guests); err != nil {
			return err
		}
		nodes.addUnlisted(guests)
		if len(nodes) == 1 {
			c.quorum.standalone.Store(on.Host, true)
		}
	}
	if !nodes.majorityOnline() {
		m.NoQuorum = &apierrors.NoQuorumError{Endpoint: on.Host, Online: nodes.online(), All: len(nodes), Offline: m.Offline, Counted: true}
		return nil
	}
	c.quorum.counted.Store(&nodes)
	return nil
}

// crossCheck verifies that a guest is on node, or on no node if node is "", when quorum was only
// established by counting. A node whose corosync has just stopped passes the count but still
// proxies calls, so the other nodes are asked whether they have the guest.
func (c *Client) crossCheck(ctx context.Context, guest Guest, node string) (doubt string, err error) {
	counted := c.quorum.counted.Load()
	if counted == nil || len(*counted) == 1 {
		return "", nil
	}
	for other, status := range *counted {
		if other == node || status == nodeOffline {
			continue
		}
		switch has, err := c.hasGuest(ctx, other, guest); {
		case has:
			return "node " + other + " has the guest, but the responding node is unaware of that and appears to have no quorum", nil
		case apierrors.IsUnavailable(err):
			return "node " + other + " may have the guest, but is not responding: " + err.Error(), nil
		case err != nil:
			return "", err
		}
	}
	return "", nil
}

// hasGuest asks a node whether it has a guest. The proxying node checks privileges first, and may
// not know about the guest's pool. In that case hasGuest uses the guest list, which the target node
// filters.
func (c *Client) hasGuest(ctx context.Context, node string, guest Guest) (bool, error) {
	_, err := c.Guests(guest.GuestKind()).Pending(ctx, node, guest.VMID)
	switch {
	case apierrors.IsNotFound(err):
		return false, nil
	case !apierrors.IsPermission(err):
		return err == nil, err
	}
	guests, err := c.View.LiveGuests(c.withQuorum(ctx), node, guest.GuestKind())
	_, listed := guests[guest.VMID]
	return listed, err
}

// listSettledNodes lists the nodes. A node that has just booted has not heard from the others yet, so it
// waits for that, once per endpoint.
func (c *Client) listSettledNodes(ctx context.Context, on wire.Endpoint) (nodeStatuses, error) {
	for begun := c.Clock.Now(); ; {
		var listed []Node
		if err := on.Get(ctx, at("nodes"), &listed); err != nil {
			return nil, err
		}
		nodes, present := nodeStatuses{}, 0
		for _, node := range listed {
			nodes[node.Node] = node.Status
			if node.Online() {
				present++
			}
		}
		if _, waited := c.quorum.awaited.Load(on.Host); waited || nodes.majorityOnline() || 2*present <= len(nodes) {
			return nodes, nil
		}
		if c.Clock.Now().Sub(begun) > broadcastWait {
			c.quorum.awaited.Store(on.Host, true)
			return nodes, nil
		}
		if err := c.Clock.Sleep(ctx, time.Second); err != nil {
			return nil, err
		}
	}
}

// nodeStatuses maps node names to their statuses, as one node reports them.
type nodeStatuses map[string]string

// online counts the nodes that have reported recently. The responding node always counts.
func (n nodeStatuses) online() int {
	count := 0
	for _, status := range n {
		if status == nodeOnline {
			count++
		}
	}
	return max(1, count)
}

// offline returns the nodes that the responding one has lost, sorted.
func (n nodeStatuses) offline() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(n)), func(node string) bool { return n[node] != nodeOffline })
}

func (n nodeStatuses) majorityOnline() bool { return 2*n.online() > len(n) }

// addUnlisted adds the nodes that guests are on, if a node lists only itself.
func (n nodeStatuses) addUnlisted(resources []Resource) {
	if len(n) != 1 {
		return
	}
	for _, r := range resources {
		if r.VMID != 0 && n[r.Node] == "" {
			n[r.Node] = statusUnknown
		}
	}
}

// HasQDevice reports whether the responding node is connected to a QDevice, whose vote breaks a tie. It
// needs Sys.Audit on /.
func (s *ClusterService) HasQDevice(ctx context.Context) (bool, error) {
	var device struct{ State string }
	err := s.c.get(ctx, at("cluster", "config", "qdevice"), nil, &device)
	return device.State == "Connected", err
}

// HasQDevice is the cached form of [ClusterService.HasQDevice].
func (v *View) HasQDevice(ctx context.Context) (bool, error) {
	return shared(ctx, v, viewKey[bool]{viewID{what: "qdevice"}}, v.c.Cluster.HasQDevice)
}
