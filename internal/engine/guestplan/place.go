package guestplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// PlanLocation plans the guest's node and pool, which change in place, and its VMID.
func (d *Draft) PlanLocation(ctx context.Context) {
	d.planNode(ctx)
	d.planPool()
	d.planVMID()
}

// planNode plans the guest's node. A guest that has moved to another allowed node stays there; from
// any other node it is migrated back.
func (d *Draft) planNode(ctx context.Context) {
	config, state := d.Config.Values["node"], d.State.Values["node"]
	if !d.Kind.OnlyTemplates {
		d.Plan.Values["allowed_nodes"], d.Plan.Values[guestschema.PlacementName] = d.Config.Values["allowed_nodes"], d.Config.Values[guestschema.PlacementName]
	}
	allowed := d.Config.AllowedNodes()
	if settings.IsKnown(config) && !d.HasUnknownAllowedNodes() && !d.AllowsNode(settings.TextOf(config)) {
		d.Diags.AddAttributeError(settings.At("node"), "node is not one of allowed_nodes", fmt.Sprintf("node selects where the %s is created. Add that node to allowed_nodes.", d.Kind))
	}
	switch {
	case d.Creates():
		d.planNodeOfNew(ctx)
	case slices.Contains(allowed, settings.TextOf(state)), config.Equal(state):
	case d.HasUnknownAllowedNodes(), config.IsUnknown():
		handover.PlanOf(ctx).HasOtherKeys = settings.IsKnown(config)
		d.Plan.SetUnknown("node")
	case settings.IsNull(config) && len(allowed) == 0:
	default:
		d.planMigration()
	}
}

// planNodeOfNew plans the configured node of a new guest or the provider's default, and otherwise
// leaves it unknown.
func (d *Draft) planNodeOfNew(ctx context.Context) {
	if d.Client != nil && len(d.Config.AllowedNodes()) > 1 {
		inventory, _ := d.Client.View.Inventory(ctx) // The checks report any error.
		d.offline = inventory.OfflineNodes
	}
	isChosenAtApply := guests.Spreads(d.Config) || d.HasUnknownAllowedNodes()
	switch config := d.Config.Values["node"]; {
	case !settings.IsNull(config):
		d.Plan.Values["node"] = config
	case !isChosenAtApply && d.Defaults.Node != "" && d.AllowsNode(d.Defaults.Node):
		d.preferNode(d.Defaults.Node)
	default:
		d.Plan.SetUnknown("node")
	}
}

// preferNode plans the node of a new guest that configures none. If that node is offline, the apply chooses among the
// allowed ones: a node that the plan named would not hold if the preferred one were back by then.
func (d *Draft) preferNode(node string) {
	if d.isDisplaced = len(d.Config.AllowedNodes()) > 1 && slices.Contains(d.offline, node); d.isDisplaced {
		d.Plan.SetUnknown("node")
		return
	}
	d.Plan.SetNode(node)
}

// isPlacedByApply reports whether the apply chooses the node of a new guest.
func (c *Change) isPlacedByApply() bool { return c.isDisplaced || guests.Spreads(c.Config) }

// AllowsNode reports whether allowed_nodes contains a node, or is not set.
func (c *Change) AllowsNode(node string) bool {
	allowed := c.Config.AllowedNodes()
	return len(allowed) == 0 || slices.Contains(allowed, node)
}

// HasUnknownAllowedNodes reports whether allowed_nodes, or one of them, is known only at apply.
func (c *Change) HasUnknownAllowedNodes() bool {
	allowed := c.Config.Values["allowed_nodes"] // A template has no such attribute.
	return settings.IsUnknown(allowed) || slices.Contains(settings.ItemsOf(allowed), "")
}

// NeedsNode reports whether a new guest has no node yet, and one can be chosen in this plan.
func (c *Change) NeedsNode() bool {
	return c.Plan.Values["node"].IsUnknown() && settings.IsNull(c.Config.Values["node"]) && !c.isPlacedByApply() && !c.HasUnknownAllowedNodes()
}

// planMigration plans the node that the guest migrates to. While that node is offline, as after an
// HA failover, the guest stays where it is: an error here would block every other change, including
// a destroy.
func (d *Draft) planMigration() {
	targets := d.Config.AllowedNodes() // The best one is first.
	if node := d.Config.Node(); node != "" {
		targets = []string{node}
	}
	if current := d.State.Node(); d.Config.Node() == current || slices.Contains(d.Config.AllowedNodes(), current) {
		return
	}
	online := slices.DeleteFunc(slices.Clone(targets), func(node string) bool { return slices.Contains(d.offline, node) })
	switch {
	case len(online) > 0 && len(targets) > 1 && guests.Spreads(d.Config) && !d.Unfinished():
		// The plan that the apply repeats finds other guests moved, and could not repeat a choice.
		d.Targets = online
		d.Plan.SetUnknown("node")
	case len(online) > 0:
		d.Plan.SetNode(online[0])
	case len(targets) > 0:
		d.Diags.AddAttributeWarning(settings.At("node"), "A guest is not migrated, because the target node is offline or in maintenance mode",
			fmt.Sprintf("%s stays on %s until %s is online again and out of maintenance mode, and a plan refreshes the guest. If it works on its current node and should stay there, %s.",
				d.Kind.Describe(d.State), d.State.Node(), strings.Join(targets, " or "), d.HowToStay()))
	}
}

