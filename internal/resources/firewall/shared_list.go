package firewall

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// Without a written ownership, a resource manages its own rules around those of others. The state has only its own, so
// that the diff shows what the apply does. It has the whole list if its ownership is "exclusive", which earlier
// releases also stored as a default, and until the first refresh after an upgrade.

const (
	// privateShared exists while the list has a rule that is not known to be the resource's.
	privateShared tfbase.PrivateKey[*sharedList] = "before_added"
	// privateAdded is the first form of [privateShared]: the summaries of the state's rules that somebody has added.
	privateAdded tfbase.PrivateKey[[]string] = "added"
	// privateExclusive marks a state whose ownership "exclusive" was written in the configuration.
	privateExclusive tfbase.PrivateKey[bool] = "exclusive"
)

// sharedList is a list of rules that the resource shares with others. Its methods accept nil, for a list that is not shared.
type sharedList struct {
	// Applied are the rules that the resource looks for.
	Applied storedRules `json:"rules"`
	// Seen is the whole list as it was last read.
	Seen storedRules `json:"seen"`
	// Others are the positions in Seen of the rules that are known to be somebody else's.
	Others []int `json:"others,omitempty"`
	// Former is the list before the last of the resource's rules was deleted from it.
	Former *sharedList `json:"former,omitempty"`
}

type storedRules []storedRule

// storedRule lacks the method with which a rule decodes PVE's JSON.
type storedRule proxmox.FirewallRule

func store(rules []proxmox.FirewallRule) storedRules {
	stored := make(storedRules, len(rules))
	for i, rule := range rules {
		stored[i] = storedRule(rule)
	}
	return stored
}

func (s storedRules) list() (rules []proxmox.FirewallRule) {
	for _, rule := range s {
		rules = append(rules, proxmox.FirewallRule(rule))
	}
	return rules
}

// loadShared returns [privateShared]. The forms of earlier releases lack the whole list, because their state has it.
func loadShared(ctx context.Context, from tfbase.PrivateReader, state tfsdk.State, diags *diag.Diagnostics) *sharedList {
	shared, added := privateShared.Get(ctx, from, diags), privateAdded.Get(ctx, from, diags)
	isConverted := len(added) == 0 && (shared == nil || shared.Seen != nil)
	if isConverted {
		return shared
	}
	if state.Raw.IsNull() {
		return nil
	}
	seen := modelOf(ctx, state, diags).ruleset().rules
	if len(added) > 0 {
		isAdded := func(rule proxmox.FirewallRule) bool { return slices.Contains(added, summaryOf(rule)) }
		shared = &sharedList{Applied: store(slices.DeleteFunc(slices.Clone(seen), isAdded))}
	}
	shared.Seen = store(seen)
	return shared
}

// seen returns the whole list.
func (s *sharedList) seen() []proxmox.FirewallRule {
	if s == nil {
		return nil
	}
	return s.Seen.list()
}

// others returns the rules that are known to be somebody else's.
func (s *sharedList) others() (rules []proxmox.FirewallRule) {
	if s == nil {
		return nil
	}
	for _, at := range s.Others {
		rules = append(rules, proxmox.FirewallRule(s.Seen[at]))
	}
	return rules
}

// attribution tells whose the rules are that were last read.
func (s *sharedList) attribution() attribution {
	if s == nil {
		return attribution{}
	}
	return attribute(s.seen(), s.Applied.list(), s.others())
}

// ownPart returns a state without the rules of others.
func (s *sharedList) ownPart(state model) model {
	if had := state.ruleset(); s != nil && had.managed && slices.Equal(had.rules, s.seen()) {
		state.refreshRules(had.rules, s.attribution().own())
	}
	return state
}

// record returns what a later step needs to repeat the attribution, or nil if all rules are the resource's.
func (a attribution) record() *sharedList {
	if !slices.ContainsFunc(a.origins, func(each origin) bool { return each.kind != ours }) {
		return nil
	}
	shared := &sharedList{Applied: store(a.applied), Seen: store(a.list)}
	for at, each := range a.origins {
		if each.kind == theirs {
			shared.Others = append(shared.Others, at)
		}
	}
	return shared
}

// placesOf returns the list in which the wanted rules were last seen, if all were deleted and nothing else has changed.
func (s *sharedList) placesOf(want []proxmox.FirewallRule) *predecessor {
	if s == nil || s.Former == nil || !slices.Equal(s.Former.Applied.list(), want) {
		return nil
	}
	former := &predecessor{s.Former.seen(), want}
	if _, applies := former.layout(want, s.seen()); !applies {
		return nil
	}
	return former
}

// observe records whose the rules are that a refresh has read, and returns those that belong into the state.
func (j *job) observe(state model, had, list []proxmox.FirewallRule) []proxmox.FirewallRule {
	if j.shared != nil {
		had = j.shared.Applied.list()
	}
	found := attribute(list, had, j.shared.others())
	former := j.shared
	if former != nil && len(had) == 0 {
		former = former.Former
	}
	if j.shared = found.record(); j.shared != nil && len(found.applied) == 0 {
		j.shared.Former = former
	}
	if state.Ownership.ValueString() == ownsAll {
		return list
	}
	return found.own()
}

// recordShared records whose the rules are that a create or an update has left.
func (j *job) recordShared(planned model) {
	switch {
	case j.isAround && j.want.managed:
		j.shared = attribute(j.cur.rules.Rules, planned.ruleset().rules, j.shared.others()).record()
	case !slices.Contains(j.inherited, "rules"):
		j.shared = nil
	}
}

// managedPart returns a state with what an update or a destroy may remove.
func (j *job) managedPart(state model) model {
	switch {
	case !j.isExclusive:
		state = j.shared.ownPart(state)
	case j.shared != nil && state.hasUntaggedRules(): // The plan has warned of the rules that the state lacks.
		state.refreshRules(state.ruleset().rules, j.shared.seen())
	}
	return state.without(j.inherited)
}
