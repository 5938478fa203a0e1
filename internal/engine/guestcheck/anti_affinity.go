package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/placement"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
)

// plannedNodes contains the existing members of each anti-affinity group that a run has planned.
type plannedNodes struct {
	mu sync.Mutex
	// groups maps a group to its members' planned nodes, by VMID.
	groups map[string]map[int]string
}

// checkAntiAffinity warns if the guest shares its node with another member of its anti-affinity group, although another
// allowed node has no member.
func checkAntiAffinity(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	group, here := c.Plan.Text(guestschema.AntiAffinityName), settings.At(guestschema.AntiAffinityName)
	if group == "" {
		return
	}
	if c.Creates() {
		if !guests.Spreads(c.Config) && settings.IsNull(c.Config.Values["node"]) {
			f.AddAttributeWarning(here, "anti_affinity does not choose a node without placement",
				fmt.Sprintf("%s %q is created on its default node. Set placement = \"spread\" and allowed_nodes.", c.Kind, c.Plan.Text(c.Kind.NameAttribute)))
		}
		return
	}
	run, vmid, node := runfacts.Of[plannedNodes](c.Data.Facts), c.State.VMID(), c.Plan.Node()
	run.mu.Lock()
	defer run.mu.Unlock()
	if run.groups == nil {
		run.groups = map[string]map[int]string{}
	}
	if run.groups[group] == nil {
		run.groups[group] = map[int]string{}
	}
	planned, neighbor := run.groups[group], 0
	for other, there := range planned {
		if other != vmid && there == node && node != "" {
			neighbor = max(neighbor, other)
		}
	}
	planned[vmid] = node
	if neighbor == 0 {
		return
	}
	if free := freeNode(ctx, c, group, planned); free != "" {
		f.AddAttributeWarning(here, "Members of an anti-affinity group share a node",
			fmt.Sprintf("%s and guest %d of the group %q are both on %s, although %s has no member. The provider does not move them: migrate one in Proxmox VE, or change its node or allowed_nodes.",
				c.Kind.Describe(c.State), neighbor, group, node, free))
	}
}

// freeNode returns an online node that the guest may run on and that has no member of a group, or "".
func freeNode(ctx context.Context, c *guestplan.Change, group string, planned map[int]string) string {
	nodes, err := c.Client.View.Nodes(ctx)
	listed, listErr := c.Client.View.Guests(ctx)
	if err != nil || listErr != nil || c.HasUnknownAllowedNodes() {
		return "" // The result serves only a warning, so a failed read is ignored.
	}
	taken := map[string]bool{}
	for _, node := range planned {
		taken[node] = true
	}
	for _, guest := range listed {
		_, isPlanned := planned[guest.VMID]
		if !isPlanned && placement.IsMember(c.Client, guest, group) && !rolling.IsCopy(ctx, c.Client, rolling.GuestOf(guest)) {
			taken[guest.Node] = true
		}
	}
	var free []string
	for _, node := range nodes {
		if node.Online() && !taken[node.Node] && c.AllowsNode(node.Node) {
			free = append(free, node.Node)
		}
	}
	if len(free) == 0 {
		return ""
	}
	return slices.Min(free)
}
