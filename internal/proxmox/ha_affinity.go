package proxmox

import (
	"slices"
)

// HARules are the HA rules or groups of a cluster. Its methods combine them as the HA manager does.
type HARules []HARule

// InEffect returns the rules that the manager applies.
func (rules HARules) InEffect() HARules {
	return slices.DeleteFunc(slices.Clone(rules), func(rule HARule) bool { return rule.Disabled || rule.Conflicts })
}

// TiedTo returns a guest, and after it those that positive rules tie to it, also through others.
func (rules HARules) TiedTo(vmid int) []int {
	tied := []int{vmid}
	var unused HARules
	for _, rule := range rules {
		if rule.Affinity == HAPositive {
			unused = append(unused, rule)
		}
	}
	for i := 0; i < len(tied); i++ {
		unused = slices.DeleteFunc(unused, func(rule HARule) bool {
			ties := slices.Contains(rule.Guests, tied[i])
			if ties {
				tied = append(tied, rule.guestsExcept(tied)...)
			}
			return ties
		})
	}
	return tied
}

// ApartFrom returns the guests that negative rules keep apart from the first of tied guests. Such a
// rule extends to the guests that are tied to one of a pair, but not to both at once.
func (rules HARules) ApartFrom(tied []int) []int {
	var apart []int
	for _, rule := range rules {
		if rule.Affinity != HANegative || !rule.AppliesTo(tied) {
			continue
		}
		for _, other := range rule.guestsExcept(tied) {
			apart = append(apart, other)
			if slices.Contains(rule.Guests, tied[0]) {
				apart = append(apart, rules.TiedTo(other)[1:]...)
			}
		}
	}
	return apart
}

// NodeRuleOf returns a guest's group, or the first rule with nodes that has the guest or one that is tied to
// it. Without either, it returns the zero value, which permits all nodes.
func (rules HARules) NodeRuleOf(vmid int, group string) HARule {
	tied := rules.TiedTo(vmid)
	for _, rule := range rules {
		isOwnGroup := group != "" && rule.Name == group
		if rule.Priorities != nil && (rule.AppliesTo(tied) || isOwnGroup) {
			return rule
		}
	}
	return HARule{}
}

// AppliesTo reports whether the rule has any of the guests.
func (r HARule) AppliesTo(guests []int) bool {
	return slices.ContainsFunc(guests, func(vmid int) bool { return slices.Contains(r.Guests, vmid) })
}

func (r HARule) guestsExcept(others []int) []int {
	return slices.DeleteFunc(slices.Clone(r.Guests), func(vmid int) bool { return slices.Contains(others, vmid) })
}

// NodesAmong returns the priorities of those nodes that the rule selects.
func (r HARule) NodesAmong(nodes []string) map[string]int {
	selected := map[string]int{}
	for _, node := range nodes {
		if priority, listed := r.Priorities[node]; listed != r.Avoids {
			selected[node] = priority
		}
	}
	return selected
}

// BestAmong returns those of the available nodes that the manager chooses from.
func (r HARule) BestAmong(available []string) []string {
	if best := (HABinding{Priorities: r.NodesAmong(available)}).Preferred(available); len(best) > 0 || r.Strict {
		return best
	}
	return slices.Clone(available)
}
