package ha

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// The CLI plans rules in any order, so each plan records its rule, also without a change, and the last one finds a
// contradiction. A rule that only PVE has does not count: the run may have yet to plan its change or its deletion.

// configuredRule is an enabled rule as the run leaves it.
type configuredRule struct {
	proxmox.HARule
	// isWritten is set if the apply creates or changes it, and hasUnknownGuests if Guests lacks some.
	isWritten, hasUnknownGuests bool
}

// configuredRules has the rules that the run has planned so far.
type configuredRules struct {
	mu     sync.Mutex
	byName map[string]configuredRule
	index  proxmox.HARuleIndex
}

// replace forgets the rule of the prior state, records the planned one, if any, and returns those that may be
// linked to it by their names.
func (r *configuredRules) replace(prior string, planned *configuredRule) map[string]configuredRule {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byName == nil {
		r.byName = map[string]configuredRule{}
	}
	delete(r.byName, prior)
	if planned == nil {
		return nil
	}
	r.byName[planned.Name] = *planned
	r.index.Add(planned.Name, planned.Guests)
	linked := map[string]configuredRule{}
	for _, name := range proxmox.LinkedHARules(planned.HARule, &r.index) {
		if rule, isConfigured := r.byName[name]; isConfigured {
			linked[name] = rule
		}
	}
	return linked
}

func (r *configuredRules) has(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, isConfigured := r.byName[name]
	return isConfigured
}

// forgetRule keeps the rule of the prior state from contradicting another.
func forgetRule(c *objects.Change) {
	runfacts.Of[configuredRules](c.Client.Facts).replace(c.State.Text("name"), nil)
}

// contradiction is a set of rules of which PVE rejects the one that is saved last.
type contradiction struct {
	rules proxmox.HARules
	// problem says what is wrong, and what to do.
	problem string
}

// rejectContradictions fails if the rule contradicts others of the configuration, and the apply writes any of them.
func rejectContradictions(ctx context.Context, c *objects.Change) {
	rule, unknownGuests, isKnown := ruleIn(c.Plan)
	if !isKnown || rule.Name == "" || rule.Disabled {
		forgetRule(c)
		return
	}
	configured := runfacts.Of[configuredRules](c.Client.Facts).replace(c.State.Text("name"), &configuredRule{rule, isWritten(c), unknownGuests > 0})
	var all proxmox.HARules
	for _, name := range slices.Sorted(maps.Keys(configured)) {
		all = append(all, configured[name].HARule)
	}
	isWritten := func(each proxmox.HARule) bool { return configured[each.Name].isWritten }
	if !slices.ContainsFunc(all, isWritten) {
		return
	}
	linked := append(linkedTo(rule.Name, all), rule.Name)
	all = slices.DeleteFunc(all, func(each proxmox.HARule) bool { return !slices.Contains(linked, each.Name) })
	if len(all) < 2 || !slices.ContainsFunc(all, isWritten) {
		return
	}
	nodes := nodeNames(ctx, c.Client)
	for _, each := range all {
		found := contradictionsOf(each, all)
		if each.Affinity == proxmox.HANegative && !configured[each.Name].hasUnknownGuests && len(nodes) > 0 {
			if lack := lackOfNodes(each, all, nodes); len(lack) > 0 && !mayGetMoreNodes(ctx, c, each, all) {
				found = append(found, lack...)
			}
		}
		for _, one := range found {
			if _, isInvolved := one.rules.Named(rule.Name); isInvolved && slices.ContainsFunc(one.rules, isWritten) {
				c.Diags.AddError("HA rules contradict each other", fmt.Sprintf("Proxmox VE would reject the rules %s. %s", describeRules(one.rules), one.problem))
				return
			}
		}
	}
}

