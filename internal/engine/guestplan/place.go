package guestplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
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
	if settings.IsKnown(config) && !d.hasUnknownAllowedNodes() && !d.allowsNode(settings.TextOf(config)) {
		d.Diags.AddAttributeError(settings.At("node"), "node is not one of allowed_nodes", fmt.Sprintf("node selects where the %s is created. Add that node to allowed_nodes.", d.Kind))
	}
	switch {
	case d.Creates():
		d.planNodeOfNew()
	case slices.Contains(allowed, settings.TextOf(state)), config.Equal(state):
	case d.hasUnknownAllowedNodes(), config.IsUnknown():
		handover.PlanOf(ctx).HasOtherKeys = settings.IsKnown(config)
		d.Plan.SetUnknown("node")
		d.Diags.AddAttributeWarning(settings.At("node"), "A guest may be migrated",
			fmt.Sprintf("node or allowed_nodes is unknown until apply. If %s may then no longer stay on %s, the apply migrates it. A running container restarts for that.",
				d.Kind.Describe(d.State), settings.TextOf(state)))
	case settings.IsNull(config) && len(allowed) == 0:
	default:
		d.planMigration()
	}
}

// planNodeOfNew plans the configured node of a new guest or the provider's default, and otherwise
// leaves it unknown.
func (d *Draft) planNodeOfNew() {
	isChosenAtApply := guests.Spreads(d.Config) || d.hasUnknownAllowedNodes()
	switch config := d.Config.Values["node"]; {
	case !settings.IsNull(config):
		d.Plan.Values["node"] = config
	case !isChosenAtApply && d.Defaults.Node != "" && d.allowsNode(d.Defaults.Node):
		d.Plan.SetNode(d.Defaults.Node)
	default:
		d.Plan.SetUnknown("node")
	}
}

// allowsNode reports whether allowed_nodes contains a node, or is not set.
func (d *Draft) allowsNode(node string) bool {
	allowed := d.Config.AllowedNodes()
	return len(allowed) == 0 || slices.Contains(allowed, node)
}

// hasUnknownAllowedNodes reports whether allowed_nodes, or one of them, is known only at apply.
func (d *Draft) hasUnknownAllowedNodes() bool {
	allowed := d.Config.Values["allowed_nodes"] // A template has no such attribute.
	return settings.IsUnknown(allowed) || slices.Contains(settings.ItemsOf(allowed), "")
}

// needsNode reports whether a new guest has no node yet, and one can be chosen in this plan.
func (d *Draft) needsNode() bool {
	return d.Plan.Values["node"].IsUnknown() && settings.IsNull(d.Config.Values["node"]) && !guests.Spreads(d.Config) && !d.hasUnknownAllowedNodes()
}

// migrationTargets returns the nodes that an existing guest would migrate to, best first.
func (d *Draft) migrationTargets() []string {
	node, allowed := d.Config.Node(), d.Config.AllowedNodes()
	switch current := d.State.Node(); {
	case d.Creates() || node == current || slices.Contains(allowed, current):
		return nil
	case node != "":
		return []string{node}
	}
	return allowed
}

// planMigration plans the node that the guest migrates to. While that node is offline, as after an
// HA failover, the guest stays where it is: an error here would block every other change, including
// a destroy.
func (d *Draft) planMigration() {
	targets := d.migrationTargets()
	online := slices.DeleteFunc(slices.Clone(targets), func(node string) bool { return slices.Contains(d.offline, node) })
	switch {
	case len(online) > 0 && len(targets) > 1 && guests.Spreads(d.Config) && !d.Unfinished():
		// The plan that the apply repeats finds other guests moved, and could not repeat a choice.
		d.choice = &targetChoice{candidates: online}
		d.Plan.SetUnknown("node")
	case len(online) > 0:
		d.Plan.SetNode(online[0])
	case len(targets) > 0:
		d.Diags.AddAttributeWarning(settings.At("node"), "A guest is not migrated, because the target node is offline or in maintenance mode",
			fmt.Sprintf("%s stays on %s until %s is online again and out of maintenance mode, and a plan refreshes the guest. If it works on its current node and should stay there, %s.",
				d.Kind.Describe(d.State), d.State.Node(), strings.Join(targets, " or "), d.howToStay()))
	}
}

// PlanAllowedNode plans one of the allowed nodes for a new guest that configures no node and has no
// source to take one from. It waits for the provider's configuration, whose default comes first.
func (d *Draft) PlanAllowedNode() {
	if allowed := d.Config.AllowedNodes(); len(allowed) > 0 && d.Client != nil && d.needsNode() {
		d.Plan.SetNode(slices.Min(allowed))
	}
}

// Moves reports whether the update migrates the guest, or may do so.
func (d *Draft) Moves() bool { return d.State.Exists() && d.Differs("node") }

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
