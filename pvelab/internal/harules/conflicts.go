// Package harules finds the HA rules that PVE considers infeasible.
package harules

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/formats"
)

// rulesByID maps the IDs of enabled rules to their resources.
type rulesByID map[string]Set

// Set is a set of names.
type Set map[string]bool

// SetOf returns the set of a list of names.
func SetOf(names []string) Set {
	out := Set{}
	for _, name := range names {
		out[name] = true
	}
	return out
}

// Common returns the number of names in both sets.
func (s Set) Common(other Set) int {
	n := 0
	for name := range s {
		if other[name] {
			n++
		}
	}
	return n
}

// ruleConflicts collects, by rule, the reasons why rules cannot be satisfied. PVE rejects a rule
// with a conflict, and lists conflicts that arise later.
type ruleConflicts struct {
	rules map[string]map[string]string
	// nodeAffinity, positive and negative are the node affinity rules and the positive and negative
	// resource affinity rules.
	nodeAffinity, positive, negative rulesByID
	found                            map[string][]string
}

// Conflicts returns, by rule, the reasons why rules cannot be satisfied. A rule is a section of
// rules.cfg.
func Conflicts[Rule ~map[string]string](rules map[string]Rule, clusterNodes []string) map[string][]string {
	f := &ruleConflicts{rules: map[string]map[string]string{}, nodeAffinity: rulesByID{}, positive: rulesByID{}, negative: rulesByID{}, found: map[string][]string{}}
	for id, rule := range rules {
		f.rules[id] = rule
		kind := f.nodeAffinity
		switch {
		case rule["disable"] == "1":
			continue
		case KindOf(rule) == "positive":
			kind = f.positive
		case KindOf(rule) == "negative":
			kind = f.negative
		}
		kind[id] = SetOf(formats.SplitList(rule["resources"]))
	}
	f.checkMultipleNodeRules()
	f.checkAvoidedNodes(clusterNodes)
	f.checkResourceCounts(len(clusterNodes))
	f.checkPositiveAgainstNegative()
	f.checkPriorities()
	f.checkPositiveAgainstNodeRules()
	f.checkNegativeAgainstNodeRules(clusterNodes)
	return f.found
}

func (f *ruleConflicts) add(text string, ids ...string) {
	for _, id := range ids {
		f.found[id] = append(f.found[id], text)
	}
}

// nodeRulesFor returns the node affinity rules that contain any of the resources.
func (f *ruleConflicts) nodeRulesFor(resources Set) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.nodeAffinity)), func(id string) bool { return f.nodeAffinity[id].Common(resources) == 0 })
}

func (f *ruleConflicts) checkMultipleNodeRules() {
	for id, resources := range f.nodeAffinity {
		for _, sid := range slices.Sorted(maps.Keys(resources)) {
			if len(f.nodeRulesFor(Set{sid: true})) > 1 {
				f.add("resource '"+sid+"' is already used in another node affinity rule", id)
			}
		}
	}
}

func (f *ruleConflicts) checkResourceCounts(clusterNodes int) {
	for _, rules := range []rulesByID{f.positive, f.negative} {
		for id, resources := range rules {
			if len(resources) < 2 {
				f.add("rule is ineffective as there are less than two resources", id)
			}
		}
	}
	for id, resources := range f.negative {
		if len(resources) > clusterNodes {
			f.add("rule defines more resources than available nodes", id)
		}
	}
}

// bundle is a set of resources that overlapping positive affinity rules keep together.
type bundle struct {
	ids       []string
	resources Set
}

// bundles merges each rule into the first bundle that it overlaps, in the order of their lowest resources.
func (f *ruleConflicts) bundles() []*bundle {
	var out []*bundle
	lowest := func(id string) string { return slices.Min(append(slices.Collect(maps.Keys(f.positive[id])), "~")) }
	ids := slices.Sorted(maps.Keys(f.positive))
	slices.SortStableFunc(ids, func(a, b string) int { return strings.Compare(lowest(a), lowest(b)) })
	for _, id := range ids {
		resources := f.positive[id]
		i := slices.IndexFunc(out, func(b *bundle) bool { return b.resources.Common(resources) > 0 })
		if i < 0 {
			out = append(out, &bundle{ids: []string{id}, resources: maps.Clone(resources)})
			continue
		}
		out[i].ids = append(out[i].ids, id)
		maps.Copy(out[i].resources, resources)
	}
	return out
}

