package ha

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var groupVersions = objects.Versions{
	Until: 8, Converted: convertedGroup,
	Instead: "Remove this resource and ha.group of its guests, and use a proxmox_ha_rule to bind guests to nodes. " +
		"The upgrade to Proxmox VE 9 converts a group to the rule ha-group-<name>, but drops a group that has no guests.",
}

// convertedGroup returns the edits that adopt the rule which the upgrade to PVE 9 has made of a group, or "" if there is no such rule.
// They have no removed block: the refresh drops the group from the state, and the provider does not know its address.
func convertedGroup(ctx context.Context, c *objects.Change) string {
	group := c.Plan.Text("name")
	rules, err := c.Client.View.HARules(ctx)
	explain.AddError(c.Diags, "look for the rule that HA group "+group+" has become", err)
	rule, exists := rules.Named(proxmox.ConvertedHARule(group))
	if !exists {
		return ""
	}
	listed, err := c.Client.View.Object(ctx, proxmox.HARulesPath, "rule", rule.Name)
	explain.AddError(c.Diags, "read HA rule "+rule.Name, err)
	status, err := c.Client.View.HA(ctx)
	explain.AddError(c.Diags, "read the HA settings of the guests", err)

	rule.Guests = slices.Sorted(slices.Values(rule.Guests))
	staying := slices.DeleteFunc(slices.Clone(rule.Guests), func(vmid int) bool {
		failback := status.Service(vmid).Failback
		return failback == nil || bool(*failback)
	})
	edit := "Remove group from the ha attribute of its guests, and keep the attribute, at least as ha = {}."
	switch len(staying) {
	case 0:
	case len(rule.Guests):
		edit += " Set failback = false in it, which is now a setting of each guest."
	default:
		edit += " Set failback = false in it for these guests: " + joinVMIDs(staying) + "."
	}
	return fmt.Sprintf("The upgrade has converted the group %s to the rule %s. These edits adopt the rule, and change nothing in the cluster.\n\n"+
		"1. Replace this resource with these blocks. In a module, the import block goes into the root module, with the rule's full address.\n\n%s\n"+
		"2. %s\n\n3. In guests, replace the VMIDs of managed guests with references to their vmid, so that the rule follows a replaced guest.",
		group, rule.Name, ruleBlocks(group, rule, listed["comment"]), edit)
}

// ruleBlocks returns the import and resource blocks of a node rule. The CLI does not wrap lines that are indented.
func ruleBlocks(label string, rule proxmox.HARule, comment string) string {
	quoted := func(text string) string { return string(hclwrite.TokensForValue(cty.StringVal(text)).Bytes()) }
	var nodes []string
	for _, node := range slices.Sorted(maps.Keys(rule.Priorities)) {
		nodes = append(nodes, fmt.Sprintf("%q = %d", node, rule.Priorities[node]))
	}
	lines := []string{"name = " + quoted(rule.Name), "guests = [" + joinVMIDs(rule.Guests) + "]", "nodes = { " + strings.Join(nodes, ", ") + " }"}
	if rule.Avoids {
		lines = append(lines, "affinity = "+quoted(proxmox.HANegative))
	}
	if rule.Strict {
		lines = append(lines, "strict = true")
	}
	if rule.Disabled {
		lines = append(lines, "enabled = false")
	}
	if comment != "" {
		lines = append(lines, "comment = "+quoted(comment))
	}
	blocks := fmt.Sprintf("import {\nto = proxmox_ha_rule.%s\nid = %q\n}\nresource \"proxmox_ha_rule\" %[1]q {\n%[3]s\n}\n", label, rule.Name, strings.Join(lines, "\n"))
	var indented strings.Builder
	for line := range strings.Lines(string(hclwrite.Format([]byte(blocks)))) {
		indented.WriteString("  " + line)
	}
	return indented.String()
}

func joinVMIDs(vmids []int) string {
	texts := make([]string, len(vmids))
	for i, vmid := range vmids {
		texts[i] = strconv.Itoa(vmid)
	}
	return strings.Join(texts, ", ")
}

// checkGroupsAreConverted rejects a new or changed rule while PVE would.
func checkGroupsAreConverted(ctx context.Context, c *objects.Change) {
	if !c.Plan.Exists() {
		return
	}
	if hasGroups, _ := c.Client.View.HasHAGroups(ctx); hasGroups { // The check of the moves reports an error.
		c.Diags.AddError("Cannot create or change an HA rule: the HA groups are not converted yet",
			"Finish the upgrade to Proxmox VE 9, or keep using proxmox_ha_group. Proxmox VE converts the groups to rules within "+
				"minutes once all nodes are upgraded, online and not in maintenance mode.")
	}
}
