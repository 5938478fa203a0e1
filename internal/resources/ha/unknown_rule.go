package ha

import (
	"context"
	"maps"
	"net/url"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// checkUnknownRule is for a rule or group with unknown values. An unknown VMID is that of a new guest,
// which serves nothing yet, so only the moves of the other guests count.
func checkUnknownRule(ctx context.Context, change *objects.Change, rows []settings.Setting) {
	plan, newGuests := change.Plan.Clone(), 0
	guests, isRule := plan.Values["guests"].(types.Set)
	if isRule && settings.IsKnown(guests) {
		existing := slices.DeleteFunc(guests.Elements(), func(guest attr.Value) bool {
			vmid, _ := guest.(types.Int64)
			return guest.IsUnknown() || run.Of(change.Client.Facts).Guest(int(vmid.ValueInt64())).IsNew
		})
		plan.Values["guests"], newGuests = types.SetValueMust(types.Int64Type, existing), len(guests.Elements())-len(existing)
	}
	params, isRestKnown := plannedParams(rows, plan)
	if !isRestKnown {
		params = url.Values{}
		if row := slices.IndexFunc(rows, func(row settings.Setting) bool { return row.Name == "guests" }); isRule && !guests.IsUnknown() {
			params.Set(rows[row].Key, rows[row].Form.Print(plan.Values["guests"]))
		}
	}
	c, err := readCluster(ctx, change.Client, plan.Text("name"), params, extentOf(plan))
	if err != nil {
		explain.AddError(change.Diags, checkingMoves, err)
		return
	}
	c.afterUpdates = true
	if isRestKnown {
		c.warnOfNewGuests(ctx, change.Diags, newGuests)
	}
	switch {
	case newGuests > 0 && newGuests == len(guests.Elements()):
	case isRestKnown && params.Has("nodes"):
		c.warnOfMoves(change.Diags, "saved", nil)
	default: // In a rule without nodes, a new guest may draw the others to its node, or drive them from it.
		c.warnOfUnknownMoves(change.Diags, isRule && guests.IsUnknown())
	}
}

// warnOfUnknownMoves names the running containers that the change may move, which restarts them. A VM keeps running.
// isAnyGuest is set if the rule's guests are unknown.
func (c *cluster) warnOfUnknownMoves(diags *diag.Diagnostics, isAnyGuest bool) {
	name := c.after[0].Name
	services, groups := c.services()
	reached := slices.Clone(groups[name])
	for _, rules := range [][]proxmox.HARule{c.before, c.after} {
		for _, each := range append(linkedTo(name, rules), name) {
			rule, _ := proxmox.HARules(rules).Named(each)
			reached = append(reached, rule.Guests...)
		}
	}
	var names []string
	for _, vmid := range slices.Sorted(maps.Keys(services)) {
		kind, _ := proxmox.ParseHASID(services[vmid].sid)
		record := run.Of(c.client.Facts).Guest(vmid)
		goesAnyway := record.IsDestroyed || record.IsReplaced
		mayBeAffected := isAnyGuest || slices.Contains(reached, vmid)
		if kind == guestconfig.KindContainer && !goesAnyway && mayBeAffected {
			listed := c.listed[vmid]
			listed.VMID, listed.Type = vmid, string(kind) // The token may not see the guest.
			names = append(names, listed.DescribeWithoutNode())
		}
	}
	if len(names) > 0 {
		diags.AddWarning("HA may migrate guests when this plan is applied",
			"A value of the HA rule or group is unknown until apply, so HA may migrate these containers, which restarts them: "+objects.JoinNames(names)+".")
	}
}
