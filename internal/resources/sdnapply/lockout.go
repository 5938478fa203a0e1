package sdnapply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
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
	// data is set if the plans of guests are to fail for the result.
	data *tfbase.ProviderData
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
		network, err := c.networkOf(ctx, node, configured)
		if err != nil && !isOutOfReach(err) {
			explain.AddError(c.diags, "read the network of node "+node, err)
		}
		before, after := network.WithSDN(applied, node), network.WithSDN(configured, node)
		if err == nil && !reflect.DeepEqual(before, after) {
			c.checkConflicts(ctx, node, after.ConflictsSince(before), configured)
			c.checkNode(ctx, node, before, after)
			c.checkGuests(ctx, node, before, after)
			c.warnOfMTU(configured.OversizedZones(network, node))
		}
	}
}

func (c lockoutCheck) networkOf(ctx context.Context, node string, sdn netmodel.SDN) (netmodel.Network, error) {
	if !c.isPlan {
		config, err := c.client.View.NetworkConfig(ctx, node)
		return netmodel.Of(config), err
	}
	network, err := netmodel.ReadPlanned(ctx, c.client, node)
	for _, bridge := range sdn.Bridges() {
		isUnknown := bridge == proxmox.UnknownValue || c.client.View.ChangesInterface(node, bridge)
		if err == nil && isUnknown && network[bridge] == nil {
			network[bridge] = proxmox.Object{"iface": bridge} // The apply judges its VNets.
		}
	}
	return network, err
}

func (c lockoutCheck) checkNode(ctx context.Context, node string, before, after netmodel.Network) {
	if c.diags.HasError() {
		return
	}
	vitals, _ := netmodel.ReadVitals(ctx, c.client, node) // The SDN needs no privilege to read the cluster's addresses.
	for _, cut := range slices.Concat(vitals.Rewired(before, after), vitals.Diversions(before, after)) {
		c.report(cut.Link.Risk(node), cut.Cause+" Change that VNet or its subnet.")
	}
}

func (c lockoutCheck) warnOfMTU(zones []string) {
	if c.isPlan && len(zones) > 0 {
		c.diags.AddWarning("The guests of an SDN zone lose their large packets", strings.Join(zones, " ")+" Lower the zone's mtu, or raise that of the bridge and its ports.")
	}
}

// checkGuests reports the guests whose VLAN or VNet no longer reaches the switch.
func (c lockoutCheck) checkGuests(ctx context.Context, node string, before, after netmodel.Network) {
	bridges := netmodel.GuestsAtRisk(before, after)
	if len(bridges) == 0 || c.diags.HasError() {
		return
	}
	use := inuse.AttachedTo(bridges...)
	use.OnNode = func(other string) bool { return other == node }
	guests, err := use.Configs(ctx, c.client)
	explain.AddWarningAs(c.diags, explain.UsersUnknown, "check which guests use the bridges of node "+node, err)
	cutOff := map[string][]objects.User{}
	for _, guest := range guests {
		isGone := guest.Current["template"] == "1" || run.Of(c.client.Facts).Guest(guest.VMID).IsDestroyed
		listed, _, _ := c.client.View.Guest(ctx, guest.VMID) // The list has just been read.
		if obstacle := newObstacle(guest, listed.IsUp(), before, after); obstacle != "" && !isGone {
			cutOff[obstacle] = append(cutOff[obstacle], inuse.UserOf(guest))
		}
	}
	for _, obstacle := range slices.Sorted(maps.Keys(cutOff)) {
		report := func(labels string, diags *diag.Diagnostics) {
			to := c
			to.diags = diags
			to.report("The SDN would cut guests of node "+node+" off from their network",
				fmt.Sprintf("These guests lose their network, because %s: %s. Correct the zone or the VNet, or move or stop these guests in an earlier apply.", obstacle, labels))
		}
		if c.data != nil && !c.allowsLockout {
			objects.RefuseUnlessDestroyed(ctx, c.data, cutOff[obstacle], c.diags, report)
			continue
		}
		var labels []string
		for _, guest := range cutOff[obstacle] {
			labels = append(labels, guest.Label)
		}
		report(objects.JoinNames(labels), c.diags)
	}
}

// newObstacle returns what newly keeps one of a guest's VLANs from the switch, or "".
func newObstacle(guest *guestconfig.Config, isRunning bool, before, after netmodel.Network) string {
	for _, slot := range slices.Sorted(maps.Keys(guest.Current)) {
		if !guestconfig.NetworkSlots.Has(slot) {
			continue
		}
		port := guestnet.PortOf(guest.Current[slot])
		vlan, _ := strconv.Atoi(port.VLAN)
		if isRunning && netmodel.DeletesVLANDevices(before, after, port.Bridge, vlan) {
			return fmt.Sprintf("the devices for VLAN %d on %s are deleted with their VNet, and return only when a guest starts", vlan, port.Bridge)
		}
		if isRunning && netmodel.MovesSubnet(before, after, port.Bridge) {
			return "the deleted VNet " + port.Bridge + " keeps its gateway and its route while a guest runs on it"
		}
		for _, each := range append(netmodel.VLANsIn(port.Trunks), vlan) {
			if is := after.GuestPath(port.Bridge, each); !is.IsOpen() && before.GuestPath(port.Bridge, each).IsOpen() {
				return cmp.Or(is.Obstacle, port.Bridge+" is connected to no network card")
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
