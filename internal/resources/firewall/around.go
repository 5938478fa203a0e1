package firewall

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
	"terraform-provider-proxmox/internal/runfacts"
)

// ownedByContent reports for each rule of a list whether it is a prior or a wanted one, which an apply may have left
// disabled. A further copy of a rule is somebody else's, unless an attempt that has added or moved it may have left that.
func ownedByContent(list, was, want []proxmox.FirewallRule) []bool {
	m := newMatching(list, was)
	m.matchInOrder()
	m.matchAnywhere(asItIs)
	m.matchAnywhere(switchedOff)
	written := map[proxmox.FirewallRule]bool{}
	for _, rule := range addedOrMoved(was, want) {
		written[switchedOff(rule)] = true
	}
	for at, rule := range list {
		m.isTaken[at] = m.isTaken[at] || written[switchedOff(rule)]
	}
	return m.isTaken
}

// addedOrMoved returns the wanted rules that are new, or all if the others change their order.
func addedOrMoved(was, want []proxmox.FirewallRule) (added []proxmox.FirewallRule) {
	m := newMatching(was, want)
	m.matchInOrder()
	inOrder := slices.Clone(m.places)
	if m.matchAnywhere(asItIs); !slices.Equal(inOrder, m.places) {
		return want
	}
	for i, at := range m.places {
		if at == nowhere {
			added = append(added, want[i])
		}
	}
	return added
}

// selected returns the rules whose entry in owned has a value. With nil, all rules are owned.
func selected(list []proxmox.FirewallRule, owned []bool, value bool) (rules []proxmox.FirewallRule) {
	for at, rule := range list {
		if (owned == nil || owned[at]) == value {
			rules = append(rules, rule)
		}
	}
	return rules
}

// arranged returns a list after its owned rules have become the wanted ones.
func arranged(list, want []proxmox.FirewallRule, o plan.Options) []proxmox.FirewallRule {
	after := plan.NewList(list)
	for _, step := range plan.Rules(list, want, o) {
		after.Apply(step)
	}
	return after.Rules()
}

// The ways in which a job may write a list: while the firewall is inactive, and while it is active.
var writeModes = []plan.Options{{}, {Live: true, Exact: true}}

const (
	orderSummary = "The order of the firewall's rules is ambiguous"
	orDeleteAll  = `To delete all rules that are not configured, set ownership = "exclusive".`
)

// rejectDoubt fails a plan that has to write a rule, while one of the list may be an edit or somebody else's.
func (d *draft) rejectDoubt(found attribution) {
	rules := d.wanted.unmarkedRules()
	want, has := positions(rules), positions(found.list)
	isMissing := func(rule proxmox.FirewallRule) bool { _, exists := has[rule]; return !exists }
	if !slices.ContainsFunc(rules, isMissing) {
		return
	}
	for at, each := range found.origins {
		if _, isAdopted := want[found.list[at]]; each.kind != doubtful || isAdopted {
			continue
		}
		d.diags.AddAttributeError(path.Root("rules"), "Cannot tell whether a firewall rule was edited",
			fmt.Sprintf("The firewall of %s lacks the rule `%s`. What is in its place may be its edit or somebody else's rule: %s. ",
				d.before.ID.ValueString(), summaryOf(each.applied), quoteRules(found.rulesOf(doubtful)))+
				"If it is an edit, undo or delete it in Proxmox VE. If it should stay, add it to rules, or create the missing rule again in Proxmox VE. "+orDeleteAll)
		return
	}
}

// order fails a plan if the place of a new or moved rule among those of others decides what happens to some traffic.
func (c *check) order() {
	if c.sharedRules == nil || !c.want.managed || hasUnknown(c.planned.Rules) {
		return
	}
	if detail := unclearOrder(c.scope, c.sharedRules, c.state.ruleset().rules, c.want.rules); detail != "" {
		c.diags.AddAttributeError(path.Root("rules"), orderSummary, detail)
	}
}

