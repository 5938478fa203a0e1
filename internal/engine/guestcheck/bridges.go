package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// canUseBridge rejects a bridge that the token is not allowed to use. PVE omits such bridges from its list.
func canUseBridge(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, bridge string) bool {
	use := tfbase.Use{
		Capability: c.Kind.Capability("create"), Action: "attach the " + c.Kind.String() + " to " + bridge, Scope: privileges.Scope{"bridge": {bridge}},
		Skip: func(need privileges.Need) bool { return need.Object() != "bridge" },
	}
	return use.Check(ctx, c.Client, &f.Diagnostics)
}

// newBridges returns each bridge that a network device is newly attached to, with the attribute that names the bridge.
// It rejects a new device without a bridge.
func newBridges(c *guestplan.Change, f *guestplan.Findings) map[string]path.Path {
	wanted := map[string]path.Path{}
	prior := c.State.Network()
	inherited, seen := settings.Entries(settings.Fields(c.Actual)["network"]), !c.Creates() || c.Actual != nil || !c.Kind.Clones(c.Config)
	if !c.Creates() && c.Actual != nil {
		prior = inherited
	}
	for slot, device := range c.Elements("network") {
		bridge, here := device["bridge"], settings.At("network").AtMapKey(slot).AtName("bridge")
		_, given := inherited[slot]
		isInTemplate := c.Kind.OnlyTemplates && !settings.IsNull(prior[slot]) // A template has no devices attribute.
		exists := given || c.Device(slot) != "" || isInTemplate
		isNew := seen && !exists && !c.Unfinished()
		switch {
		case settings.IsKnown(bridge) && !bridge.Equal(settings.Fields(prior[slot])["bridge"]):
			wanted[settings.TextOf(bridge)] = here
		case !isNew || !settings.IsNull(bridge):
		case c.Defaults.Bridge != "":
			wanted[c.Defaults.Bridge] = here
		default:
			f.AddAttributeError(here, "Cannot add the network device "+slot+": it needs a bridge", "Set bridge, or the provider's defaults.bridge.")
		}
	}
	for _, r := range c.Reverts().Changed() {
		if r.Row.Name == "bridge" && settings.IsKnown(r.Result) {
			wanted[settings.TextOf(r.Result)] = r.At
		}
	}
	return wanted
}

// movedBridges returns the bridges that a migrating guest needs on the target node. Only a stopped
// guest can switch to other bridges as it migrates.
func movedBridges(c *guestplan.Change) map[string]path.Path {
	wanted := map[string]path.Path{}
	if !c.Moves() {
		return wanted
	}
	configured := c.Config.Network()
	for key, device := range c.State.Devices() {
		slot, isNIC := c.Kind.Network.Slots.SlotOf(key, settings.TextOf(device))
		bridge, _ := settings.Prop{Name: "bridge"}.Get(settings.TextOf(device))
		given := settings.Fields(configured[slot])["bridge"]
		stays := settings.IsNull(given) || settings.TextOf(given) == bridge || c.State.Status() == guests.PowerRunning
		if isNIC && bridge != "" && stays {
			wanted[bridge] = settings.At("node")
		}
	}
	return wanted
}