func (f *ruleConflicts) checkPositiveAgainstNegative() {
	for _, b := range f.bundles() {
		for id, resources := range f.negative {
			if b.resources.Common(resources) > 1 {
				f.add("rule shares two or more resources with a positive resource affinity rule", id)
				f.add("rule shares two or more resources with a negative resource affinity rule", b.ids...)
			}
		}
	}
}

func (f *ruleConflicts) checkPriorities() {
	for _, rules := range []rulesByID{f.positive, f.negative} {
		for id, resources := range rules {
			meeting := f.nodeRulesFor(resources)
			if slices.ContainsFunc(meeting, func(other string) bool { return severalPriorities(f.rules[other]["nodes"]) }) {
				f.add("resources are in node affinity rules with multiple priorities", id)
				f.add("resources are in a resource affinity rule and cannot be in a node affinity rule with multiple priorities", meeting...)
			}
		}
	}
}

func severalPriorities(nodes string) bool {
	distinct := map[int]bool{}
	for _, priority := range Priorities(nodes) {
		distinct[priority] = true
	}
	return len(distinct) > 1
}

func (f *ruleConflicts) checkPositiveAgainstNodeRules() {
	for _, b := range f.bundles() {
		if meeting := f.nodeRulesFor(b.resources); len(meeting) > 1 {
			f.add("resources are in multiple node affinity rules", b.ids...)
			f.add("at least one resource is in a positive resource affinity rule and there are other resources"+
				" in at least one other node affinity rule already", meeting...)
		}
	}
}

func (f *ruleConflicts) checkNegativeAgainstNodeRules(clusterNodes []string) {
	for id, resources := range f.negative {
		nodes, placed, meeting := Set{}, Set{}, f.nodeRulesFor(resources)
		for _, other := range meeting {
			for node := range NodesOf(f.rules[other], clusterNodes) {
				nodes[node] = true
			}
			for sid := range f.nodeAffinity[other] {
				if resources[sid] {
					placed[sid] = true
				}
			}
		}
		if len(nodes) < len(placed) {
			f.add("two or more resources are restricted to less nodes than available to the resources", id)
			f.add("at least one resource is in a negative resource affinity rule and this rule would restrict these"+
				" to less nodes than available to the resources", meeting...)
		}
	}
}

// Priorities parses a node list such as "pve1:2,pve2" into priorities by node.
func Priorities(nodes string) map[string]int {
	out := map[string]int{}
	for _, entry := range formats.SplitList(nodes) {
		node, priority, _ := strings.Cut(entry, ":")
		out[node], _ = strconv.Atoi(priority)
	}
	return out
}

// KindOf returns "node-affinity" for a rule with nodes, and otherwise the rule's affinity.
func KindOf(rule map[string]string) string {
	if rule["type"] == "node-affinity" {
		return rule["type"]
	}
	return rule["affinity"]
}

// NodesOf returns the priorities of the nodes that a rule selects. A negative rule selects those that
// it does not list.
func NodesOf(rule map[string]string, clusterNodes []string) map[string]int {
	listed := Priorities(rule["nodes"])
	if rule["affinity"] != "negative" {
		return listed
	}
	others := map[string]int{}
	for _, node := range clusterNodes {
		if _, avoided := listed[node]; !avoided {
			others[node] = 0
		}
	}
	return others
}

func (f *ruleConflicts) checkAvoidedNodes(clusterNodes []string) {
	for id := range f.nodeAffinity {
		rule := f.rules[id]
		if rule["affinity"] != "negative" {
			continue
		}
		if len(NodesOf(rule, clusterNodes)) == 0 {
			f.add("negative node affinity rule must not specify all nodes", id)
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(Priorities(rule["nodes"]))), func(priority int) bool { return priority != 0 }) {
			f.add("negative node affinity rule must not specify node priorities", id)
		}
	}
}
