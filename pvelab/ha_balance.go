package pvelab

import (
	"maps"
	"slices"
)

// balance queues one migration that evens out the nodes, if ha-auto-rebalance is on and no service is
// moving. The lab has no load, so it counts active guests, and ignores threshold and margin.
func (l *Lab) balance() {
	crs := parsePairs(l.clusterState.options["crs"])
	if crs["ha-auto-rebalance"] != "1" || orDefault(crs["ha"], "basic") == "basic" {
		return
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(l.ha.services)), func(s *haService) bool { return s.target != "" }) {
		return
	}
	active := l.activeGuests()
	isExempt := func(sid string) bool { return l.ha.resources[sid].conf["auto-rebalance"] == "0" }
	for _, sid := range sortedKeys(l.ha.services) {
		s, bundle := l.ha.services[sid], append(l.dependents(sid), sid)
		target := l.leastUsed(slices.DeleteFunc(l.priorityNodes(sid), func(node string) bool { return len(l.blockers(sid, node)) > 0 }))
		if s.running && l.takesServices(s.node) && target != "" && !slices.ContainsFunc(bundle, isExempt) && active[s.node]-active[target] > len(bundle) {
			l.queueMotion(sid, target, false)
			return
		}
	}
}