// PlanAllowedNode plans one of the allowed nodes for a new guest that configures no node and has no
// source to take one from. It waits for the provider's configuration, whose default comes first.
func (d *Draft) PlanAllowedNode() {
	if allowed := d.Config.AllowedNodes(); len(allowed) > 0 && d.Client != nil && d.NeedsNode() {
		d.preferNode(slices.Min(allowed))
	}
}

// Moves reports whether the update migrates the guest, or may do so.
func (c *Change) Moves() bool { return c.State.Exists() && c.Differs("node") }

// planPool plans the pool. A guest in another pool is moved; without a configured pool it stays
// where it is. A template's pool is not computed, so the CLI accepts no prior value for it.
func (d *Draft) planPool() {
	if config := d.Config.Values["pool"]; d.Creates() || d.Kind.OnlyTemplates || !settings.IsNull(config) {
		d.Plan.Values["pool"] = config
	}
}

// planVMID plans the VMID. Changing it forces replacement.
func (d *Draft) planVMID() {
	config := d.Config.Values["vmid"]
	switch {
	case d.Creates() && settings.IsNull(config):
		d.Plan.SetUnknown("vmid")
	case settings.IsNull(config), d.KeepUndecided("vmid", true):
	default:
		d.Plan.Values["vmid"] = config
		if d.State.Exists() && !config.Equal(d.State.Values["vmid"]) {
			d.Replaces.Append(settings.At("vmid"))
		}
	}
}

// PlanClone makes a template or container the source of a new guest, and plans the guest's node if it has none yet:
// see [guests.NodeOfClone]. The source is taken as the clone will find it: on another node if the run migrates it first.
func (d *Draft) PlanClone(source *guestconfig.Config) {
	planned := d.Data.Run().Guest(source.VMID).Template
	node, changes := planned.Node, planned.AwaitsChange
	if changes && node != "" {
		source = new(*source)
		source.Node = node
	}
	if d.NeedsNode() && (!changes || node != "") {
		d.preferNode(guests.NodeOfClone(d.Config, source.Node))
	}
	d.inherit(source)
}

// HasLeft reports whether the node in the state says that it does not have the guest.
func (c *Change) HasLeft(ctx context.Context) bool {
	_, err := c.Client.Pending(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID())
	return apierrors.IsNotFound(err)
}

// checkWhereItIs runs the checks. An HA rule or group that the apply has changed first makes HA migrate the guest at any
// moment. If they fail because it has reached its planned node, they run again there.
func (d *Draft) checkWhereItIs(ctx context.Context, planner Planner) {
	earlier := len(*d.Diags)
	d.check(ctx, planner)
	isMovedByHA := d.Moves() && d.Plan.Node() != "" && guests.Recovers(d.State)
	if !isMovedByHA || d.Client == nil || !(*d.Diags)[earlier:].HasError() {
		return
	}
	if _, err := d.Client.Pending(ctx, d.Kind.Kind, d.Plan.Node(), d.State.VMID()); err != nil {
		return
	}
	*d.Diags = (*d.Diags)[:earlier]
	arrived := *d
	arrived.Change = d.copied()
	arrived.State.SetNode(d.Plan.Node())
	arrived.prediction = d.prediction.reset()
	arrived.check(ctx, planner)
	d.Decided = arrived.Decided
}

// explainDeparture replaces the errors of the steps that could not read a guest because it was
// migrated or destroyed after the refresh. The plan that an apply repeats has no refresh of its own.
func (d *Draft) explainDeparture(ctx context.Context) {
	missesGuest := func(each diag.Diagnostic) bool {
		return each.Severity() == diag.SeverityError && strings.Contains(each.Detail(), fmt.Sprintf("/%d.conf", d.State.VMID()))
	}
	if d.Creates() || d.Client == nil || !slices.ContainsFunc(*d.Diags, missesGuest) || !d.HasLeft(ctx) {
		return
	}
	*d.Diags = slices.DeleteFunc(*d.Diags, missesGuest)
	changed := &guests.ChangedError{Changes: []string{"it is no longer on " + d.State.Node()}}
	changed.Report("update "+d.Kind.Describe(d.State), d.Diags)
}

// HowToStay returns the edit that keeps a guest on its current node.
func (c *Change) HowToStay() string {
	if c.Kind.OnlyTemplates {
		return fmt.Sprintf("configure node = %q, or remove the node attribute", c.State.Node())
	}
	return fmt.Sprintf("configure node = %q, or add %[1]s to allowed_nodes", c.State.Node())
}
