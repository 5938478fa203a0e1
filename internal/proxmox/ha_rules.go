package proxmox

import (
	"context"
	"net/url"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// The affinities of an HA rule.
const (
	HAPositive = "positive"
	HANegative = "negative"
)

// HARule is an HA rule or, before PVE 9, an HA group.
type HARule struct {
	Name string
	// Guests are the VMIDs of a rule. A group has none: its guests name it.
	Guests []int
	// Priorities has the listed nodes. It is nil if the rule has an Affinity.
	Priorities map[string]int
	// Affinity is that of the guests to each other. Avoids is set if they stay off the listed nodes.
	Affinity string
	Avoids   bool
	// Strict is set if the guests may not run on other nodes. NoFailback is a group's.
	Strict, NoFailback, Disabled bool
	// Conflicts is set if the manager ignores the rule because it cannot be satisfied.
	Conflicts bool
}

// Rules lists the HA rules, or the groups until PVE 9 has converted them. It needs Sys.Audit on /.
func (s *HAService) Rules(ctx context.Context) ([]HARule, error) {
	var listed []struct {
		Name      string     `json:"rule"`
		Type      string     `json:"type"`
		Nodes     string     `json:"nodes"`
		Resources NameList   `json:"resources"`
		Affinity  string     `json:"affinity"`
		Strict    codec.Bool `json:"strict"`
		Disable   codec.Bool `json:"disable"`
		Errors    *struct{}  `json:"errors"`
	}
	err := s.c.get(ctx, at("cluster", "ha", "rules"), nil, &listed)
	if apierrors.IsNotImplemented(err) {
		return s.groupsAsRules(ctx)
	}
	rules := make([]HARule, len(listed))
	for i, each := range listed {
		rules[i] = HARule{Name: each.Name, Guests: haVMIDs(each.Resources), Affinity: each.Affinity, Strict: bool(each.Strict), Disabled: bool(each.Disable), Conflicts: each.Errors != nil}
		if each.Type == "node-affinity" {
			rules[i].Priorities, rules[i].Affinity, rules[i].Avoids = haPriorities(each.Nodes), "", each.Affinity == HANegative
		}
	}
	if err != nil {
		return nil, err
	}
	return s.orUnconvertedGroups(ctx, rules)
}

// HARules is the cached form of [HAService.Rules].
func (v *View) HARules(ctx context.Context) (HARules, error) {
	saved, err := v.savedRules(ctx)
	return saved.all.after(v.haRuleChanges()), err
}

func (s *HAService) groupsAsRules(ctx context.Context) ([]HARule, error) {
	groups, err := s.Groups(ctx)
	rules := make([]HARule, len(groups))
	for i, group := range groups {
		rules[i] = HARule{Name: group.Name, Priorities: haPriorities(group.Nodes), Strict: bool(group.Restricted), NoFailback: bool(group.NoFailback)}
	}
	return rules, err
}

func haVMIDs(sids []string) []int {
	vmids := make([]int, len(sids))
	for i, sid := range sids {
		_, vmids[i] = ParseHASID(sid)
	}
	return vmids
}

// After returns the rule or group as a request with these parameters leaves it.
func (r HARule) After(params url.Values) HARule {
	if params.Has("resources") {
		r.Guests = haVMIDs(codec.SplitList(params.Get("resources")))
	}
	deleted := codec.SplitList(params.Get("delete"))
	switch { // A replacement may be of the other type.
	case params.Has("nodes"):
		r.Priorities, r.Affinity = haPriorities(params.Get("nodes")), ""
	case slices.Contains(deleted, "nodes"):
		r.Priorities, r.Avoids = nil, false
	}
	switch {
	case !params.Has("affinity") && !slices.Contains(deleted, "affinity"):
	case r.Priorities != nil:
		r.Avoids = params.Get("affinity") == HANegative
	default:
		r.Affinity = params.Get("affinity")
	}
	flags := map[string]*bool{"strict": &r.Strict, "restricted": &r.Strict, "nofailback": &r.NoFailback, "disable": &r.Disabled}
	for key, flag := range flags {
		if params.Has(key) {
			*flag = params.Get(key) == codec.FormatBool(true)
		}
	}
	for _, key := range deleted {
		if flag := flags[key]; flag != nil {
			*flag = false
		}
	}
	r.Conflicts = false // PVE would reject the request.
	return r
}
