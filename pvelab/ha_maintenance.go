package pvelab

import (
	"slices"
)

// NodeMaintenance turns a node's HA maintenance mode on or off. The HA manager migrates the node's started
// guests away, gives it no others, and migrates them back afterwards. It fails for an unknown node.
func (f *Faults) NodeMaintenance(name string, on bool) error {
	return f.withNode(name, func(l *Lab, _ *node) error {
		if l.ha.maintenance[name] = true; !on {
			delete(l.ha.maintenance, name)
		}
		if on && l.ha.master == "" {
			l.electMaster()
		}
		return nil
	})
}

// takesServices reports whether the manager may put a service on a node.
func (l *Lab) takesServices(name string) bool {
	n := l.nodes[name]
	return n != nil && n.online && !l.ha.maintenance[name]
}

// nextNode returns the node that the manager moves a started service to, or "" if it stays.
func (l *Lab) nextNode(sid string, s *haService) string {
	switch home := s.evacuatedFrom; {
	case l.ha.maintenance[s.node]:
		s.evacuatedFrom = s.node
		return l.leastUsed(l.bestNodes(sid))
	case l.takesServices(home):
		s.evacuatedFrom = ""
		if home != s.node && l.failsBack(sid) && slices.Contains(l.bestNodes(sid), home) {
			return home
		}
	}
	return l.failbackNode(sid, s)
}
