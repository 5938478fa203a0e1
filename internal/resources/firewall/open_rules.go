package firewall

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// conditions are the attributes that limit the traffic which a rule matches.
var conditions = []string{"destination_port", "macro", "protocol", "source", "destination", "source_port", "icmp_type", "interface"}

// warnOfOpenRules warns of configured rules that accept all traffic although the policy blocks it.
// That is what remains of a rule whose conditions are misspelled, since the CLI drops them. It reads
// the raw values, because it also runs for a plan without changes.
func (d *draft) warnOfOpenRules(configured tftypes.Value) {
	var rules []tftypes.Value
	if configured.IsNull() || configured.As(&rules) != nil {
		return
	}
	var rule map[string]tftypes.Value
	for i, each := range rules {
		if each.As(&rule) != nil || !acceptsAll(rule) {
			continue
		}
		direction := textOf(rule["direction"])
		if policy := d.blockingPolicy(direction); policy != "" {
			d.diags.AddAttributeWarning(path.Root("rules").AtListIndex(i), "A firewall rule accepts all traffic",
				fmt.Sprintf("rules[%d] has no condition, so it accepts all traffic in direction %s, and neither later rules nor %s block anything.\n\n"+
					"If the rule is meant to have conditions, check their names: the CLI silently drops unknown names inside { }. "+
					"To accept all traffic, remove the rule and set the policy to ACCEPT.", i, direction, policy))
		}
	}
}

// acceptsAll reports whether a rule is known to be enabled and to accept all traffic.
func acceptsAll(rule map[string]tftypes.Value) bool {
	limits := func(name string) bool {
		return !rule[name].IsNull() && !rule[name].Equal(emptyText)
	}
	isEnabled := rule["enabled"].IsNull() || rule["enabled"].Equal(isTrue)
	return !slices.ContainsFunc(conditions, limits) && textOf(rule["action"]) == actionAccept && isEnabled
}

var emptyText = tftypes.NewValue(tftypes.String, "")

// blockingPolicy names the policy that blocks the traffic of a direction, or returns "" if there is
// none, or if it is unknown.
func (d *draft) blockingPolicy(direction string) string {
	scope, options := fields(d.plan["scope"]), fields(d.plan["options"])
	if !d.plan["options"].IsKnown() || options["enabled"].Equal(isFalse) {
		return ""
	}
	if !scope["node"].IsNull() || !scope["security_group"].IsNull() {
		// The policy is in another firewall, so the rule may be intended: warn only when the rules change.
		if direction != directionIn || d.plan["rules"].Equal(d.state["rules"]) {
			return ""
		}
		return "the policy_in of the cluster or guest"
	}
	name := "policy_" + direction
	policy := cmp.Or(textOf(options[name]), optionOf(name).defaultValue)
	if !options[name].IsKnown() || policy == "" || policy == actionAccept {
		return ""
	}
	return name + " = " + policy
}

// textOf returns a string, or "" if it is null or unknown.
func textOf(value tftypes.Value) string {
	var text string
	if value.IsNull() || value.As(&text) != nil {
		return ""
	}
	return text
}
