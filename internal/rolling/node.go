package rolling

import (
	"context"
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// nodeInterval is how often the nodes are read during a turn.
const nodeInterval = 5 * time.Second

// NodeDownError reports that the node of a member went offline during its turn.
type NodeDownError struct{ Node string }

func (e *NodeDownError) Error() string { return "the node " + e.Node + " is offline" }

// nodeWatch ends the update of a member whose node has died. PVE never ends that node's tasks.
type nodeWatch struct {
	// stop is nil until the watch has started.
	stop context.CancelFunc
	// down is closed once err is set.
	down chan struct{}
	err  *NodeDownError
}

// NodeDown returns a channel that is closed if the member's node goes offline during its turn.
func (m *Member) NodeDown() <-chan struct{} { return m.watch.down }

// Cause returns why the member's update has failed with err: a [*NodeDownError], or else err.
func (m *Member) Cause(err error) error {
	select {
	case <-m.watch.down:
		if err != nil {
			return m.watch.err
		}
	default:
	}
	return err
}

// watchNode watches the member's node until it leaves. That includes a rollback, which outlasts ctx.
func (m *Member) watchNode(parent context.Context) {
	if m.watch.stop != nil {
		return
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(parent))
	m.watch.stop = stop
	go func() {
		ticker := time.NewTicker(nodeInterval)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			if node := m.deadNode(ctx); node != "" {
				m.log(fmt.Sprintf("the node %s of %s is offline", node, m.name))
				m.watch.err = &NodeDownError{Node: node}
				close(m.watch.down)
				m.deadline.finish(context.Canceled)
				return
			}
		}
	}()
}

// deadNode returns the member's node if the cluster reports it as offline. A failed read tells nothing.
func (m *Member) deadNode(ctx context.Context) string {
	nodes, _ := m.client.Nodes.List(ctx)
	offline := slices.DeleteFunc(nodes, proxmox.Node.Online)
	if len(offline) == 0 {
		return ""
	}
	tagged, _ := listTagged(ctx, m.client, m.Group) // It may have migrated.
	own := tagged[m.guest.VMID].guest.Node
	if slices.ContainsFunc(offline, func(node proxmox.Node) bool { return node.Node == own }) {
		return own
	}
	return ""
}
