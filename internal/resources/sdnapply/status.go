package sdnapply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// isOutOfReach reports whether a read of a node failed in a way that makes the node count as offline.
func isOutOfReach(err error) bool { return apierrors.IsUnavailable(err) || apierrors.IsPermission(err) }

// onlineNodes returns the sorted names of the nodes that an apply reloads. The others get the SDN when they return.
func onlineNodes(ctx context.Context, client *proxmox.Client) ([]string, error) {
	nodes, err := client.View.Nodes(ctx)
	var names []string
	for _, node := range nodes {
		if node.Online() {
			names = append(names, node.Node)
		}
	}
	slices.Sort(names)
	return names, err
}

// nodeZone is the status of a zone on a node.
type nodeZone struct{ node, zone, status string }

// isNotLoaded reports whether the node has not reloaded since the last apply. PVE marks the changes as applied
// before it reloads the nodes, so only they show that this failed.
func (z nodeZone) isNotLoaded() bool { return z.status == "pending" }

// zoneStatus is what the nodes report of their zones.
type zoneStatus struct {
	responding []string
	// unavailable has the zones that do not work on a node.
	unavailable []nodeZone
}

func (s zoneStatus) hasUnloadedNode() bool {
	return slices.ContainsFunc(s.unavailable, nodeZone.isNotLoaded)
}

// readZones returns the status of the nodes, and the first error of a node that could not be read.
func readZones(ctx context.Context, client *proxmox.Client, nodes []string) (s zoneStatus, unread error) {
	ofNodes, unread := proxmox.ReadAll(nodes, func(node string) (own zoneStatus, _ error) {
		zones, err := client.Objects.Read(ctx, "/nodes/{node}/sdn/zones", map[string]string{"node": node}, nil)
		if err == nil {
			own.responding = []string{node}
		}
		for _, zone := range zones {
			if zone["status"] != "available" {
				own.unavailable = append(own.unavailable, nodeZone{node, zone["zone"], zone["status"]})
			}
		}
		return own, err
	})
	for _, each := range ofNodes {
		s.responding, s.unavailable = append(s.responding, each.responding...), append(s.unavailable, each.unavailable...)
	}
	return s, unread
}

// warnOfZones warns of zones that are not available, with the status messages of their VNets.
func warnOfZones(ctx context.Context, client *proxmox.Client, zones []nodeZone, diags *diag.Diagnostics) {
	var lines []string
	for _, each := range zones {
		var line strings.Builder
		fmt.Fprintf(&line, "zone %s on node %s (%s)", each.zone, each.node, each.status)
		// The zone's status is reported also without the reason.
		vnets, _ := client.Objects.Read(ctx, "/nodes/{node}/sdn/zones/{zone}/content", map[string]string{"node": each.node, "zone": each.zone}, nil)
		slices.SortFunc(vnets, func(a, b proxmox.Object) int { return strings.Compare(a["vnet"], b["vnet"]) })
		for _, vnet := range vnets {
			if vnet["status"] == "error" {
				line.WriteString("; VNet " + vnet["vnet"] + ": " + vnet["statusmsg"])
			}
		}
		lines = append(lines, line.String())
	}
	if slices.Sort(lines); len(lines) > 0 {
		diags.AddWarning("The SDN was applied, but is not available on all nodes", "Guests cannot use the zones below on these nodes. Fix the cause, "+
			"then click Apply Configuration under System > Network of the node. The log of the node's task \"SRV networking - Reload\" has details.\n  "+
			strings.Join(lines, "\n  "))
	}
}
