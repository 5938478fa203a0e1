package proxmox

import (
	"context"
	"maps"
	"net/url"
	"slices"
)

// DeletedHARule is the planned form of a rule that is deleted. To the manager, that is the same as disabling it.
var DeletedHARule = Object{"disable": "1", "deleted": "1"}

// Params returns the object as the parameters of a request.
func (o Object) Params() url.Values {
	params := url.Values{}
	for key, value := range o {
		params.Set(key, value)
	}
	return params
}

// HARuleChanges returns the parameters that this process has planned for rules and groups, by name. Only the planned view has any.
func (v *View) HARuleChanges() map[string]url.Values {
	changes := map[string]url.Values{}
	for _, planned := range slices.Concat(v.planned(HARulesPath), v.planned(haGroupsPath)) {
		if planned.IsOwn && len(planned.Values) > 0 {
			changes[planned.ID] = Object(planned.Values).Params()
		}
	}
	return changes
}

// savedHARules is like [View.HARuleChanges] without the deletions, which must not decide on a refusal.
func (v *View) savedHARules() map[string]url.Values {
	changes := v.HARuleChanges()
	maps.DeleteFunc(changes, func(_ string, params url.Values) bool { return params.Has("deleted") })
	return changes
}

// after returns the rules with planned changes.
func (rules HARules) after(changes map[string]url.Values) HARules {
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		rule, _ := rules.Named(name)
		rules = rules.With(rule.After(changes[name]))
	}
	return rules
}

// Named returns a rule or group, or else an empty one of that name.
func (rules HARules) Named(name string) (_ HARule, exists bool) {
	if i := slices.IndexFunc(rules, func(rule HARule) bool { return rule.Name == name }); i >= 0 {
		return rules[i], true
	}
	return HARule{Name: name}, false
}

// HAGroup looks up an HA group. A planned one has no nodes while those are unknown.
func (v *View) HAGroup(ctx context.Context, name string) (_ HARule, exists bool, _ error) {
	groups, err := v.c.HA.groupsAsRules(ctx)
	group, exists := HARules(groups).after(v.savedHARules()).Named(name)
	return group, exists || v.IsPlanned(haGroupsPath, name), err
}

// withPlannedRules drops those of PVE's objections to a migration that the planned rules may end. [HAService.Binding]
// has the nodes that they permit.
func (v *View) withPlannedRules(ctx context.Context, vmid int, affinity HAAffinity) (HAAffinity, error) {
	changes := v.savedHARules()
	if len(changes) == 0 {
		return affinity, nil
	}
	now, err := v.c.View.HARules(ctx)
	then := now.after(changes).InEffect()
	if changes[now.InEffect().NodeRuleOf(vmid, "").Name] != nil {
		affinity.Forbidden = nil
	}
	among := func(sids []string, vmids []int) []string {
		return slices.DeleteFunc(sids, func(sid string) bool {
			_, other := ParseHASID(sid)
			return !slices.Contains(vmids, other)
		})
	}
	tied := then.TiedTo(vmid)
	affinity.Dependents = among(affinity.Dependents, tied)
	for node, blockers := range affinity.Blockers {
		affinity.Blockers[node] = among(blockers, then.ApartFrom(tied))
	}
	return affinity, err
}
