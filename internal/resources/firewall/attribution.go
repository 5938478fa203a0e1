package firewall

import (
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
)

// PVE's rules have no identity. So the resource finds its own by their content, and one that was edited by its place
// and by what is left of its content. Only a refresh draws such a conclusion, which the plan then shows.

// originKind is whose a rule is.
type originKind int

const (
	theirs originKind = iota
	// ours is a rule as it was applied, or disabled.
	ours
	// edited is the edit of an applied rule. An update reverts it, and a destroy leaves it.
	edited
	// doubtful is in the place of a missing rule, and may be its edit or somebody's new rule.
	doubtful
)

// origin is what is known of one rule of a list.
type origin struct {
	kind originKind
	// applied is the rule that this one is, or may be, a form of.
	applied proxmox.FirewallRule
}

// attribution is a list of rules with the origin of each.
type attribution struct {
	list    []proxmox.FirewallRule
	origins []origin
	// applied are the applied rules that the list has or may have in some form.
	applied []proxmox.FirewallRule
}

// rulesOf returns the rules of some kinds, in their order.
func (a attribution) rulesOf(kinds ...originKind) (rules []proxmox.FirewallRule) {
	for at, each := range a.origins {
		if slices.Contains(kinds, each.kind) {
			rules = append(rules, a.list[at])
		}
	}
	return rules
}

// own returns the rules that the resource manages.
func (a attribution) own() []proxmox.FirewallRule { return a.rulesOf(ours, edited) }

// attribute finds the applied rules in a list. A rule in others is never treated as an edit.
func attribute(list, applied, others []proxmox.FirewallRule) attribution {
	m := newMatching(list, applied)
	m.matchInOrder()
	m.matchAnywhere(asItIs)
	intact := slices.Clone(m.places)
	m.exclude(others)
	m.matchAnywhere(withoutRemarks)
	gaps := m.gaps(intact)
	for _, g := range gaps {
		m.matchRecognized(g)
		m.matchByPlace(g)
	}
	a := attribution{list: list, origins: make([]origin, len(list))}
	isInDoubt := make([]bool, len(applied))
	for _, g := range gaps {
		missing, strangers := m.unmatched(g)
		if len(missing) == 0 || len(strangers) == 0 {
			continue
		}
		for _, i := range missing {
			isInDoubt[i] = true
		}
		for _, at := range strangers {
			a.origins[at] = origin{doubtful, applied[missing[0]]}
		}
	}
	for i, rule := range applied {
		switch at := m.places[i]; {
		case at == nowhere && !isInDoubt[i]:
			continue
		case at == nowhere:
		case list[at] == rule || list[at] == switchedOff(rule):
			a.origins[at] = origin{ours, rule}
		default:
			a.origins[at] = origin{edited, rule}
		}
		a.applied = append(a.applied, rule)
	}
	return a
}

// nowhere is the place of a rule that was not found.
const nowhere = -1

// matching pairs each of the sought rules with at most one rule of a list.
type matching struct {
	list, sought []proxmox.FirewallRule
	// places has the position in the list of each sought rule.
	places  []int
	isTaken []bool
}

func newMatching(list, sought []proxmox.FirewallRule) *matching {
	return &matching{list, sought, slices.Repeat([]int{nowhere}, len(sought)), make([]bool, len(list))}
}

func (m *matching) match(i, at int) { m.places[i], m.isTaken[at] = at, true }

// A form is a rule without the fields that a comparison ignores.
type form func(proxmox.FirewallRule) proxmox.FirewallRule

func asItIs(rule proxmox.FirewallRule) proxmox.FirewallRule { return rule }

func switchedOff(rule proxmox.FirewallRule) proxmox.FirewallRule {
	rule.Enabled = false
	return rule
}

func withoutRemarks(rule proxmox.FirewallRule) proxmox.FirewallRule {
	rule.Enabled, rule.Comment, rule.LogLevel = false, "", ""
	return rule
}

// free returns the ascending positions that are not taken, by the form of their rules.
func (m *matching) free(of form) map[proxmox.FirewallRule][]int {
	free := map[proxmox.FirewallRule][]int{}
	for at, rule := range m.list {
		if !m.isTaken[at] {
			free[of(rule)] = append(free[of(rule)], at)
		}
	}
	return free
}

// matchInOrder matches the equal rules that are in the sought order. It begins at the end, because PVE adds a
// rule, and so a copy, at the top.
func (m *matching) matchInOrder() {
	free, end := m.free(asItIs), len(m.list)
	for i, rule := range slices.Backward(m.sought) {
		if before, _ := slices.BinarySearch(free[rule], end); before > 0 {
			end = free[rule][before-1]
			m.match(i, end)
		}
	}
}

// matchAnywhere matches the remaining rules that have the same form.
func (m *matching) matchAnywhere(of form) {
	free := m.free(of)
	for i, rule := range slices.Backward(m.sought) {
		if left := free[of(rule)]; m.places[i] == nowhere && len(left) > 0 {
			m.match(i, left[len(left)-1])
			free[of(rule)] = left[:len(left)-1]
		}
	}
}

