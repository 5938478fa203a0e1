package pvelab

import (
	"cmp"
	"maps"
	"slices"

	"terraform-provider-proxmox/pvelab/internal/harules"
)

// activeRules returns the rules of a kind that the manager applies: it drops those
// that are disabled or have conflicts.
func (l *Lab) activeRules(kind string) []section {
	var rules []section
	conflicts := l.ruleConflicts()
	for _, id := range l.ha.ruleOrder {
		rule := l.ha.rules[id]
		if harules.KindOf(rule) == kind && rule["disable"] != "1" && len(conflicts[id]) == 0 {
			rules = append(rules, rule)
		}
	}
	return rules
}

// ruleConflicts returns, by rule, why the manager cannot apply it.
func (l *Lab) ruleConflicts() map[string][]string {
	if l.ha.conflicts != nil {
		return l.ha.conflicts
	}
	return harules.Conflicts(l.ha.rules, l.managedNodes())
}

// together returns a resource and those that positive affinity ties to it. PVE merges rules that
// overlap.
func (l *Lab) together(sid string) harules.Set {
	tied, rules := harules.Set{sid: true}, l.activeRules("positive")
	for size := 0; size != len(tied); {
		size = len(tied)
		for _, rule := range rules {
			if members := harules.SetOf(splitList(rule["resources"])); members.Common(tied) > 0 {
				maps.Copy(tied, members)
			}
		}
	}
	return tied
}

// dependents returns the services that migrate with a resource.
func (l *Lab) dependents(sid string) []string {
	return append([]string{}, slices.DeleteFunc(sortedKeys(l.together(sid)), func(other string) bool {
		return other == sid || l.ha.services[other] == nil
	})...)
}

// apart returns the resources that negative affinity keeps apart from a resource, or from one that
// is tied to it. Two resources that are both only tied to those of a rule may meet.
func (l *Lab) apart(sid string) harules.Set {
	tied, apart := l.together(sid), harules.Set{}
	for _, rule := range l.activeRules("negative") {
		if members := harules.SetOf(splitList(rule["resources"])); members.Common(tied) > 0 {
			for other := range members {
				if apart[other] = true; members[sid] {
					maps.Copy(apart, l.together(other))
				}
			}
		}
	}
	maps.DeleteFunc(apart, func(other string, _ bool) bool { return tied[other] })
	return apart
}

// blockers returns the services on a node that a resource has to stay apart from.
func (l *Lab) blockers(sid, node string) []string {
	return slices.DeleteFunc(sortedKeys(l.apart(sid)), func(other string) bool {
		s := l.ha.services[other]
		return s == nil || s.node != node || s.target != "" && s.target != node
	})
}

// queueMotion accepts a migration command for a service and its dependents, unless a rule blocks
// the node.
func (l *Lab) queueMotion(sid, target string, isAsked bool) {
	if len(l.blockers(sid, target)) > 0 || l.nodeRuleBlocks(sid, target) {
		return
	}
	for _, each := range append(l.dependents(sid), sid) {
		if s := l.ha.services[each]; s.node != target && !s.discardsCommands() {
			s.target, s.isAsked = target, isAsked
		}
	}
}

// priorityNodes returns the online nodes with the highest priority in a resource's rule or group.
func (l *Lab) priorityNodes(sid string) []string {
	nodes, strict := l.preferred(sid)
	var best []string
	highest := -1
	for _, name := range sortedKeys(l.nodes) {
		priority, listed := nodes[name]
		if !listed {
			priority = -1
		}
		switch {
		case !l.takesServices(name), strict && !listed:
		case priority > highest:
			best, highest = []string{name}, priority
		case priority == highest:
			best = append(best, name)
		}
	}
	return best
}

// bestNodes returns the priority nodes of a resource that negative affinity leaves, or the one of
// them with the most resources that are tied to it.
func (l *Lab) bestNodes(sid string) []string {
	with, avoid := l.affinityNodes(sid)
	best := slices.DeleteFunc(l.priorityNodes(sid), func(node string) bool { return avoid[node] })
	if len(best) == 0 {
		return nil
	}
	if fullest := slices.MaxFunc(best, func(a, b string) int { return with[a] - with[b] }); with[fullest] > 0 {
		return []string{fullest}
	}
	return best
}