// contradictionsOf returns what PVE finds wrong between a rule and others, whatever the cluster's nodes are.
func contradictionsOf(rule proxmox.HARule, all proxmox.HARules) (found []contradiction) {
	add := func(rules proxmox.HARules, format string, args ...any) {
		found = append(found, contradiction{rules, fmt.Sprintf(format, args...)})
	}
	for _, other := range nodeRulesFor(rule.Guests, all) {
		shared, priorities := describeGuests(common(rule.Guests, other.Guests)), slices.Collect(maps.Values(other.Priorities))
		switch {
		case other.Name == rule.Name:
		case rule.Priorities != nil:
			add(proxmox.HARules{rule, other}, "A guest can be in only one rule with nodes. Remove %s from one of them.", shared)
		case slices.Min(priorities) != slices.Max(priorities):
			add(proxmox.HARules{rule, other}, "A guest that is kept with or apart from others cannot prefer a node. "+
				"Give all nodes of %q the same priority, or remove %s from one of the rules.", other.Name, shared)
		}
	}
	if rule.Affinity != proxmox.HAPositive || len(rule.Guests) == 0 {
		return found
	}
	tied := all.TiedTo(rule.Guests[0])
	tying := slices.DeleteFunc(slices.Clone(all), func(each proxmox.HARule) bool { return each.Affinity != proxmox.HAPositive || !each.AppliesTo(tied) })
	for _, other := range all {
		if shared := common(other.Guests, tied); other.Affinity == proxmox.HANegative && len(shared) > 1 {
			add(append(slices.Clone(tying), other), "They keep %s both together and apart. Leave only one of these guests in %q.", describeGuests(shared), other.Name)
		}
	}
	if placing := nodeRulesFor(tied, all); len(placing) > 1 {
		add(slices.Concat(tying, placing), "Guests that stay together can have only one rule with nodes. Put them all into one of %s.", describeRules(placing))
	}
	return found
}

// lackOfNodes finds a negative rule whose guests outnumber the nodes of their rules, even if those are not strict.
func lackOfNodes(rule proxmox.HARule, all proxmox.HARules, nodes []string) []contradiction {
	placing, selected := nodeRulesFor(rule.Guests, all), map[string]int{}
	for _, other := range placing {
		if other.Avoids {
			maps.Copy(selected, other.NodesAmong(nodes))
		} else {
			maps.Copy(selected, other.Priorities) // PVE also counts a node that has left the cluster.
		}
	}
	placed := slices.DeleteFunc(slices.Clone(rule.Guests), func(vmid int) bool { return len(nodeRulesFor([]int{vmid}, placing)) == 0 })
	if len(selected) >= len(placed) {
		return nil
	}
	return []contradiction{{append(placing, rule), fmt.Sprintf("%q needs a node for each of %s, but their rules select only %s. Select more nodes, or remove guests from %[1]q.",
		rule.Name, describeGuests(placed), strings.Join(slices.Sorted(maps.Keys(selected)), ", "))}}
}

// mayGetMoreNodes reports whether a rule that the run has not planned yet, or does not manage, selects nodes for another
// guest of a negative rule. PVE counts the nodes of all its guests together, so that rule may end a lack of nodes.
func mayGetMoreNodes(ctx context.Context, c *objects.Change, rule proxmox.HARule, all proxmox.HARules) bool {
	unplaced := slices.DeleteFunc(slices.Clone(rule.Guests), func(vmid int) bool { return len(nodeRulesFor([]int{vmid}, all)) > 0 })
	linked, _ := c.Client.View.HARulesAround(ctx, rule) // checkMoves reports the error.
	return slices.ContainsFunc(nodeRulesFor(unplaced, linked.Saved), func(other proxmox.HARule) bool {
		return !runfacts.Of[configuredRules](c.Client.Facts).has(other.Name) && !other.Disabled
	})
}

// nodeRulesFor returns the rules with nodes that have any of some guests.
func nodeRulesFor(guests []int, all proxmox.HARules) proxmox.HARules {
	return slices.DeleteFunc(slices.Clone(all), func(rule proxmox.HARule) bool { return len(rule.Priorities) == 0 || !rule.AppliesTo(guests) })
}

func common(guests, others []int) []int {
	return slices.DeleteFunc(slices.Clone(guests), func(vmid int) bool { return !slices.Contains(others, vmid) })
}

func describeRules(rules proxmox.HARules) string {
	names := make([]string, len(rules))
	for i, rule := range rules {
		names[i] = strconv.Quote(rule.Name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}
