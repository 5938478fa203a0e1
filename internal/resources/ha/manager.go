package ha

import (
	"cmp"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// service is a guest that HA keeps running.
type service struct {
	sid, node string
	failback  bool
	// isStuck is set in the error state. The manager never moves it, but it counts for the others' rules.
	isStuck bool
}

// manager predicts which services the HA manager migrates to satisfy a set of rules.
type manager struct {
	// rules are those in effect. Of two with nodes for a guest, the first applies.
	rules    []proxmox.HARule
	online   []string
	services map[int]service
}

// moves returns, by VMID, the nodes that a service may be migrated to. The scheduler chooses among
// them by a load that the plan cannot know, and its choice decides which services follow. So each
// node is taken as the least loaded once.
func (m manager) moves() map[int][]string {
	all := map[int][]string{}
	for i := range m.online {
		addMoves(all, m.movesPreferring(slices.Concat(m.online[i:], m.online[:i])))
		if len(all) == 0 {
			break // The scheduler is never asked.
		}
	}
	return all
}

func addMoves(all, more map[int][]string) {
	for vmid, nodes := range more {
		all[vmid] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(all[vmid], nodes))))
	}
}

// movesPreferring is [manager.moves] for one order of the nodes. In each round the manager decides
// for one service after the other, in the order of their IDs.
func (m manager) movesPreferring(byLoad []string) map[int][]string {
	byRank := func(a, b string) int { return slices.Index(byLoad, a) - slices.Index(byLoad, b) }
	m.services = maps.Clone(m.services)
	order := slices.SortedFunc(maps.Keys(m.services), func(a, b int) int { return cmp.Compare(m.services[a].sid, m.services[b].sid) })
	moves := map[int][]string{}
	for range order {
		targets := map[int]string{}
		for _, vmid := range order {
			if nodes := m.destinations(vmid, targets); len(nodes) > 0 {
				moves[vmid], targets[vmid] = nodes, slices.MinFunc(nodes, byRank)
			}
		}
		if len(targets) == 0 {
			break
		}
		for vmid, target := range targets {
			moved := m.services[vmid]
			moved.node = target
			m.services[vmid] = moved
		}
	}
	return moves
}

// destinations returns the nodes that a service may be migrated to, or none if it stays. targets has
// the migrations that are under way.
func (m manager) destinations(vmid int, targets map[int]string) []string {
	own, tied := m.services[vmid], m.tiedTo(vmid)
	if own.isStuck || !slices.Contains(m.online, own.node) {
		return nil // It stays, or leaves its node, whatever the rules are.
	}
	attracts, repels := map[string]int{}, map[string]bool{}
	for _, other := range tied[1:] {
		attracts[cmp.Or(targets[other], m.services[other].node)]++
	}
	for _, other := range m.apartFrom(tied) {
		repels[m.services[other].node], repels[targets[other]] = true, true
	}
	rule := m.nodeRule(tied)
	_, listed := rule.Priorities[own.node]
	isTolerated := (listed || !rule.Strict) && (attracts[own.node] > 0 || !repels[own.node])
	if failback := own.failback && !rule.NoFailback; !failback && isTolerated {
		return nil
	}
	nodes := proxmox.HABinding{Priorities: rule.Priorities}.Preferred(m.online)
	if len(nodes) == 0 && !rule.Strict {
		nodes = slices.Clone(m.online)
	}
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return repels[node] })
	if len(nodes) == 0 {
		return nil
	}
	if fullest := slices.MaxFunc(nodes, func(a, b string) int { return attracts[a] - attracts[b] }); attracts[fullest] > 0 {
		nodes = []string{fullest}
	}
	if slices.Contains(nodes, own.node) {
		return nil
	}
	return nodes
}

// tiedTo returns a guest, and after it those that positive rules tie to it, also through others.
func (m manager) tiedTo(vmid int) []int {
	tied := []int{vmid}
	for i := 0; i < len(tied); i++ {
		for _, rule := range m.rules {
			if rule.Affinity == proxmox.HAPositive && slices.Contains(rule.Guests, tied[i]) {
				tied = append(tied, without(rule.Guests, tied)...)
			}
		}
	}
	return tied
}

// apartFrom returns the guests that negative rules keep apart from the first of tied guests. Such a
// rule extends to the guests that are tied to one of a pair, but not to both at once.
func (m manager) apartFrom(tied []int) []int {
	var apart []int
	for _, rule := range m.rules {
		if rule.Affinity != proxmox.HANegative || !appliesTo(rule, tied) {
			continue
		}
		for _, other := range without(rule.Guests, tied) {
			apart = append(apart, other)
			if slices.Contains(rule.Guests, tied[0]) {
				apart = append(apart, m.tiedTo(other)[1:]...)
			}
		}
	}
	return apart
}

// nodeRule returns the rule with nodes that tied guests share, or the zero value.
func (m manager) nodeRule(tied []int) proxmox.HARule {
	for _, rule := range m.rules {
		if rule.Priorities != nil && appliesTo(rule, tied) {
			return rule
		}
	}
	return proxmox.HARule{}
}

func appliesTo(rule proxmox.HARule, guests []int) bool {
	return slices.ContainsFunc(guests, func(vmid int) bool { return slices.Contains(rule.Guests, vmid) })
}

func without[T comparable](all, others []T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(each T) bool { return slices.Contains(others, each) })
}
