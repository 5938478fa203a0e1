// Package plan computes the steps that turn one list of firewall rules into another without ever
// allowing traffic that neither list allows.
//
// The first matching rule decides. In a merged list of the old and the new rules, each change
// either adds or removes a rule. If rules are added from first to last and then removed from last
// to first, every packet is always decided as either the old or the new list decides it: an added
// rule has all new rules before it, and a removed rule has only new rules after it. The policy acts
// as a final rule, so it changes between the two passes.
//
// PVE inserts a new rule at the top, so a rule that belongs elsewhere is created disabled, moved
// and then enabled. Rules that belong at the top anyway are created from last to first without a
// move, and are enabled immediately if all new rules before them decide the same way.
//
// In-place changes take one call instead of four. A change that only blocks more or allows less is
// made before both passes; one that only allows more or blocks less, after them. Any traffic
// allowed in between is still allowed by the old or the new list. A caller that could lock itself
// out in between sets [Options.Exact] instead.
package plan

import "terraform-provider-proxmox/internal/proxmox"

// Rule is a firewall rule.
type Rule = proxmox.FirewallRule

// Kind is the type of a step.
type Kind int

// The kinds of steps.
const (
	// Insert adds Rule at the top of the list, the only position for a new rule.
	Insert Kind = iota + 1
	// Move moves the rule at At before the rule currently at Before.
	Move
	// Replace replaces the rule at At with Rule.
	Replace
	// Remove removes the rule at At.
	Remove
	// Turn marks when to change whatever acts after all rules, such as the policy. It does not
	// change the list.
	Turn
)

// Step is one API call. Its positions refer to the list at the time of the step.
type Step struct {
	Kind       Kind
	At, Before int
	Rule       Rule
}

// Options describe the list and how to change it.
type Options struct {
	// Live means that the list stays active throughout. Otherwise the plan has the fewest possible
	// steps, in any order.
	Live bool
	// Exact also never blocks traffic that both lists allow, at the cost of more calls.
	Exact bool
	// Turn requests a Turn step, even if the plan has no other.
	Turn bool
	// Owned reports for each current rule whether it may be changed; the others keep their places. If
	// nil, all rules are owned.
	Owned []bool
}

// Apply returns a copy of the list after a step.
func (s Step) Apply(list []Rule) []Rule {
	after := NewList(list)
	after.Apply(s)
	return after.Rules()
}

// Rules returns the steps that turn the current list into one whose owned rules are the wanted
// ones, in order.
func Rules(current, wanted []Rule, o Options) []Step {
	p := newPlanner(merge(current, wanted, o), o)
	p.sort()
	if o.Live {
		p.live()
	} else {
		p.inactive()
	}
	return p.steps
}
