package ha

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/run"
)

func checkRule(ctx context.Context, c *objects.Change) {
	checkGroupsAreConverted(ctx, c)
	checkAffinity(c)
	checkAvoidedNodes(ctx, c)
	checkNodeCount(ctx, c)
	checkNodesExist(ctx, c)
	checkGuestsHaveHA(ctx, c)
	checkMoves(ctx, c, ruleSettings)
}

// checkAffinity rejects affinity rules that PVE would reject at apply.
func checkAffinity(c *objects.Change) {
	guests, known := c.Plan.Values["guests"].(types.Set)
	if !known || !settings.IsNull(c.Plan.Values["nodes"]) || settings.IsNull(c.Plan.Values["affinity"]) {
		return
	}
	if !guests.IsUnknown() && len(guests.Elements()) < 2 {
		c.Diags.AddAttributeError(path.Root("guests"), "Invalid HA rule: affinity needs at least two guests", "Add another guest, or set nodes instead of affinity.")
	}
	if !settings.IsNull(c.Plan.Values["strict"]) {
		c.Diags.AddAttributeError(path.Root("strict"), "Invalid HA rule: strict applies only to a rule with nodes", "An affinity rule is always strict. Remove the strict attribute.")
	}
}

func hasNegativeNodeRules(v proxmox.Version) bool {
	return v.AtLeastPatch(9, 2, 6)
}

// checkAvoidedNodes rejects negative node rules that PVE would reject at apply.
func checkAvoidedNodes(ctx context.Context, c *objects.Change) {
	avoided := settings.Entries(c.Plan.Values["nodes"])
	if c.Plan.Text("affinity") != proxmox.HANegative || len(avoided) == 0 {
		return
	}
	if version, err := c.Client.Cluster.Version(ctx); err == nil && !hasNegativeNodeRules(version) {
		c.Diags.AddAttributeError(path.Root("affinity"), "PVE "+version.String()+" has no negative node rules", "Remove affinity and list the other nodes, or upgrade the cluster to 9.2.6.")
	}
	for _, value := range avoided {
		if priority, _ := value.(types.Int64); priority.ValueInt64() != 0 {
			c.Diags.AddAttributeError(path.Root("nodes"), "Invalid HA rule: a negative rule has no priorities", "Set the priority of each avoided node to 0.")
		}
	}
	nodes, err := c.Client.View.Nodes(ctx)
	if err == nil && !slices.ContainsFunc(nodes, func(node proxmox.Node) bool { return avoided[node.Node] == nil }) {
		c.Diags.AddAttributeError(path.Root("nodes"), "Invalid HA rule: it avoids every node", "Remove the nodes that the guests may run on.")
	}
}

// checkNodeCount rejects a rule that keeps more guests apart than there are nodes. PVE counts stopped guests and offline
// nodes too, and a removed node for as long as the manager lists it. An unknown VMID is that of a new guest.
func checkNodeCount(ctx context.Context, c *objects.Change) {
	rule, unknownGuests, isKnown := ruleIn(c.Plan)
	keepsGuestsApart := isKnown && rule.Affinity == proxmox.HANegative && !rule.Disabled
	if !keepsGuestsApart || !isWritten(c) {
		return
	}
	nodes := nodeNames(ctx, c.Client)
	status, _ := c.Client.View.HA(ctx) // checkMoves reports the error.
	if guests := len(rule.Guests) + unknownGuests; len(nodes) > 0 && guests > max(len(nodes), status.Nodes) {
		c.Diags.AddAttributeError(path.Root("guests"), "Invalid HA rule: it keeps more guests apart than the cluster has nodes",
			fmt.Sprintf("%q needs a node for each of its %d guests, and the cluster has %d. Put at most %[3]d guests into the rule, and the others into a second rule. "+
				"Or add a node first. To spread the guests without a strict rule, use their anti_affinity.", rule.Name, guests, len(nodes)))
	}
}

