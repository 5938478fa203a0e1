package pvelab

import "strconv"

// corosyncState is how a node's corosync is, as that node's view has it.
type corosyncState int

const (
	corosyncRuns corosyncState = iota
	corosyncStopped
	corosyncNeverRan
)

// StopCorosync stops corosync on a node. The node is cut off as by NodeCut, but never
// learns of it: it lists the others as online, and after five minutes as unknown, and
// /cluster/status goes on saying "quorate". Only /cluster/ha/status/current tells. Its
// network works, so that calls are still handed from node to node. NodeJoin ends it.
func (f *Faults) StopCorosync(name string) error { return f.dropCorosync(name, corosyncStopped) }

// BootWithoutCorosync is StopCorosync for a node whose cluster file system has started
// without it. The node lists no other nodes, and /cluster/status shows it as one that is
// in no cluster. /cluster/config/nodes still has them, and their guests are listed.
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

// members are the nodes that the cluster file system lists, sorted.
func (l *Lab) members() []string {
	if l.corosync == corosyncNeverRan {
		return []string{l.alone}
	}
	return sortedKeys(l.nodes)
}

// isPlugged reports whether a node has a network, with corosync or without.
func (l *Lab) isPlugged(name string) bool {
	return l.at(name).corosync != corosyncRuns || l.reaches(l.nodes[name])
}

// corosyncNodes lists the nodes of corosync.conf. A node in no cluster has none.
func corosyncNodes(c *call) (any, error) {
	out := []map[string]any{}
	if c.lab.clusterName == "" {
		return out, nil
	}
	for _, name := range sortedKeys(c.lab.nodes) {
		n := c.lab.nodes[name]
		entry := map[string]any{"node": name, "name": name, "nodeid": strconv.Itoa(n.id), "quorum_votes": "1", "ring0_addr": n.ip}
		for i, address := range n.links {
			entry["ring"+strconv.Itoa(i+1)+"_addr"] = address
		}
		out = append(out, entry)
	}
	return out, nil
}

// AddCorosyncLink gives a node one more corosync link, at an address or a host name.
// /cluster/config/nodes lists it.
func (f *Faults) AddCorosyncLink(name, address string) error {
	return f.withNode(name, func(_ *Lab, n *node) error {
		n.links = append(n.links, address)
		return nil
	})
}
