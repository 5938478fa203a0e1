package firewall

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// privateAdded contains the summaries of the rules that refreshes have found since the last apply. In the
// state, the plan cannot tell them from rules that were taken out of the configuration.
const privateAdded tfbase.PrivateKey[[]string] = "added"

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

// recordAdded adds the rules that a refresh has found to [privateAdded].
func (j *job) recordAdded(had, has ruleset) {
	for _, rule := range rulesBeyond(has.rules, had.rules) {
		if summary := summaryOf(rule); !slices.Contains(j.added, summary) {
			j.added = append(j.added, summary)
		}
	}
}

// addedRules warns of the rules that were added outside Terraform, and that an update removes.
func (c *check) addedRules() {
	if len(c.added) == 0 || !c.planned.managesAllRules() || c.planned.Rules.IsUnknown() {
		return
	}
	var removed []string
	for _, rule := range rulesBeyond(c.state.ruleset().rules, c.want.rules) {
		if summary := summaryOf(rule); slices.Contains(c.added, summary) {
			removed = append(removed, summary)
		}
	}
	if len(removed) > 0 {
		c.diags.AddAttributeWarning(path.Root("rules"), "Firewall rules that are not in the configuration are removed by this apply",
			fmt.Sprintf("%d %s of %s will be removed: %s. ", len(removed), explain.Plural(len(removed), "rule", "rules"), c.scope, strings.Join(removed, "; "))+
				"To keep what was added outside Terraform, add it to rules, or set ownership = \"tagged\". Without that setting, this resource manages the whole list.")
	}
}
