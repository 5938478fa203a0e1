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
	rules    proxmox.HARules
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
	own, tied := m.services[vmid], m.rules.TiedTo(vmid)
	if own.isStuck || !slices.Contains(m.online, own.node) {
		return nil // It stays, or leaves its node, whatever the rules are.
	}
	attracts, repels := map[string]int{}, map[string]bool{}
	for _, other := range tied[1:] {
		attracts[cmp.Or(targets[other], m.services[other].node)]++
	}
	for _, other := range m.rules.ApartFrom(tied) {
		repels[m.services[other].node], repels[targets[other]] = true, true
	}
	rule := m.rules.NodeRuleOf(vmid, "")
	_, listed := rule.NodesAmong(m.online)[own.node]
	fitsNodeRule := listed || !rule.Strict
	fitsOtherGuests := attracts[own.node] > 0 || !repels[own.node]
	isTolerated := fitsNodeRule && fitsOtherGuests
	if failback := own.failback && !rule.NoFailback; !failback && isTolerated {
		return nil
	}
	nodes := slices.DeleteFunc(rule.BestAmong(m.online), func(node string) bool { return repels[node] })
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

func without[T comparable](all, others []T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(each T) bool { return slices.Contains(others, each) })
}
