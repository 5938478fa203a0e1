package proxmox

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// A node that has lost quorum goes on answering from what it knew: an id that is
// taken elsewhere is free for it, and a guest stopped that runs on another node. So
// before each proof an endpoint's node is asked how it stands to its cluster (see
// [Client.Proving]). Other calls go without, as long as nothing speaks against it: the
// list that begins every refresh shows which nodes are online, and without quorum PVE
// refuses to write.
//
// A node that is cut off learns it after some 15 seconds (corosync's time-outs).
// Nothing can start elsewhere sooner: the others learn it no earlier, and HA waits a
// minute more.
//
// A node without corosync has no quorum either, and does not look it. Where corosync has
// stopped, the others stay online in its lists, and are unknown after five minutes; and
// /cluster/status goes on saying "quorate", since PVE's workers keep that until the
// members change. Where the node has booted without corosync, it answers as one that is
// in no cluster. HA's status alone looks at the cluster file system each time, with or
// without HA in use.

// broadcastWait is how long a node may take to hear of the others: pvestatd tells the
// cluster every ten seconds.
const broadcastWait = 15 * time.Second

// membershipTimeout bounds the question how a node stands, which it answers from memory.
const membershipTimeout = 30 * time.Second

// learnt is what asking for the quorum has shown, beyond the answer.
type learnt struct {
	// standalone are the endpoints whose nodes are in no cluster, awaited those that have
	// had their time to hear of the others.
	standalone, awaited sync.Map
	// counted are the nodes as they were last counted, nil for a token that need not count.
	counted atomic.Pointer[nodeStatuses]
	// quorate is the last status of a node that had quorum.
	quorate atomic.Pointer[askedStatus]
}

type askedStatus struct {
	status ClusterStatus
	asked  time.Time
}

// ProvingStatus is [Client.Proving] for a proof that begins with the cluster's status. That is
// the one by which the node has just shown its quorum, so that it takes no call of its own.
func (c *Client) ProvingStatus(ctx context.Context) (context.Context, ClusterStatus, error) {
	began := c.Clock.Now()
	ctx = c.Proving(ctx)
	if err := c.wire.CheckQuorum(ctx); err != nil {
		return ctx, ClusterStatus{}, err
	}
	if last := c.learnt.quorate.Load(); last != nil && !last.asked.Before(began) {
		return ctx, last.status, nil
	}
	status, err := c.Cluster.Status(ctx)
	return ctx, status, err
}

// Proving is for calls that something is to be proven by, such as that a guest is
// gone or stopped: they are answered by a node that said no earlier than now that it
// has quorum, or fail with a [*apierrors.NoQuorumError].
func (c *Client) Proving(ctx context.Context) context.Context { return c.wire.Proving(ctx) }

// CheckQuorum returns a [*apierrors.NoQuorumError] if endpoints answer, and the node of
// none has quorum, as far as the shared list of the cluster and earlier proofs tell. That
// nobody answers is for the next call to tell.
func (v *View) CheckQuorum(ctx context.Context) error {
	if _, err := v.Census(ctx); apierrors.IsNoQuorum(err) {
		return err
	}
	return v.c.wire.CheckQuorum(ctx)
}

// CheckQuorum is the same, asked of the nodes themselves and now.
func (c *Client) CheckQuorum(ctx context.Context) error { return c.wire.CheckQuorum(c.Proving(ctx)) }

// Seek calls look, and once more as a proof where that finds nothing: a node without
// quorum lacks what was made since it lost the others.
func (c *Client) Seek(ctx context.Context, look func(context.Context) (there bool, err error)) (there bool, err error) {
	if there, err = look(ctx); there || err != nil {
		return there, err
	}
	return look(c.Proving(ctx))
}

// askMembership asks an endpoint how its node stands, and whether it belongs to the
// cluster that was configured.
func (c *Client) askMembership(ctx context.Context, on wire.Endpoint) (wire.Membership, error) {
	m := wire.Membership{Asked: c.Clock.Now()}
	// The call that led here may be under a deadline, but not under its guard.
	bounded, cancel := context.WithTimeout(wire.Guarded(ctx), membershipTimeout)
	defer cancel()
	var status ClusterStatus
	path := at("cluster", "status")
	err := on.Get(bounded, path, &status)
	want := c.options.Cluster
	switch {
	case apierrors.IsPermission(err) && want != "":
		return m, fmt.Errorf("cannot tell which cluster %s belongs to, which needs Sys.Audit on /: %w", on.Host, err)
	case apierrors.IsPermission(err):
		err = c.countNodes(bounded, on, &m)
	case err == nil:
		err = c.readStatus(bounded, status, on, &m)
	}
	if err != nil && ctx.Err() == nil && bounded.Err() != nil {
		err = &apierrors.ConnectionError{Method: http.MethodGet, Path: path.String(), Endpoint: on.Host, Err: err}
	}
	return m, err
}

