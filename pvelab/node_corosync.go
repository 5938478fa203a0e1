package pvelab

import "strconv"

// corosyncState is the state of a node's corosync in that node's view.
type corosyncState int

const (
	corosyncRuns corosyncState = iota
	corosyncStopped
	corosyncNeverRan
)

// StopCorosync stops corosync on a node. The node is cut off as with [Faults.NodeCut], but never
// notices: it lists the other nodes as online, and as unknown after five minutes, and
// /cluster/status still reports "quorate". Only /cluster/ha/status/current shows the lost quorum.
// The network still works, so requests are still proxied between nodes. [Faults.NodeJoin] clears
// the fault.
func (f *Faults) StopCorosync(name string) error { return f.dropCorosync(name, corosyncStopped) }

// BootWithoutCorosync is like [Faults.StopCorosync], for a node whose cluster file system started
// without corosync. The node lists no other nodes, and /cluster/status shows it as standalone.
// /cluster/config/nodes still lists the other nodes, and their guests are still listed.
func (f *Faults) BootWithoutCorosync(name string) error {
	return f.dropCorosync(name, corosyncNeverRan)
}

func (f *Faults) dropCorosync(name string, state corosyncState) error {
	if err := f.cut(name, false); err != nil {
		return err
	}
	return f.withNode(name, func(l *Lab, n *node) error {
		n.online = false
		view := l.at(name)
		view.corosync = state
		if state == corosyncNeverRan {
			clear(view.status)
			view.broadcastAll()
		}
		return nil
	})
}

// members returns the nodes that the cluster file system lists, sorted.
func (l *Lab) members() []string {
	if l.corosync == corosyncNeverRan {
		return []string{l.isolatedNode}
	}
	return l.configuredNodes()
}

// isConnected reports whether a node is connected to the network, with or without corosync.
func (l *Lab) isConnected(name string) bool {
	return l.at(name).corosync != corosyncRuns || l.reaches(l.nodes[name])
}

// corosyncNodes lists the nodes in corosync.conf. A standalone node has none.
func corosyncNodes(c *call) (any, error) {
	out := []map[string]any{}
	if c.lab.clusterName == "" {
		return out, nil
	}
	for _, name := range c.lab.configuredNodes() {
		n := c.lab.nodes[name]
		entry := map[string]any{"node": name, "name": name, "nodeid": strconv.Itoa(n.id), "quorum_votes": "1", "ring0_addr": n.ip}
		for i, address := range n.links {
			entry["ring"+strconv.Itoa(i+1)+"_addr"] = address
		}
		out = append(out, entry)
	}
	return out, nil
}

// corosyncTotem returns the section totem of corosync.conf, which has corosync's default timeouts.
func corosyncTotem(c *call) (any, error) {
	if c.lab.clusterName == "" {
		return nullResponse(c)
	}
	return map[string]any{"cluster_name": c.lab.clusterName, "version": "2", "secauth": "on", "ip_version": "ipv4-6", "link_mode": "passive"}, nil
}

// AddCorosyncLink adds a corosync link with an IP address or hostname to the named node. It appears
// in /cluster/config/nodes.
func (f *Faults) AddCorosyncLink(name, address string) error {
	return f.withNode(name, func(_ *Lab, n *node) error {
		n.links = append(n.links, address)
		return nil
	})
}
