package sdnapply

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// lockoutCheck compares the network of each node before and after the SDN is applied.
type lockoutCheck struct {
	client        *proxmox.Client
	diags         *diag.Diagnostics
	allowsLockout bool
	// isPlan is set if the changes that the run has planned are still to come.
	isPlan bool
}

// run reports the first node that would be cut off, or would cut guests off. The other nodes usually have the same cause.
func (c lockoutCheck) run(ctx context.Context, nodes []string) {
	applied, configured, err := netmodel.ReadSDNWithSubnets(ctx, c.client)
	explain.AddError(c.diags, "read the SDN configuration", err)
	if c.isPlan {
		configured = configured.Planned(c.client)
	}
	for _, node := range nodes {
		if c.diags.HasError() {
			return
		}
		network, err := c.networkOf(ctx, node)
		if err != nil && !isOutOfReach(err) {
			explain.AddError(c.diags, "read the network of node "+node, err)
		}
		before, after := network.WithSDN(applied, node), network.WithSDN(configured, node)
		if err == nil && !reflect.DeepEqual(before, after) {
			c.checkNode(ctx, node, before, after)
			c.checkGuests(ctx, node, before, after, configured.QinQBridges())
		}
	}
}

func (c lockoutCheck) networkOf(ctx context.Context, node string) (netmodel.Network, error) {
	if c.isPlan {
		return netmodel.ReadPlanned(ctx, c.client, node)
	}
	config, err := c.client.View.NetworkConfig(ctx, node)
	return netmodel.Of(config), err
}

func (c lockoutCheck) checkNode(ctx context.Context, node string, before, after netmodel.Network) {
	if blocked := after.BlockedSince(before); len(blocked) > 0 {
		c.diags.AddError(netmodel.TakenAddressError(node, blocked[0]))
		return
	}
	vitals, _ := netmodel.ReadVitals(ctx, c.client, node) // The SDN needs no privilege to read the cluster's addresses.
	for _, cut := range slices.Concat(vitals.Rewired(before, after), vitals.Diversions(before, after)) {
		c.report(cut.Link.Risk(node), cut.Cause+" Change that VNet or its subnet.")
	}
}

// checkGuests reports the guests on some bridges whose VLAN no longer reaches the switch.
func (c lockoutCheck) checkGuests(ctx context.Context, node string, before, after netmodel.Network, bridges []string) {
	if len(bridges) == 0 || c.diags.HasError() {
		return
	}
	use := inuse.AttachedTo(bridges...)
	use.OnNode = func(other string) bool { return other == node }
	guests, err := use.Configs(ctx, c.client)
	explain.AddWarningAs(c.diags, explain.UsersUnknown, "check which guests use the bridges of node "+node, err)
	cutOff := map[string][]string{}
	for _, guest := range guests {
		isGone := guest.Current["template"] == "1" || run.Of(c.client.Facts).Guest(guest.VMID).IsDestroyed
		if obstacle := newObstacle(guest, before, after); obstacle != "" && !isGone {
			cutOff[obstacle] = append(cutOff[obstacle], inuse.UserOf(guest).Label)
		}
	}
	for _, obstacle := range slices.Sorted(maps.Keys(cutOff)) {
		c.report("The SDN would cut guests of node "+node+" off from their VLAN",
			fmt.Sprintf("These guests no longer reach the switch, because %s: %s. Give the QinQ zone a bridge of its own, or another tag or protocol, "+
				"or move these guests in an earlier apply.", obstacle, objects.JoinNames(cutOff[obstacle])))
	}
}

// newObstacle returns what newly keeps one of a guest's VLANs from the switch, or "".
func newObstacle(guest *guestconfig.Config, before, after netmodel.Network) string {
	for _, slot := range slices.Sorted(maps.Keys(guest.Current)) {
		if !guestconfig.NetworkSlots.Has(slot) {
			continue
		}
		port := guestnet.PortOf(guest.Current[slot])
		vlan, _ := strconv.Atoi(port.VLAN)
		for _, each := range append(netmodel.VLANsIn(port.Trunks), vlan) {
			if obstacle := after.GuestPath(port.Bridge, each).Obstacle; obstacle != "" && before.GuestPath(port.Bridge, each).IsOpen() {
				return obstacle
			}
		}
	}
	return ""
}

// report adds an error, or in the plan a warning if allow_lockout is set.
func (c lockoutCheck) report(summary, detail string) {
	switch {
	case !c.allowsLockout:
		c.diags.AddError(summary, detail+"\n\nApplying the SDN reloads all nodes at once. If this is intended, set allow_lockout = true in this "+
			"proxmox_sdn_apply, and have the consoles of the nodes at hand. Before a destroy, apply that setting first.")
	case c.isPlan:
		c.diags.AddWarning(summary, detail+" The provider cannot revert a change that cuts it off.")
	}
}
