package network

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// guestsOnBridge returns the guests on a bridge or on its VNets, which keep it from being deleted. One that is replaced
// under its name is back before a stopped guest needs it.
func guestsOnBridge(ctx context.Context, c *objects.Change, b nodeBridge) ([]objects.User, objects.Effect) {
	sdn, _, err := netmodel.ReadSDN(ctx, c.Client)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check which VNets use "+b.String(), err)
	vnets := sdn.VNetsOn(b.node, b.name)
	use := inuse.AttachedTo(append(vnets, b.name)...)
	use.OnNode, use.IsOfNode = func(node string) bool { return node == b.node }, true
	if c.IsRecreated() {
		use.Matches = isRunning(ctx, c.Client)
		guests, effect := use.Blockers(ctx, c, b.String(), "A replacement would disconnect them, so stop them in an earlier apply, or change the bridge without replacing it.")
		effect.HowToReplace = "Stop its guests first."
		return guests, effect
	}
	if !c.Rechecks {
		guardSubnet(ctx, c, b, use)
	}
	if !c.Rechecks && givesPortAway(c, b) {
		running := use
		running.Matches = isRunning(ctx, c.Client)
		running.Warn(ctx, c, "Guests lose their network on a changed bridge", b.String(),
			"The node keeps a bridge and its ports while a guest is connected. Another interface gets one of these ports, so stop the guests in an earlier apply.")
	}
	advice := "Without it, they would lose their network and could not start. Give their network devices another bridge."
	if len(vnets) > 0 {
		advice += " For a guest on a VNet, give the VNet's zone another bridge in an earlier apply."
	}
	return use.Blockers(ctx, c, b.String(), advice)
}

// isRunning asks each guest's node, because the cluster's list is too old right after a stop.
func isRunning(ctx context.Context, client *proxmox.Client) func(*guestconfig.Config) bool {
	return func(config *guestconfig.Config) bool {
		status, err := client.Guests(config.Kind).Status(ctx, config.Node, config.VMID)
		return status.IsUp() || (err != nil && !apierrors.IsNotFound(err))
	}
}

// givesPortAway reports whether an interface that the run has planned gets a port of the deleted bridge.
func givesPortAway(c *objects.Change, b nodeBridge) bool {
	isOwn := func(port string) bool { return slices.Contains(portsOf(c.State), port) }
	planned := slices.Collect(maps.Values(c.Client.View.PlannedInterfaces(b.node)))
	return slices.ContainsFunc(planned, func(other proxmox.Object) bool { return slices.ContainsFunc(portsIn(other), isOwn) })
}

// subnetRefusals has, for each bridge whose deletion is planned, what refuses to give its subnet to another interface.
var subnetRefusals runfacts.Map[nodeBridge, func(context.Context, *diag.Diagnostics)]

// guardSubnet rejects the deletion of a bridge under running guests if an interface that the run has planned gets its subnet.
// An interface that is planned later does that itself.
func guardSubnet(ctx context.Context, c *objects.Change, b nodeBridge, use inuse.GuestUse) {
	deletion := *c
	refuse := func(ctx context.Context, diags *diag.Diagnostics) {
		reporting, running := deletion, use
		reporting.Diags, running.Matches = diags, isRunning(ctx, deletion.Client)
		guests, _ := running.Find(ctx, &reporting, "", b.String(), "")
		objects.RefuseUnlessDestroyed(ctx, deletion.Data(), guests, diags, func(labels string, diags *diag.Diagnostics) {
			diags.AddError("Running guests would lose their gateway on a deleted bridge", "Another interface gets the subnet of "+b.String()+
				", but the node keeps a bridge with its route while a guest runs on it. Stop these guests in an earlier apply: "+labels+".")
		})
	}
	subnetRefusals.Put(c.Client.Facts, b, refuse)
	network, _ := c.Client.View.NetworkConfig(ctx, b.node) // Reading the bridge reports an error.
	if netmodel.MovesSubnet(netmodel.Of(network), c.Client.View.PlannedInterfaces(b.node), b.name) {
		refuse(ctx, c.Diags)
	}
}

// refuseSubnetsOfDeletedBridges is the other half of [guardSubnet].
func (e *networkEdit) refuseSubnetsOfDeletedBridges(ctx context.Context, network proxmox.NetworkConfig, current, changed layout) {
	for name := range current {
		refuse, isDeleted := subnetRefusals.Get(e.data.Client.Facts, nodeBridge{node: e.node, name: name})
		if isDeleted && netmodel.MovesSubnet(netmodel.Of(network), netmodel.Network(changed), name) {
			refuse(ctx, e.diags)
		}
	}
}