// checkBridges checks that the bridges exist on the guest's node, and are active.
func checkBridges(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, wanted map[string]path.Path) {
	if len(wanted) == 0 {
		return
	}
	bridges, err := c.Client.View.Bridges(ctx, c.Node)
	if err != nil {
		ExplainNode(ctx, c, f, forecast.Bridge, err)
		return
	}
	var all []string
	for _, each := range bridges {
		all = append(all, each.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		bridge, listed := bridges.Lookup(name)
		if bridge.IsUsable() || isInUse(ctx, c, name, guestnet.NeedsBridge) {
			continue
		}
		switch {
		case listed:
			rejectInactiveBridge(ctx, c, f, name, wanted[name])
		case isVNet(ctx, c, name):
			clustercheck.ReportMissing(ctx, c.Client, forecast.Bridge, wanted[name], fmt.Sprintf("VNet %q is not applied on node %s", name, c.Node), applyVNet, &f.Diagnostics)
		case canUseBridge(ctx, c, f, name):
			clustercheck.ReportMissing(ctx, c.Client, forecast.Bridge, wanted[name], fmt.Sprintf("There is no bridge %q on node %s", name, c.Node),
				"The token can use these bridges on that node: "+cmp.Or(strings.Join(all, ", "), "none")+". "+unlistedBridges, &f.Diagnostics)
		}
	}
}

const unlistedBridges = "Proxmox VE lists no VNet on which the token lacks SDN.Use, and no bridge from /etc/network/interfaces.d, although guests can use the latter."

const applyVNet = "A VNet exists on a node once the SDN is applied, if the nodes of its zone include that node. " +
	"Add a proxmox_sdn_apply and name it in the guest's depends_on, or use Apply under Datacenter > SDN."

// isVNet reports whether the SDN's configuration has a VNet, applied or not, that the token can see.
func isVNet(ctx context.Context, c *guestplan.Change, name string) bool {
	vnets, _ := c.Client.View.List(ctx, proxmox.VNetsPath, nil, nil) // It only chooses the advice.
	return slices.ContainsFunc(vnets, func(vnet proxmox.Object) bool { return vnet["vnet"] == name })
}

// rejectInactiveBridge rejects a bridge that is in the node's network configuration but not active, if the guest is
// certain to run after the apply.
func rejectInactiveBridge(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, name string, at path.Path) {
	if c.After().Up != predict.Yes {
		return
	}
	clustercheck.ReportMissing(ctx, c.Client, forecast.Bridge, at, fmt.Sprintf("Bridge %q is not active on node %s", name, c.Node),
		fmt.Sprintf("The %s cannot run with it. Under System > Network of the node, give the bridge Autostart and use Apply Configuration, or choose another bridge.", c.Kind), &f.Diagnostics)
}

// Bridges checks that each new network device has a bridge, and that the node has the bridges that the guest needs,
// with their VLANs.
func Bridges(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if bridges := newBridges(c, f); c.Node != "" {
		maps.Copy(bridges, movedBridges(c))
		checkBridges(ctx, c, f, bridges)
		checkBridgesAtStart(ctx, c, f, bridges)
		checkVLANs(ctx, c, f)
		warnOfOldVLANDevices(ctx, c, f)
	}
}

// startsFromScratch reports whether the apply starts a guest that is new, recreated or stopped.
func startsFromScratch(c *guestplan.Change) bool {
	isDown := c.Creates() || c.Recreates() || c.State.Status() == guests.PowerStopped
	return isDown && c.After().Up == predict.Yes
}

// checkBridgesAtStart checks the bridges of a guest that the apply starts, such as inherited bridges. It skips the
// bridges in the argument checked.
func checkBridgesAtStart(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, checked map[string]path.Path) {
	if !startsFromScratch(c) {
		return
	}
	devices := c.After().Wanted
	for _, slot := range devices.Keys(guestconfig.NetworkSlots) {
		name, isKnown := devices.Get(slot).Property("bridge")
		if _, isChecked := checked[name]; isChecked || !isKnown || name == "" {
			continue
		}
		bridges, err := c.Client.View.Bridges(ctx, c.Node)
		bridge, listed := bridges.Lookup(name)
		at := settings.At("network").AtMapKey(slot).AtName("bridge")
		switch {
		case err != nil: // If the bridges cannot be listed, PVE checks them when the guest starts.
		case bridge.IsUsable(), isInUse(ctx, c, name, guestnet.NeedsBridge):
		case listed:
			rejectInactiveBridge(ctx, c, f, name, at)
		case !c.Creates(), f.HasError(): // An earlier error may be a missing privilege, which would also hide the bridge from the list.
		case isVNet(ctx, c, name):
			f.MayNotRun(forecast.Bridge.Finds(at, "A guest may not start: an inherited VNet is not applied",
				fmt.Sprintf("%s of %s inherits the VNet %s, which node %s does not list. %s", slot, plannedName(c), name, c.Node, applyVNet)))
		default:
			f.MayNotRun(forecast.Bridge.Finds(at, "A guest may not start: an inherited bridge is missing",
				fmt.Sprintf("%s of %s inherits the bridge %s, which node %s does not list. Set the bridge of network.%[1]s to one that the node has. "+
					"If this apply creates %[3]s, name its resource in depends_on. "+
					"Proxmox VE does not list a bridge from /etc/network/interfaces.d, although guests can use it.", slot, plannedName(c), name, c.Node)))
		}
	}
}

// isInUse reports whether the guest, or the old guest that it replaces, already runs on the node with this bridge, and
// with at least the VLAN features that the argument need specifies. That is better evidence than the node's list of
// bridges, which shows only what is in /etc/network/interfaces.
func isInUse(ctx context.Context, c *guestplan.Change, bridge string, need guestnet.Need) bool {
	if guestnet.HasWorked(c.Client.Facts, c.Node, bridge, need) {
		return true
	}
	return slices.ContainsFunc(runningDevices(ctx, c), func(device string) bool {
		port := guestnet.PortOf(device)
		return port.Bridge == bridge && port.Need() >= need
	})
}

// runningDevices returns the network devices of the guest, or of the old guest that it replaces, if that guest is
// running on the node.
func runningDevices(ctx context.Context, c *guestplan.Change) (devices []string) {
	if !c.Creates() {
		if !guests.WasSeenUp(c.State) || c.State.Node() != c.Node {
			return nil
		}
		current := c.Before().Current
		for _, slot := range current.Keys(guestconfig.NetworkSlots) {
			devices = append(devices, current.Get(slot).Text)
		}
		return devices
	}
	old := runningPredecessor(ctx, c)
	if old == nil || old.Node != c.Node {
		return nil
	}
	for slot, device := range old.Current {
		if guestconfig.NetworkSlots.Has(slot) {
			devices = append(devices, device)
		}
	}
	return devices
}

// runningPredecessor returns the configuration of the running guest that a new guest replaces, or nil. With
// create_before_destroy, the plan that the CLI repeats during the apply does not learn the old guest's VMID, so the old
// guest is then looked up by its name.
func runningPredecessor(ctx context.Context, c *guestplan.Change) *guestconfig.Config {
	if c.OldVMID() != 0 {
		if !c.Data.Run().Guest(c.OldVMID()).WasUp {
			return nil
		}
		return c.OldGuest(ctx)
	}
	name := c.Config.Text(c.Kind.NameAttribute)
	// If the guests cannot be listed, no old guest is found, and the caller reports the bridge.
	listed, _ := c.Client.View.Inventory(proxmox.IgnoringNewGuests(ctx))
	for other := range listed.MayBeNamed(name) {
		reported, _ := other.Reported()
		isNamesake := other.Type == string(c.Kind.Kind) && reported.Name == name
		if isNamesake && other.Node == c.Node && reported.Status == guests.PowerRunning {
			config, _ := c.Client.View.GuestConfig(ctx, c.Kind.Kind, other.Node, other.VMID)
			return config
		}
	}
	return nil
}
