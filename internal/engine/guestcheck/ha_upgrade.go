package guestcheck

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/proxmox"
)

// awaitsConversion reports whether a cluster on PVE 9 may still have HA groups, which the upgrade converts to HA rules.
// It also returns true if the groups cannot be read, because [checkGroup] reports that error.
func awaitsConversion(ctx context.Context, c *guestplan.Change) bool {
	hasGroups, err := c.Client.View.HasHAGroups(ctx)
	return hasGroups || err != nil
}

// remedyForHAGroup returns the remedy for a configured ha.group on a cluster that has HA rules instead of groups.
func remedyForHAGroup(ctx context.Context, c *guestplan.Change, group string) string {
	// If the rules or the HA status cannot be read, the general remedy is returned.
	rules, _ := c.Client.View.HARules(ctx)
	status, _ := c.Client.View.HA(ctx)
	rule, _ := rules.Named(proxmox.ConvertedHARule(group))
	if !c.State.Exists() || !rule.AppliesTo([]int{c.State.VMID()}) {
		return "HA rules replace them: use proxmox_ha_rule to bind the guest to the same nodes, and remove ha.group."
	}
	edit := "Remove ha.group, and keep ha, at least as ha = {}."
	if failback := status.Service(c.State.VMID()).Failback; failback != nil && !bool(*failback) {
		edit = "Replace ha.group with ha.failback = false."
	}
	return edit + " That changes nothing in the cluster: the upgrade has converted the group to the rule " + rule.Name + ", which has this " + c.Kind.String() + "."
}
