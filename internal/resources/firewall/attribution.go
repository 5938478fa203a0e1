package firewall

import (
	"cmp"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// PVE's rules have no identity. So the resource finds its own by their content, and one that was edited by its place
// and by what is left of its content. Only a refresh draws such a conclusion, which the plan then shows.

// originKind is whose a rule is.
type originKind int

const (
	theirs originKind = iota
	// ours is an applied rule, or an edit that still concerns its service.
	ours
	// likelyOurs is in the place of an applied rule, but concerns another service. An update reverts it, and a
	// destroy leaves it.
	likelyOurs
	// doubtful is one of several rules that may be the edit of an applied rule.
	doubtful
)

// origin is what is known of one rule of a list.
type origin struct {
	kind originKind
	// applied is the rule that this one is, or may be, a form of.
	applied proxmox.FirewallRule
	// isRival is set for all but one of the doubtful rules of an applied rule.
	isRival bool
}

// attribution is a list of rules with the origin of each.
type attribution struct {
	list    []proxmox.FirewallRule
	origins []origin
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
func (a attribution) own() []proxmox.FirewallRule { return a.rulesOf(ours, likelyOurs) }

// attribute finds the applied rules in a list. A rule in others is never treated as an edit.
func attribute(list, applied, others []proxmox.FirewallRule) attribution {
	m := newMatching(list, applied)
	m.matchInOrder()
	m.matchAnywhere(asItIs)
	intact := slices.Clone(m.places)
	m.exclude(others)
	m.matchAnywhere(withoutRemarks)
	a := attribution{list, make([]origin, len(list))}
	for i, at := range m.places {
		if at != nowhere {
			a.origins[at] = origin{kind: ours, applied: applied[i]}
		}
	}
	a.addEdits(m, m.possibleEdits(intact))
	return a
}

// addEdits gives each missing rule the most similar of its possible edits, unless another one is left that is as similar.
func (a attribution) addEdits(m *matching, edits []possibleEdit) {
	distances := map[int]int{}
	for _, edit := range edits {
		if m.places[edit.of] != nowhere || m.isTaken[edit.at] {
			continue
		}
		m.match(edit.of, edit.at)
		distances[edit.of] = edit.distance
		a.origins[edit.at] = origin{kind: likelyOurs, applied: m.sought[edit.of]}
		if was, now := m.sought[edit.of], a.list[edit.at]; serviceOf(was) == serviceOf(now) || sharesComment(was, now) {
			a.origins[edit.at].kind = ours
		}
	}
	for _, edit := range edits {
		if !m.isTaken[edit.at] && edit.distance <= distances[edit.of] {
			a.origins[m.places[edit.of]].kind = doubtful
			a.origins[edit.at] = origin{kind: doubtful, applied: m.sought[edit.of], isRival: true}
		}
	}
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

// possibleEdit is a rule of the list that may be an edit of a sought one.
type possibleEdit struct{ of, at, distance int }

// possibleEdits returns the free rules that resemble a missing one and have one of its intact neighbors, the most
// similar first. The argument intact has the places of the sought rules that are unchanged.
func (m *matching) possibleEdits(intact []int) (edits []possibleEdit) {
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
		limit := maxDistance
		if beside.previous == nowhere {
			limit = maxDistanceOnTop
		}
		for _, at := range slices.Concat(below[beside.previous], above[beside.next]) {
			if d := distance(m.sought[i], m.list[at]); d <= limit {
				edits = append(edits, possibleEdit{i, at, d})
			}
		}
	}
	slices.SortStableFunc(edits, func(a, b possibleEdit) int { return cmp.Compare(a.distance, b.distance) })
	return edits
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

// What a difference adds to the distance between two rules.
const (
	otherService = 6
	otherField   = 4
	otherComment = 3

	// maxDistance allows for the service and one more field.
	maxDistance = otherService + otherField
	// maxDistanceOnTop is lower, because that is where PVE adds a rule.
	maxDistanceOnTop = 2 * otherField
)

// distance measures how unlike two rules are. A comment that they share halves it.
func distance(a, b proxmox.FirewallRule) int {
	sum := 0
	for _, same := range []bool{a.Type == b.Type, a.Action == b.Action, a.Source == b.Source, a.Destination == b.Destination, a.Interface == b.Interface} {
		if !same {
			sum += otherField
		}
	}
	if serviceOf(a) != serviceOf(b) {
		sum += otherService
	}
	if a.Comment != b.Comment {
		sum += otherComment
	}
	if sharesComment(a, b) {
		sum /= 2
	}
	return sum
}

func sharesComment(a, b proxmox.FirewallRule) bool { return a.Comment != "" && a.Comment == b.Comment }

// serviceOf returns the fields of a rule that select a kind of traffic. For a security group, that is its name.
func serviceOf(r proxmox.FirewallRule) proxmox.FirewallRule {
	if r.Type == directionGroup {
		return proxmox.FirewallRule{Action: r.Action}
	}
	return proxmox.FirewallRule{Macro: r.Macro, Protocol: r.Protocol, SourcePort: r.SourcePort, DestinationPort: r.DestinationPort, ICMPType: r.ICMPType}
}
