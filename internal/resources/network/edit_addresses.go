package network

import (
	"context"
	"fmt"
	"net/netip"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// checkAddresses reports the addresses that stop working, or that keep others from working. The cause may be an
// interface that is not below them.
func (e *networkEdit) checkAddresses(ctx context.Context, current, final layout, guests []guestDevice) {
	vitals, _ := netmodel.ReadVitals(ctx, e.data.Client, e.node) // Without allow_lockout, refuseLockout has reported an error.
	e.refuseConflictsWithSDN(ctx, current, final)
	e.checkBlockedAddresses(vitals, current.model(), final.model(), guests)
	sdn, _, _ := netmodel.ReadSDNWithSubnets(ctx, e.data.Client) // modelOf has reported an error.
	sdn = sdn.Planned(e.data.Client)
	cuts := vitals.Diversions(current.model().WithSDN(sdn, e.node), final.model().WithSDN(sdn, e.node))
	for _, cut := range cuts {
		detail := "On node " + e.node + ", " + cut.Cause + " Correct the address or its prefix length"
		if e.allowsLockout {
			e.diags.AddWarning(cut.Link.Risk(e.node), detail+". The provider cannot revert a change that cuts it off.")
		} else {
			e.diags.AddError(cut.Link.Risk(e.node), detail+". If it is intended, set allow_lockout = true.")
		}
	}
	if len(cuts) == 0 {
		e.warnOfSharedSubnets(current, final)
	}
}

// refuseConflictsWithSDN rejects an interface that needs the name, a port or the VLAN of a VNet, also with allow_lockout.
// If that VNet is already applied, the run may yet delete it, so the apply decides.
func (e *networkEdit) refuseConflictsWithSDN(ctx context.Context, current, final layout) {
	conflicts := e.modelOf(ctx, final).ConflictsSince(e.modelOf(ctx, current))
	if len(conflicts) == 0 && !e.followsDeletion {
		return
	}
	applied, _, _ := netmodel.ReadSDN(ctx, e.data.Client) // modelOf has reported an error.
	conflictsWith := func(sdn netmodel.SDN) []netmodel.Conflict {
		return final.model().WithSDN(sdn, e.node).ConflictsSince(current.model().WithSDN(sdn, e.node))
	}
	if e.followsDeletion {
		conflicts = append(conflicts, conflictsWith(applied)...)
	}
	if len(conflicts) == 0 {
		return
	}
	if e.isApplying || len(conflictsWith(applied)) == 0 {
		e.diags.AddError(netmodel.ConflictSummary(e.node), conflicts[0].Text)
		return
	}
	obstacle := run.Obstacle{
		Summary: netmodel.ConflictSummary(e.node), Detail: conflicts[0].Text,
		IsLifted: func() bool { return len(conflictsWith(applied.Planned(e.data.Client))) == 0 },
	}
	e.leaveToApply(ctx, obstacle, e.followsDeletion, "The apply fails unless a VNet is deleted or changed first",
		"If this plan does that, name its proxmox_sdn_apply in the depends_on of this resource, so that node "+e.node+" has that change first.")
}

// checkBlockedAddresses reports the addresses whose VLAN no longer arrives.
func (e *networkEdit) checkBlockedAddresses(vitals netmodel.Vitals, before, after netmodel.Network, guests []guestDevice) {
	all := after.BlockedSince(before)
	remedy := "Choose another VLAN, or correct the other interface."
	if len(all) == 0 {
		left := guestBridges(before, guests)
		after = after.With(left).With(guestBridges(after, guests))
		all = after.BlockedSince(before.With(left))
		remedy = "That bridge stays until the node reboots, so give these guests a VLAN-aware bridge, and reboot the node before it uses that VLAN."
	}
	for _, blocked := range all {
		link, isVital := vitals.LinkOn(after, after[blocked.Name])
		cause := "No traffic reaches " + blocked.Name + " from the switch, because " + blocked.Obstacle + ". " + remedy
		switch {
		case !isVital && e.isUnblockedByOthers(after, blocked.Name):
		case !isVital:
			e.diags.AddWarning("An address of a node does not reach the switch", "On node "+e.node+": "+cause)
		case e.allowsLockout:
			e.warnOfLoss(link, cause)
		default:
			e.diags.AddError(link.Risk(e.node), blocked.Name+" has "+link.Why+". "+cause+"\n\nIf the node does not need the address, set allow_lockout = true.")
		}
	}
}

// isUnblockedByOthers reports whether the plans so far delete a blocked interface, or let its VLAN through.
func (e *networkEdit) isUnblockedByOthers(after netmodel.Network, name string) bool {
	isDeleted := !e.planned[name].Exists() && e.data.Run().IsDestroyed(e.idOf(name))
	others := netmodel.Network(e.data.Client.View.PlannedInterfaces(e.node))
	return isDeleted || others.With(after).PathOf(name).Obstacle == ""
}

// warnOfSharedSubnets warns of a new address in the subnet of the gateway that another interface has.
func (e *networkEdit) warnOfSharedSubnets(current, final layout) {
	for _, name := range e.edited() {
		for _, suffix := range []string{"", "6"} {
			cidr := final[name]["cidr"+suffix]
			subnet, err := netip.ParsePrefix(cidr)
			if err != nil || cidr == current[name]["cidr"+suffix] {
				continue
			}
			uplink, gateway := final.model().Gateway(subnet.Addr())
			if uplink != name && subnet.Contains(gateway) && !gateway.IsLinkLocalUnicast() {
				e.diags.AddAttributeWarning(e.pathOf(name), "A new address may cut a node off from its gateway",
					fmt.Sprintf("%s of node %s gets the address %s, but the node reaches its gateway %s through %s. Linux may send the traffic for that subnet "+
						"through either interface. Give each interface its own subnet.", name, e.node, cidr, gateway, uplink))
			}
		}
	}
}