// readStatus believes a status that says no quorum. Any other is checked, but that of a
// node in no cluster only once. Where HA's files are broken, the nodes are counted.
func (c *Client) readStatus(ctx context.Context, status ClusterStatus, on wire.Endpoint, m *wire.Membership) error {
	unchecked := false
	if _, known := c.learnt.standalone.Load(on.Host); status.Quorate && (status.Name != "" || !known) {
		var live HAStatus
		err := on.Get(ctx, at("cluster", "ha", "status", "current"), &live)
		switch _, answered := apierrors.Answer(err); {
		case err != nil && (!answered || apierrors.CanRetryRead(err)):
			return err
		case err != nil:
			unchecked = true
		case !live.Quorate:
			m.NoQuorum = &apierrors.NoQuorumError{Endpoint: on.Host, NoCorosync: true}
			return nil
		case status.Name == "":
			c.learnt.standalone.Store(on.Host, true)
		}
	}
	if want := c.options.Cluster; want != "" && !status.Is(want) {
		return &apierrors.ClusterMismatchError{Endpoint: on.Host, Want: want, Got: status.Identity()}
	}
	if unchecked {
		return c.countNodes(ctx, on, m)
	}
	for _, node := range status.Nodes {
		if !node.Online {
			m.Offline = append(m.Offline, node.Name)
		}
	}
	if !status.Quorate {
		all := len(status.Nodes)
		m.NoQuorum = &apierrors.NoQuorumError{Endpoint: on.Host, Online: all - len(m.Offline), All: all, NoCorosync: len(m.Offline) == 0}
		return nil
	}
	c.learnt.quorate.Store(&askedStatus{status, m.Asked})
	return nil
}

// countNodes is for a token without Sys.Audit on /, which sees the nodes and not
// whether those that are online make a quorum: it takes most of them then.
func (c *Client) countNodes(ctx context.Context, on wire.Endpoint, m *wire.Membership) error {
	nodes, err := c.heardNodes(ctx, on)
	if err != nil {
		return err
	}
	for node, status := range nodes {
		if status == nodeOffline {
			m.Offline = append(m.Offline, node)
		}
	}
	if _, known := c.learnt.standalone.Load(on.Host); len(nodes) == 1 && !known {
		var guests []Resource
		if err := on.Get(ctx, at("cluster", "resources"), &guests); err != nil {
			return err
		}
		if nodes.addUnlisted(guests); len(nodes) == 1 {
			c.learnt.standalone.Store(on.Host, true)
		}
	}
	if !nodes.mostOnline() {
		m.NoQuorum = &apierrors.NoQuorumError{Endpoint: on.Host, Online: nodes.online(), All: len(nodes), Counted: true}
		return nil
	}
	c.learnt.counted.Store(&nodes)
	return nil
}

// crossCheck is for a proof that a guest is on a node, or with "" on none, where the quorum
// was only counted. A node whose corosync has just stopped passes the count, but it still
// hands calls on: the other nodes are asked whether they have the guest.
func (c *Client) crossCheck(ctx context.Context, guest Guest, node string) (doubt string, err error) {
	counted := c.learnt.counted.Load()
	if counted == nil || len(*counted) == 1 {
		return "", nil
	}
	for other, status := range *counted {
		if other == node || status == nodeOffline {
			continue
		}
		switch has, err := c.hasGuest(ctx, other, guest); {
		case has:
			return "node " + other + " has it, and the node that answers does not know: it seems to have no quorum", nil
		case apierrors.IsUnavailable(err):
			return "node " + other + " may have it, and does not answer: " + err.Error(), nil
		case err != nil:
			return "", err
		}
	}
	return "", nil
}

// hasGuest asks a node whether it has a guest. The node that hands the call on checks the
// rights first, and may not know of the guest's pool: a list is filtered by the other one.
func (c *Client) hasGuest(ctx context.Context, node string, guest Guest) (bool, error) {
	_, err := c.Guests(guest.GuestKind()).Pending(ctx, node, guest.VMID)
	switch {
	case apierrors.IsNotFound(err):
		return false, nil
	case !apierrors.IsPermission(err):
		return err == nil, err
	}
	guests, err := c.View.LiveGuests(c.Proving(ctx), node, guest.GuestKind())
	_, listed := guests[guest.VMID]
	return listed, err
}

// heardNodes lists the nodes. One that has just booted has heard nothing of the others
// yet: each endpoint is given the time for that once.
func (c *Client) heardNodes(ctx context.Context, on wire.Endpoint) (nodeStatuses, error) {
	for begun := c.Clock.Now(); ; {
		var listed []Node
		if err := on.Get(ctx, at("nodes"), &listed); err != nil {
			return nil, err
		}
		nodes, present := nodeStatuses{}, 0
		for _, node := range listed {
			if nodes[node.Node] = node.Status; node.Online() {
				present++
			}
		}
		if _, waited := c.learnt.awaited.Load(on.Host); waited || nodes.mostOnline() || 2*present <= len(nodes) {
			return nodes, nil
		}
		if c.Clock.Now().Sub(begun) > broadcastWait {
			c.learnt.awaited.Store(on.Host, true)
			return nodes, nil
		}
		if err := c.Clock.Sleep(ctx, time.Second); err != nil {
			return nil, err
		}
	}
}

// nodeStatuses are the statuses of the nodes by name, as one of them tells.
type nodeStatuses map[string]string

// online counts the nodes that were heard of lately, and at least the one that tells.
func (n nodeStatuses) online() int {
	count := 0
	for _, status := range n {
		if status == nodeOnline {
			count++
		}
	}
	return max(1, count)
}

func (n nodeStatuses) mostOnline() bool { return 2*n.online() > len(n) }

// addUnlisted adds the nodes that guests are on, where a node lists itself alone.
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