// unclearOrder returns the detail of the error about an ambiguous order, or "".
func unclearOrder(scope proxmox.FirewallScope, list, was, want []proxmox.FirewallRule) string {
	for _, o := range writeModes {
		o.Owned = ownedByContent(list, was, want)
		own, other, found := plan.Ambiguity(list, want, o)
		if !found {
			continue
		}
		way := "move it above or below all configured rules in Proxmox VE"
		if !slices.Contains(o.Owned, true) {
			way = `set ownership = "tagged" and a tag, which puts the configured rules first`
		}
		return fmt.Sprintf("The firewall of %s has the rule `%s`, which is not in the configuration. It may match the same traffic as `%s`, and nothing "+
			"specifies which comes first. Add it to rules at its place, or %s. ", scope, summaryOf(other), summaryOf(own), way) + orDeleteAll
	}
	return ""
}

func quoteRules(rules []proxmox.FirewallRule) string {
	var quoted []string
	for _, rule := range rules {
		quoted = append(quoted, "`"+summaryOf(rule)+"`")
	}
	return strings.Join(quoted, ", ")
}

// spareUnproven keeps a destroy from deleting the rules that are not as the resource has applied them, and returns those.
func (j *job) spareUnproven() []proxmox.FirewallRule {
	found := j.shared.attribution()
	spared := found.rulesOf(edited, doubtful)
	if len(spared) == 0 || !j.isAround {
		return nil
	}
	j.was.rules = found.rulesOf(ours)
	return spared
}

func (j *job) warnOfSpared(spared []proxmox.FirewallRule) {
	if len(spared) == 0 {
		return
	}
	j.diags.AddWarning("Firewall rules that were changed outside Terraform stay in effect",
		fmt.Sprintf("The firewall of %s has rules in the place of this resource's, which it has not applied: %s. "+
			"Delete them in Proxmox VE if nobody needs them.", j.scope, quoteRules(spared)))
}

// predecessor is the list of a resource that this run has destroyed, or whose rules were deleted. The next write finds
// the rules of others, and puts its own between them as they were.
type predecessor struct{ list, own []proxmox.FirewallRule }

// predecessors is keyed by scope.
var predecessors runfacts.Map[string, *predecessor]

// recordPredecessor adds the list that a destroy has just read to [predecessors], if it has rules of others.
func (j *job) recordPredecessor(context.Context) error {
	if list := j.cur.rules.Rules; j.destroying && j.isAround && !j.changed && len(j.owned(list)) < len(list) {
		predecessors.Put(j.client.Facts, j.scope.String(), &predecessor{list, j.was.rules})
	}
	return nil
}

// followPredecessor makes a create share the list as the destroyed resource did. A new guest has none of its rules.
func (j *job) followPredecessor(isGuestReplaced bool) {
	old, exists := predecessors.Get(j.client.Facts, j.scope.String())
	if exists && j.want.managed && !j.isExclusive && !isGuestReplaced {
		j.predecessor, j.isAround = old, j.own == ""
		j.was.rules = old.own // A security group that is in use still has them.
	}
}

// layout returns the whole list with the wanted rules in the places of the predecessor's, unless the others have changed since.
func (p *predecessor) layout(want, others []proxmox.FirewallRule) (_ []proxmox.FirewallRule, applies bool) {
	if p == nil {
		return nil, false
	}
	owned := ownedByContent(p.list, p.own, want)
	if !slices.Equal(selected(p.list, owned, false), others) {
		return nil, false
	}
	return arranged(p.list, want, plan.Options{Owned: owned}), true
}

// sharedRules returns the latest form of the whole list, if the job writes around the rules of others.
func (j *job) sharedRules() []proxmox.FirewallRule {
	switch {
	case !j.isAround:
		return nil
	case j.before != nil:
		return j.cur.rules.Rules
	case j.predecessor != nil:
		return j.predecessor.list
	}
	return j.shared.seen()
}