// checkNodesExist rejects a node that is not in the cluster, also in a disabled rule. PVE checks only the nodes that it is sent.
func checkNodesExist(ctx context.Context, c *objects.Change) {
	listed := settings.Entries(c.Plan.Values["nodes"])
	if len(listed) == 0 || !changes(c, "nodes") {
		return
	}
	nodes := nodeNames(ctx, c.Client)
	if missing := without(slices.Sorted(maps.Keys(listed)), nodes); len(nodes) > 0 && len(missing) > 0 {
		c.Diags.AddAttributeError(path.Root("nodes"), "Invalid HA rule: there is no node "+strings.Join(missing, ", "),
			"Remove it from nodes, or add it to the cluster first. The cluster's nodes are "+strings.Join(nodes, ", ")+".")
	}
}

// checkGuestsHaveHA rejects guests of the configuration that are no HA resources, and do not become any.
func checkGuestsHaveHA(ctx context.Context, c *objects.Change) {
	guests, _ := guestsIn(c.Plan)
	guests = slices.DeleteFunc(guests, func(vmid int) bool { return !run.Of(c.Client.Facts).Guest(vmid).LacksHA })
	if len(guests) == 0 || !changes(c, "guests") {
		return
	}
	status, err := c.Client.View.HA(ctx) // checkMoves reports the error.
	guests = slices.DeleteFunc(guests, func(vmid int) bool { return status.Service(vmid) != proxmox.HAResource{} })
	if err == nil && len(guests) > 0 {
		c.Diags.AddAttributeError(path.Root("guests"), "Invalid HA rule: its guests must be managed by HA",
			fmt.Sprintf("Set ha = {} for %s, or take them out of the rule. If something else adds them to HA, apply that first, with -target.", describeGuests(guests)))
	}
}

// nodeNames returns the cluster's sorted nodes, or nil if they cannot be read.
func nodeNames(ctx context.Context, client *proxmox.Client) (names []string) {
	nodes, _ := client.View.Nodes(ctx) // checkMoves reports the error.
	for _, node := range nodes {
		names = append(names, node.Node)
	}
	slices.Sort(names)
	return names
}

// changes reports whether the plan sets an attribute to a new value.
func changes(c *objects.Change, name string) bool {
	return !c.State.Exists() || !settings.IsSame(c.Plan.Values[name], c.State.Values[name])
}

// isWritten reports whether the apply sends the rule to PVE, which checks it as a whole at any change.
func isWritten(c *objects.Change) bool {
	return slices.ContainsFunc(ruleSettings, func(row settings.Setting) bool { return changes(c, row.Name) })
}

// guestsIn returns the sorted VMIDs of a planned rule that are known, and the number of the others.
func guestsIn(plan settings.Document) (vmids []int, unknown int) {
	guests, _ := plan.Values["guests"].(types.Set)
	for _, guest := range guests.Elements() {
		if vmid, _ := guest.(types.Int64); settings.IsKnown(vmid) {
			vmids = append(vmids, int(vmid.ValueInt64()))
		} else if vmid.IsUnknown() {
			unknown++
		}
	}
	slices.Sort(vmids)
	return vmids, unknown
}

// ruleIn returns a planned rule without the guests whose VMID is unknown, and their number. It reports false if the
// rule has any other unknown value, except its name.
func ruleIn(plan settings.Document) (_ proxmox.HARule, unknownGuests int, isKnown bool) {
	rows := slices.DeleteFunc(slices.Clone(ruleSettings), func(row settings.Setting) bool { return row.Name == "guests" || row.Name == "name" })
	params, isKnown := plannedParams(rows, plan)
	rule := proxmox.HARule{Name: plan.Text("name")}.After(params)
	rule.Guests, unknownGuests = guestsIn(plan)
	return rule, unknownGuests, isKnown && settings.IsKnown(plan.Values["guests"])
}

func describeGuests(vmids []int) string {
	names := make([]string, len(vmids))
	for i, vmid := range vmids {
		names[i] = fmt.Sprint("guest ", vmid)
	}
	return strings.Join(names, ", ")
}
