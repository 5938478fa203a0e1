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
}

// manager predicts which services the HA manager migrates to satisfy a set of rules.
type manager struct {
	// rules are those in effect. Of two with nodes for a guest, the first applies.
	rules    []proxmox.HARule
	online   []string
	services map[int]service
}

// moves returns, by VMID, the nodes among which the manager chooses a new one for a service. In each
// round it decides for one service after the other, in the order of their IDs.
func (m manager) moves() map[int][]string {
	m.services = maps.Clone(m.services)
	order := slices.SortedFunc(maps.Keys(m.services), func(a, b int) int { return cmp.Compare(m.services[a].sid, m.services[b].sid) })
	moves := map[int][]string{}
	for range order {
		targets := map[int]string{}
		for _, vmid := range order {
			if nodes := m.destinations(vmid, targets); len(nodes) > 0 {
				moves[vmid], targets[vmid] = nodes, m.leastUsed(nodes, targets)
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
	if !slices.Contains(m.online, own.node) {
		return nil // It is recovered, whatever the rules are.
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

// apartFrom returns the guests that negative rules keep apart from tied guests.
func (m manager) apartFrom(tied []int) []int {
	var apart []int
	for _, rule := range m.rules {
		if rule.Affinity == proxmox.HANegative && appliesTo(rule, tied) {
			for _, other := range without(rule.Guests, tied) {
				apart = append(apart, m.tiedTo(other)...)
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

// leastUsed returns the node that the basic scheduler chooses: the first with the fewest services.
func (m manager) leastUsed(nodes []string, targets map[int]string) string {
	used := map[string]int{}
	for vmid, each := range m.services {
		used[each.node]++
		used[targets[vmid]]++
	}
	return slices.MinFunc(nodes, func(a, b string) int { return used[a] - used[b] })
}

func appliesTo(rule proxmox.HARule, guests []int) bool {
	return slices.ContainsFunc(guests, func(vmid int) bool { return slices.Contains(rule.Guests, vmid) })
}

func without(guests, others []int) []int {
	return slices.DeleteFunc(slices.Clone(guests), func(vmid int) bool { return slices.Contains(others, vmid) })
}
