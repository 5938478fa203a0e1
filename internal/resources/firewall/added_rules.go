package firewall

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// privateApplied exists while the state has other rules than the last apply has left. In the state, the plan cannot
// tell the rules that somebody has added from those that were taken out of the configuration.
const privateApplied tfbase.PrivateKey[*appliedRules] = "before_added"

// privateAdded is the earlier form of [privateApplied]: the summaries of the state's rules that somebody has added.
const privateAdded tfbase.PrivateKey[[]string] = "added"

// loadApplied returns [privateApplied], or migrates [privateAdded].
func loadApplied(ctx context.Context, from tfbase.PrivateReader, state tfsdk.State, diags *diag.Diagnostics) *appliedRules {
	added := privateAdded.Get(ctx, from, diags)
	if len(added) == 0 {
		return privateApplied.Get(ctx, from, diags)
	}
	applied := &appliedRules{}
	for _, rule := range tfbase.Get[model](ctx, state, diags).ruleset().rules {
		if !slices.Contains(added, summaryOf(rule)) {
			applied.Rules = append(applied.Rules, storedRule(rule))
		}
	}
	return applied
}

// appliedRules is the list that the last apply has left.
type appliedRules struct {
	Rules []storedRule `json:"rules"`
}

// storedRule lacks the method with which a rule decodes PVE's JSON.
type storedRule proxmox.FirewallRule

func (a *appliedRules) list() (rules []proxmox.FirewallRule) {
	for _, rule := range a.Rules {
		rules = append(rules, proxmox.FirewallRule(rule))
	}
	return rules
}

// rulesBeyond returns the rules that others lacks. A rule that was only disabled or enabled is still the same.
func rulesBeyond(rules, others []proxmox.FirewallRule) []proxmox.FirewallRule {
	known := positions(others)
	return slices.DeleteFunc(slices.Clone(rules), func(rule proxmox.FirewallRule) bool {
		_, isKnown := known[rule]
		rule.Enabled = !rule.Enabled
		_, isToggled := known[rule]
		return isKnown || isToggled
	})
}

// recordApplied updates [privateApplied] with what a refresh has found.
func (j *job) recordApplied(had, has ruleset) {
	if j.applied == nil {
		j.applied = &appliedRules{}
		for _, rule := range had.rules {
			j.applied.Rules = append(j.applied.Rules, storedRule(rule))
		}
	}
	if j.own != "" || slices.Equal(j.applied.list(), has.rules) {
		j.applied = nil
	}
}

// addedTo returns the rules of a list that somebody has added. PVE's rules have no identity, so a rule in the place
// of a missing one counts as its edit.
func (a *appliedRules) addedTo(rules []proxmox.FirewallRule) (added []entry) {
	if a == nil {
		return nil
	}
	applied := a.list()
	unknown, missing := positions(rulesBeyond(rules, applied)), positions(rulesBeyond(applied, rules))
	for i, rule := range rules {
		_, isAdded := unknown[rule]
		if isAdded && i < len(applied) {
			_, isEdit := missing[applied[i]]
			isAdded = !isEdit
		}
		if isAdded {
			added = append(added, entry{rule: rule})
		}
	}
	return added
}

// keepAddedRules keeps an update from deleting the rules that somebody has added, unless ownership allows that. It
// reports whether it has planned the state's list for that, which it does if the configured list is not edited.
func (d *draft) keepAddedRules(applied *appliedRules) bool {
	added := applied.addedTo(d.before.ruleset().rules)
	if len(added) == 0 || !d.sparesAddedRules() {
		return false
	}
	own, want := d.wanted.marker(), d.wanted.ruleset().rules
	for i := range want {
		want[i] = own.strip(want[i])
	}
	added = d.wanted.withoutUnknownRules(withoutEntries(added, ruleset{rules: want}.entries()))
	if len(added) == 0 {
		return false
	}
	var listed []string
	for _, each := range added {
		listed = append(listed, each.String())
	}
	found := fmt.Sprintf("The firewall of %s has %d %s that somebody has added outside Terraform: %s. ",
		d.before.ID.ValueString(), len(added), explain.Plural(len(added), "rule", "rules"), strings.Join(listed, ", "))
	const ways = `To keep a rule, add it to rules. To delete the others, set ownership = "exclusive".`
	switch {
	case own != "":
		d.diags.AddAttributeError(path.Root("tag"), takeoverSummary, found+
			"A tag replaces the resource, which deletes the whole list. To keep a rule, add it to rules. Delete the others in Proxmox VE.")
	case !slices.Equal(want, applied.list()):
		d.diags.AddAttributeError(path.Root("rules"), takeoverSummary, found+ways)
	default:
		d.diags.AddAttributeWarning(path.Root("rules"), "Firewall rules that are not in the configuration stay in effect",
			found+"The list stays as it is, and an edit of it fails, until you decide. "+ways)
		d.plan["rules"], d.wanted.Rules = d.state["rules"], d.before.Rules
		return true
	}
	return false
}

// sparesAddedRules reports whether the plan is known to write the rules of the same firewall, without a consent to
// the deletion of others.
func (d *draft) sparesAddedRules() bool {
	ownership := d.wanted.Ownership
	lacksConsent := !ownership.IsUnknown() && !ownership.Equal(types.StringValue(ownsAll))
	writesRules := !d.wanted.Rules.IsNull() && !d.wanted.Rules.IsUnknown()
	return lacksConsent && writesRules && d.wanted.Scope.Equal(d.before.Scope)
}

// adoptsAddedRules reports whether the configuration now has the rules that somebody has added. Only an update can
// record that, without which a later plan would not delete them.
func (d *draft) adoptsAddedRules(applied *appliedRules) bool {
	has := d.before.ruleset().rules
	return len(applied.addedTo(has)) > 0 && d.sparesAddedRules() && slices.Equal(d.wanted.ruleset().rules, has)
}
