package pvelab

import (
	"fmt"
	"maps"
	"slices"
)

// RemoveNode powers a node off for good and removes it from the cluster, like `pvecm delnode`. Its
// directory in /etc/pve/nodes stays, so its guests are still listed and their VMIDs stay taken.
func (f *Faults) RemoveNode(name string) error {
	return f.withNode(name, func(l *Lab, n *node) error {
		if !n.removed && len(l.members()) == 1 {
			return fmt.Errorf("node %q is the last node of the cluster", name)
		}
		l.dropNode(name)
		n.removed = true
		return nil
	})
}

// DeleteNodeDirectory deletes the directory of a removed node in /etc/pve/nodes, and with it the
// configurations of its guests. Their volumes, firewalls, ACL entries and places in pools stay.
func (f *Faults) DeleteNodeDirectory(name string) error {
	return f.withNode(name, func(l *Lab, n *node) error {
		if !n.removed {
			return fmt.Errorf("node %q is a member of the cluster: remove it first", name)
		}
		n.directoryDeleted = true
		maps.DeleteFunc(l.guests, func(_ int, g *guest) bool { return g.node == name })
		return nil
	})
}

// MoveGuestConfig moves the configuration file of a stopped guest, or of one on an offline, cut off or removed
// node, to the directory of another node, as an operator does to recover the guest. No volume is moved, and
// a guest that still runs on a node that is cut off keeps running there.
func (f *Faults) MoveGuestConfig(vmid int, target string) error {
	return f.withNode(target, func(l *Lab, n *node) error {
		g := l.guests[vmid]
		switch {
		case g == nil:
			return fmt.Errorf("no guest %d", vmid)
		case l.reaches(l.nodes[g.node]) && g.run != nil:
			return fmt.Errorf("guest %d runs on node %q, which is online: migrate it", vmid, g.node)
		case n.removed:
			return fmt.Errorf("node %q was removed from the cluster", target)
		}
		if s := l.ha.services[g.sid()]; s != nil {
			s.fileMoved = s.node != target
		}
		l.setNode(g, target)
		l.setRun(g, nil)
		return nil
	})
}

// isMember reports whether the cluster has a node of that name.
func (l *Lab) isMember(name string) bool { return l.nodes[name] != nil && !l.nodes[name].removed }

// configuredNodes returns the nodes in corosync.conf, sorted.
func (l *Lab) configuredNodes() []string {
	return slices.DeleteFunc(sortedKeys(l.nodes), func(name string) bool { return !l.isMember(name) })
}
