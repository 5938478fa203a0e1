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

// haRuleChanges returns the parameters that this process has planned for rules and groups, by name. Only the planned view has any.
func (v *View) haRuleChanges() map[string]url.Values {
	if !v.isPlanned {
		return nil
	}
	planned := v.plannedRules()
	planned.mu.Lock()
	defer planned.mu.Unlock()
	return maps.Clone(planned.changes)
}

// savedHARules is like [View.haRuleChanges] without the deletions, which must not decide on a refusal.
func (v *View) savedHARules() map[string]url.Values {
	changes := v.haRuleChanges()
	maps.DeleteFunc(changes, func(_ string, params url.Values) bool { return params.Has("deleted") })
	return changes
}

// after returns the rules with planned changes. The changed ones come first, in descending order of their names.
func (rules HARules) after(changes map[string]url.Values) HARules {
	if len(changes) == 0 {
		return rules
	}
	var changed, others HARules
	saved := map[string]HARule{}
	for _, rule := range rules {
		if changes[rule.Name] == nil {
			others = append(others, rule)
		} else {
			saved[rule.Name] = rule
		}
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(changes))) {
		rule := saved[name]
		rule.Name = name
		changed = append(changed, rule.After(changes[name]))
	}
	return append(changed, others...)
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
