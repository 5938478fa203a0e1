package failover

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// manager is what the HA manager decides by. Its rules are those in effect.
type manager struct {
	status proxmox.HAStatus
	rules  proxmox.HARules
}

// recoveryNodes returns those of the available nodes among which the manager chooses by load. It takes the
// highest priority first, and only then drops the nodes of guests that this one must stay apart from.
func (m manager) recoveryNodes(g Guest, available []string) []string {
	return m.nodesApartFrom(m.rules.ApartFrom(m.rules.TiedTo(g.VMID)), g, available)
}

// blockersOf returns the guests without any one of which a guest has a recovery node.
func (m manager) blockersOf(g Guest, available []string) (blockers []int) {
	apart := m.rules.ApartFrom(m.rules.TiedTo(g.VMID))
	for _, absent := range apart {
		rest := slices.DeleteFunc(slices.Clone(apart), func(vmid int) bool { return vmid == absent })
		if len(m.nodesApartFrom(rest, g, available)) > 0 {
			blockers = append(blockers, absent)
		}
	}
	return blockers
}

func (m manager) nodesApartFrom(apart []int, g Guest, available []string) []string {
	nodes := m.rules.NodeRuleOf(g.VMID, g.Group).BestAmong(available)
	competitors := 0
	for _, other := range apart {
		switch service := m.status.Service(other); {
		case service.IsDown():
		case service.Node == g.Node:
			competitors++
		default:
			nodes = slices.DeleteFunc(nodes, func(node string) bool { return node == service.Node })
		}
	}
	if len(nodes) <= competitors {
		return nil
	}
	return nodes
}

// limitsOf names the rules or the group that keep a guest off nodes.
func (m manager) limitsOf(g Guest) string {
	if g.Group != "" {
		return fmt.Sprintf("the HA group %q", g.Group)
	}
	var names []string
	tied, own := m.rules.TiedTo(g.VMID), m.rules.NodeRuleOf(g.VMID, "")
	for _, rule := range m.rules {
		keepsApart := rule.Affinity == proxmox.HANegative && rule.AppliesTo(tied)
		if rule.Name == own.Name || keepsApart {
			names = append(names, fmt.Sprintf("the HA rule %q", rule.Name))
		}
	}
	if len(names) == 0 {
		return "an HA rule or group"
	}
	return strings.Join(names, " and ")
}

func (m manager) adviseRecovery(listed proxmox.Resource) string {
	limits := m.limitsOf(Guest{VMID: listed.VMID, Group: m.status.Service(listed.VMID).Group})
	return fmt.Sprintf("Bring a node online that it may run on, or change or disable %s. HA then starts it by itself.", limits)
}

// AdviseRecovery returns the remedy for a guest in HA's recovery state.
func AdviseRecovery(ctx context.Context, client *proxmox.Client, listed proxmox.Resource) string {
	m, _ := plannedManager(ctx, client, listed.VMID) // Without Sys.Audit, the remedy names no rule.
	return m.adviseRecovery(listed)
}

// AdviseThaw returns the remedy for a frozen guest on a node.
func AdviseThaw(node string) string {
	return fmt.Sprintf("That ends when %s and its service pve-ha-lrm run again, and HA is armed.", node)
}

// checkCluster requires an armed HA manager, and quorum without one of the online nodes. Each node has one vote.
func (c *Cluster) checkCluster(ctx context.Context, status proxmox.HAStatus, online int) obstacle {
	left := online - 1
	switch {
	case status.Disarmed:
		return problem("HA is disarmed. Run \"ha-manager crm-command arm-ha\" on a node.")
	case 2*left > len(c.nodes):
		return obstacle{}
	case 2*left == len(c.nodes):
		switch breaksTie, err := c.client.View.HasQDevice(ctx); {
		case err != nil:
			return unknown("The other nodes have quorum only with a QDevice, whose state cannot be read: %v.", err)
		case breaksTie:
			return obstacle{}
		}
	}
	return problem("Only %d of %d nodes would be online, and HA recovers nothing without quorum. Bring the other nodes online, or add a node or a QDevice.", left, len(c.nodes))
}
