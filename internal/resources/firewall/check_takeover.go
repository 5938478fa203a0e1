package firewall

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// secondOwner warns if a new resource finds its own settings in a firewall that any workspace can
// manage. PVE does not record who wrote them.
func (c *check) secondOwner(ctx context.Context) {
	if c.scope.IsGuest() || handover.PlanOf(ctx).InState(thingOf(c.scope.String())) {
		return
	}
	var found, undone []string
	if c.scope.Kind == proxmox.FirewallCluster && c.want.options[keyEnable] == "1" {
		if has, err := c.client.Firewall.Options(ctx, c.scope); err == nil && isActive(c.scope.Kind, has.Values) {
			found, undone = append(found, "is already enabled"), append(undone, "turns the firewall off for all nodes and guests")
		}
	}
	if c.findsOwnRules {
		found, undone = append(found, "already has rules of this configuration"), append(undone, "deletes the rules")
	}
	if len(found) > 0 {
		c.diags.AddWarning("A new resource takes over an existing firewall",
			fmt.Sprintf("The firewall of %s %s, and destroying this resource %s. ", c.scope, strings.Join(found, " and "), strings.Join(undone, " and "))+
				`To share it with another workspace, set options in one workspace only, and give each ownership = "tagged" and a tag of its own.`)
	}
}

// takeover rejects a plan that deletes existing entries without showing them, or warns if that is allowed. What cannot be
// read is left to the apply. The second plan of a replacement lacks the state, whose entries are not lost.
func (c *check) takeover(ctx context.Context) {
	isUndecided := c.planned.Ownership.IsUnknown() || c.planned.Tag.IsUnknown()
	if isUndecided || c.isOfUnlocatedGuest() || handover.PlanOf(ctx).IsSecond {
		return
	}
	t := takeover{client: c.client, scope: c.scope, planned: c.planned}
	if before, _ := c.state.scope(ctx, c.diags); !c.state.ID.IsNull() && before.String() == c.scope.String() {
		t.state, t.deletesOthers = c.state, c.hasOthers && c.planned.Ownership.ValueString() == ownsAll
	}
	parts := t.parts()
	has, err := readParts(ctx, c.client, c.scope, parts)
	if err != nil {
		return
	}
	lost := t.lost(parts, has)
	c.findsOwnRules = len(has.rules) > 0 && !hasUnknown(c.planned.Rules) && !slices.ContainsFunc(lost, entry.isRule)
	if c.planned.Ownership.ValueString() != ownsAll && t.joins(ctx, parts, lost) {
		c.join(ctx, t, has.rules)
		lost = slices.DeleteFunc(lost, entry.isRule)
	}
	switch {
	case !t.isAllowed(ctx, parts, lost):
		c.diags.AddError(takeoverSummary, t.refusal(lost))
	case len(lost) > 0:
		c.diags.AddWarning("Existing firewall entries are deleted by this apply", t.describe(lost)+" To keep one, add it to the configuration.")
	}
}

// join checks a list with the rules of others that the resource begins to write. The plan of a tainted resource lacks
// its state, and cannot tell its old rules from those, so the apply decides.
func (c *check) join(ctx context.Context, t takeover, list []proxmox.FirewallRule) {
	if c.state.ID.IsNull() && handover.PlanOf(ctx).InState(thingOf(c.scope.String())) {
		return
	}
	c.sharedRules = selected(list, ownedByContent(list, t.state.ruleset().rules, nil), false)
	if detail := t.twinRefusal(c.sharedRules); detail != "" {
		c.diags.AddError(twinSummary, detail)
	}
}

// takesOverUnchanged reports whether a new resource is known to find its options, rules, IP sets and
// aliases as it configures them, so that it blocks no traffic that passes now.
func (c *check) takesOverUnchanged(ctx context.Context) bool {
	j := &job{client: c.client, scope: c.scope, own: c.planned.marker(), want: c.want, diags: c.diags}
	if !c.state.ID.IsNull() || j.read(ctx) != nil {
		return false
	}
	has := j.found()
	has.comments = c.want.comments // They filter nothing.
	return has.equal(c.want)
}