// exclude keeps some rules from being matched.
func (m *matching) exclude(rules []proxmox.FirewallRule) {
	excluded := positions(rules)
	for at, rule := range m.list {
		if _, is := excluded[rule]; is {
			m.isTaken[at] = true
		}
	}
}

// gap is a place where sought rules are missing.
type gap struct {
	// below is the position of the intact rule above it.
	below int
	// missing are indexes of sought rules, and strangers are the positions of the unknown rules in their place.
	missing, strangers []int
}

// unmatched returns the rules of a gap that have no match yet.
func (m *matching) unmatched(g *gap) (missing, strangers []int) {
	return slices.DeleteFunc(slices.Clone(g.missing), func(i int) bool { return m.places[i] != nowhere }),
		slices.DeleteFunc(slices.Clone(g.strangers), func(at int) bool { return m.isTaken[at] })
}

// matchRecognized matches a missing rule with the only stranger that has its comment, or else with the only one that
// resembles it, if that still matches all its traffic.
func (m *matching) matchRecognized(g *gap) {
	for _, i := range g.missing {
		var named, similar []int
		was := m.sought[i]
		for _, at := range g.strangers {
			switch now := m.list[at]; {
			case m.isTaken[at]:
			case was.Comment != "" && was.Comment == now.Comment:
				named = append(named, at)
			case serviceOf(was) == serviceOf(now) || plan.Widens(was, now):
				similar = append(similar, at)
			}
		}
		switch {
		case len(named) == 1:
			m.match(i, named[0])
		case len(named) == 0 && len(similar) == 1 && m.list[similar[0]].Comment == was.Comment && plan.Widens(was, m.list[similar[0]]):
			m.match(i, similar[0])
		}
	}
}

// matchByPlace matches the strangers that fill a gap exactly and have no comments of their own. PVE adds a rule at
// the top of the list, so one that is there must also have the addresses and the direction of the missing one.
func (m *matching) matchByPlace(g *gap) {
	missing, strangers := m.unmatched(g)
	hasSameComment := func(i, at int) bool { return m.sought[i].Comment == m.list[at].Comment && at <= g.below+len(g.missing) }
	hasSamePeers := func(i, at int) bool { return peersOf(m.sought[i]) == peersOf(m.list[at]) }
	isProvenByPlace := g.below != nowhere || slices.EqualFunc(missing, strangers, hasSamePeers)
	if !isProvenByPlace || !slices.EqualFunc(missing, strangers, hasSameComment) {
		return
	}
	for n, i := range missing {
		m.match(i, strangers[n])
	}
}

// peersOf is the form of a rule that has only its direction and its addresses.
func peersOf(rule proxmox.FirewallRule) proxmox.FirewallRule {
	return proxmox.FirewallRule{Type: rule.Type, Source: rule.Source, Destination: rule.Destination}
}

// gaps returns the missing rules with the free ones that share an intact neighbor with them. The argument intact has
// the places of the sought rules that are unchanged.
func (m *matching) gaps(intact []int) (gaps []*gap) {
	isIntact := make([]bool, len(m.list))
	for _, at := range intact {
		if at != nowhere {
			isIntact[at] = true
		}
	}
	below, above := map[int][]int{}, map[int][]int{}
	for at, beside := range neighbors(len(m.list), func(at int) (int, bool) { return at, isIntact[at] }) {
		if !m.isTaken[at] {
			below[beside.previous], above[beside.next] = append(below[beside.previous], at), append(above[beside.next], at)
		}
	}
	for i, beside := range neighbors(len(m.sought), func(i int) (int, bool) { return intact[i], intact[i] != nowhere }) {
		if m.places[i] != nowhere {
			continue
		}
		if len(gaps) == 0 || gaps[len(gaps)-1].below != beside.previous {
			g := &gap{below: beside.previous, strangers: below[beside.previous]}
			if len(g.strangers) == 0 { // The rule above was moved.
				g.below, g.strangers = nowhere, above[beside.next]
			}
			gaps = append(gaps, g)
		}
		last := gaps[len(gaps)-1]
		last.missing = append(last.missing, i)
	}
	return gaps
}

// neighborhood has the places of the nearest intact rules.
type neighborhood struct{ previous, next int }

func neighbors(length int, placeOf func(int) (place int, isIntact bool)) []neighborhood {
	all := make([]neighborhood, length)
	previous, next := nowhere, nowhere
	for i := range all {
		fromEnd := length - 1 - i
		all[i].previous, all[fromEnd].next = previous, next
		if place, isIntact := placeOf(i); isIntact {
			previous = place
		}
		if place, isIntact := placeOf(fromEnd); isIntact {
			next = place
		}
	}
	return all
}

// serviceOf returns the fields of a rule that select a kind of traffic. For a security group, that is its name.
func serviceOf(r proxmox.FirewallRule) proxmox.FirewallRule {
	if r.Type == directionGroup {
		return proxmox.FirewallRule{Action: r.Action}
	}
	return proxmox.FirewallRule{Macro: r.Macro, Protocol: r.Protocol, SourcePort: r.SourcePort, DestinationPort: r.DestinationPort, ICMPType: r.ICMPType}
}