// affinityNodes counts, by node, the active services that a resource has to stay with, and returns
// the nodes that it has to avoid. A migrating service attracts to its target, and repels from both nodes.
func (l *Lab) affinityNodes(sid string) (with map[string]int, avoid harules.Set) {
	with, avoid = map[string]int{}, harules.Set{}
	tied, apart := l.together(sid), l.apart(sid)
	for other, s := range l.ha.services {
		switch {
		case other == sid || s.state == haStopped:
		case tied[other]:
			with[cmp.Or(s.target, s.node)]++
		case apart[other]:
			avoid[s.node], avoid[s.target] = true, true
		}
	}
	return with, avoid
}

// failsBack reports whether a resource moves to a better node when there is one.
func (l *Lab) failsBack(sid string) bool {
	r := l.ha.resources[sid]
	return r.conf["failback"] != "0" && l.ha.groups[r.conf["group"]]["nofailback"] != "1"
}

// nodeRuleBlocks reports whether the manager rejects a migration that it would have to undo.
func (l *Lab) nodeRuleBlocks(sid, node string) bool {
	if !l.opts.hasUpdatedHA() || !l.takesServices(node) || l.ha.resources[sid] == nil {
		return false
	}
	nodes, strict := l.preferred(sid)
	_, listed := nodes[node]
	return strict && !listed || l.failsBack(sid) && !slices.Contains(l.priorityNodes(sid), node)
}

// failbackNode returns the node that the manager moves a started service to, or "" if it stays.
func (l *Lab) failbackNode(sid string, s *haService) string {
	nodes, strict := l.preferred(sid)
	if len(nodes)+len(l.ha.rules) == 0 || !l.nodes[s.node].online {
		return ""
	}
	with, avoid := l.affinityNodes(sid)
	_, listed := nodes[s.node]
	if !l.failsBack(sid) && (listed || !strict) && (with[s.node] > 0 || !avoid[s.node]) {
		return ""
	}
	best := l.bestNodes(sid)
	if slices.Contains(best, s.node) {
		return ""
	}
	return l.leastUsed(best)
}

// startNode returns the node that a stopped service is moved to before it starts, or "" if it
// stays. Only the cluster option ha-rebalance-on-start moves it.
func (l *Lab) startNode(sid string, s *haService) string {
	g := l.guests[l.ha.resources[sid].vmid]
	if parsePairs(l.clusterState.options["crs"])["ha-rebalance-on-start"] != "1" || g == nil || g.run != nil {
		return ""
	}
	if node := l.leastUsed(l.bestNodes(sid)); node != s.node {
		return node
	}
	return ""
}

// leastUsed returns the first of the nodes with the fewest active guests, or "" if there are no nodes.
func (l *Lab) leastUsed(nodes []string) string {
	if len(nodes) == 0 {
		return ""
	}
	active := l.activeGuests()
	return slices.MinFunc(nodes, func(a, b string) int { return active[a] - active[b] })
}

// activeGuests counts the active guests by node. A migrating service counts on both of its nodes.
func (l *Lab) activeGuests() map[string]int {
	active := map[string]int{}
	for _, g := range l.guests {
		switch s := l.ha.services[g.sid()]; {
		case s != nil && s.state != haStopped:
			active[s.node]++
			active[s.target]++
		case s == nil && g.run != nil && l.has(haCountsAllGuests):
			active[g.node]++
		}
	}
	return active
}

// withAffinity adds the effects of the resource affinity rules to a migration's precondition check.
// VMs and containers spell the keys of the allowed and the refused nodes differently.
func withAffinity(check handler, allowedKey, refusedKey string) handler {
	return func(c *call) (any, error) {
		data, err := check(c)
		g := c.haManagedGuest()
		if err != nil || g == nil || !c.lab.has(haRules) {
			return data, err
		}
		out, _ := data.(map[string]any)
		out["dependent-ha-resources"] = c.lab.dependents(g.sid())
		refused, _ := out[refusedKey].(map[string]any)
		for name, n := range c.lab.nodes {
			var blocking []map[string]any
			if c.lab.nodeRuleBlocks(g.sid(), name) {
				blocking = append(blocking, map[string]any{"sid": g.sid(), "cause": "node-affinity"})
			}
			for _, sid := range c.lab.blockers(g.sid(), name) {
				blocking = append(blocking, map[string]any{"sid": sid, "cause": "resource-affinity"})
			}
			if len(blocking) == 0 || name == c.node || !n.online {
				continue
			}
			against := map[string]any{"blocking-ha-resources": blocking}
			others, _ := refused[name].(map[string]any)
			maps.Copy(against, others)
			allowed, _ := out[allowedKey].([]string)
			refused[name], out[allowedKey] = against, slices.DeleteFunc(allowed, func(node string) bool { return node == name })
		}
		return out, nil
	}
}
