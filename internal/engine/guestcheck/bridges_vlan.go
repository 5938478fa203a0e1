package guestcheck

import (
	"context"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// checkVLANs reports the network devices whose bridge cannot carry their vlan or trunks, whether these are configured
// or inherited. PVE stores such a device, and then fails to start the guest. In a running VM, PVE disconnects the
// device before the change fails.
func checkVLANs(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	after := c.After()
	for _, slot := range after.Wanted.Keys(guestconfig.NetworkSlots) {
		port := pluggedPort(c, after.Wanted.Get(slot))
		isUnchanged := !c.Creates() && !c.Moves() && port == pluggedPort(c, c.Before().Wanted.Get(slot))
		if port.Need() == guestnet.NeedsBridge || (isUnchanged && !startsFromScratch(c)) {
			continue
		}
		// If the bridges cannot be listed, PVE checks them when the guest starts.
		bridges, _ := c.Client.View.Bridges(ctx, c.Node)
		bridge, isListed := bridges.Lookup(port.Bridge)
		if !isListed {
			continue
		}
		attribute, cause := whyCannotCarry(bridge, port)
		if cause == "" && bridge.Type != "vnet" {
			checkVLANPath(ctx, c, f, slot, port, isUnchanged)
		}
		if cause == "" || isInUse(ctx, c, port.Bridge, port.Need()) {
			continue
		}
		at := settings.At("network").AtMapKey(slot).AtName(attribute)
		detail := fmt.Sprintf("%s of %s is on %s of node %s, which %s", slot, plannedName(c), port.Bridge, c.Node, cause)
		switch {
		case after.Up == predict.No:
			f.AddAttributeWarning(at, "A guest cannot be started: its bridge cannot carry its VLANs", detail)
		// The same run may change the bridge while the guest is built, and the CLI may plan that change after the
		// guest.
		case c.Creates() || c.Recreates():
			f.MayNotRun(forecast.Bridge.Finds(at, "A guest may not start: its bridge cannot carry its VLANs", detail))
		default:
			f.Forecast(forecast.Bridge.Finds(at, fmt.Sprintf("%s cannot carry the %s of %s", port.Bridge, attribute, slot),
				"Proxmox VE would not connect the network device, or start the guest with it. "+detail))
		}
	}
}

// warnOfOldVLANDevices warns of the restart of a guest whose bridge has become VLAN-aware while it was running.
func warnOfOldVLANDevices(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() || c.Moves() {
		return
	}
	after := c.After()
	if after.GoesDown == predict.No || after.Up == predict.No {
		return
	}
	for _, slot := range after.Wanted.Keys(guestconfig.NetworkSlots) {
		port := pluggedPort(c, after.Wanted.Get(slot))
		if port.VLAN == "" || port != pluggedPort(c, c.Before().Current.Get(slot)) {
			continue
		}
		card := guestnet.OldVLANDevice{Node: c.Node, Bridge: port.Bridge, VMID: c.State.VMID()}.Port(ctx, c.Client, c.Kind.Kind)
		if card == "" {
			continue
		}
		bridges, _ := c.Client.View.Bridges(ctx, c.Node)
		if bridge, _ := bridges.Lookup(port.Bridge); bridge.VLANAware {
			f.AddAttributeWarning(settings.At("network").AtMapKey(slot), "Guests lose their network when they restart on a changed bridge",
				fmt.Sprintf("%s of %s has no network after the restart. Reboot node %s first. Or stop the guests in VLAN %s of %s, run `ip link delete %s.%[4]s` on the node, and start them again. "+
					"%[5]s has become VLAN-aware while the guest was running, and that old VLAN device takes the traffic.", slot, plannedName(c), c.Node, port.VLAN, port.Bridge, card))
		}
	}
}

// KeptVLANs rejects a guest that keeps running with its VLAN on a bridge whose vlan_aware the same run turns off.
func KeptVLANs(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || !c.UpdatesInPlace() || c.Moves() {
		return
	}
	before, after := c.Before(), c.After()
	if before.Up != predict.Yes || after.GoesDown != predict.No {
		return
	}
	for _, slot := range before.Current.Keys(guestconfig.NetworkSlots) {
		port := pluggedPort(c, before.Current.Get(slot))
		keepsVLAN := port.VLAN != "" && port.VLAN != "1" && staysPlugged(c, before.Current.Get(slot), after.Current.Get(slot))
		guest := guestnet.TaggedGuest{VMID: before.VMID, Bridge: port.Bridge}
		if !keepsVLAN || !guest.RecordUnchanged(c.Client.Facts) {
			continue
		}
		summary, detail := guestnet.ExposureError(before.Node, port.Bridge, plannedName(c))
		// Unknown values can hide from the plan that the guest stays, so the apply may have changed the bridge by now.
		if network, err := c.Client.View.NetworkConfig(ctx, before.Node); err == nil && netmodel.Of(network).IsPlainBridge(port.Bridge) {
			summary = "A running guest is in the untagged network of " + port.Bridge
			detail = fmt.Sprintf("%s of node %s is no longer VLAN-aware, so it ignores the VLAN of %s. Stop and start the guest, "+
				"which gives it its VLAN again, and then repeat the apply.", port.Bridge, before.Node, plannedName(c))
		}
		f.AddAttributeError(settings.At("network").AtMapKey(slot), summary, detail)
	}
}

// ConnectedVLANs keeps an apply from connecting a guest with a VLAN just before its bridge stops being VLAN-aware.
func ConnectedVLANs(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	after := c.After()
	if after.Up == predict.No {
		return
	}
	for _, slot := range after.Current.Keys(guestconfig.NetworkSlots) {
		if port := pluggedPort(c, after.Current.Get(slot)); port.VLAN != "" && port.VLAN != "1" {
			err := guestnet.NodeBridge{Node: c.Plan.Node(), Name: port.Bridge}.Connect(ctx, c.Client.Facts, plannedName(c))
			explain.AddError(&f.Diagnostics, "wait for the reload of bridge "+port.Bridge, err)
		}
	}
}

// staysPlugged reports whether a network device is known to keep the settings whose change makes PVE connect it again.
func staysPlugged(c *guestplan.Change, before, after predict.Value) bool {
	hadFirewall, _ := before.Property("firewall")
	hasFirewall, isKnown := after.Property("firewall")
	keepsFirewall := isKnown && (hadFirewall == "1") == (hasFirewall == "1")
	return keepsFirewall && pluggedPort(c, before) == pluggedPort(c, after)
}

// pluggedPort returns the known bridge and VLANs of a network device. They are empty for a container's interface whose
// link is or may be down, because PVE does not connect such an interface.
func pluggedPort(c *guestplan.Change, device predict.Value) guestnet.Port {
	isDown, isKnown := device.Property("link_down")
	if c.Kind.Kind == guestconfig.KindContainer && (isDown == "1" || !isKnown) {
		return guestnet.Port{}
	}
	bridge, _ := device.Property("bridge")
	vlan, _ := device.Property("tag")
	trunks, _ := device.Property("trunks")
	return guestnet.Port{Bridge: bridge, VLAN: vlan, Trunks: trunks}
}

// whyCannotCarry returns the attribute, vlan or trunks, that a bridge cannot carry, and a text with the cause and the
// remedy. Both are "" if the bridge can carry the port's VLANs.
func whyCannotCarry(bridge proxmox.Interface, port guestnet.Port) (attribute, cause string) {
	attribute, removal := "vlan", "vlan = 0"
	if port.Need() == guestnet.NeedsTrunks {
		attribute, removal = "trunks", "trunks = []"
	}
	const inSameApply = " If this apply changes it, refer to its resource, or name that in depends_on."
	switch {
	case bridge.VLANAware:
		return "", ""
	case bridge.Type == "vnet":
		return attribute, fmt.Sprintf("is a VNet that is not VLAN-aware. A VNet adds its own tag, so set %s, or make the VNet VLAN-aware.%s", removal, inSameApply)
	case bridge.Type != "bridge": // Open vSwitch carries all VLANs.
		return "", ""
	case attribute == "trunks":
		return attribute, fmt.Sprintf("is not VLAN-aware. Make the bridge VLAN-aware, or set %s.%s", removal, inSameApply)
	case bridge.Ports == "":
		return attribute, fmt.Sprintf("is not VLAN-aware and has no port. Make the bridge VLAN-aware, or set %s.%s", removal, inSameApply)
	}
	if name := longVLANDevice(bridge, port.VLAN); name != "" {
		return attribute, fmt.Sprintf("is not VLAN-aware. It would need a device %s, whose name has more than %d characters. Make the bridge VLAN-aware, or set %s.%s",
			name, maxInterfaceName, removal, inSameApply)
	}
	return "", ""
}

// maxInterfaceName is the maximum length of an interface name in Linux.
const maxInterfaceName = 15

// longVLANDevice returns the name of a device that PVE needs for a VLAN on a bridge that is not VLAN-aware, if the name
// is too long for Linux. Otherwise it returns "". For example, a USB adapter's name such as enx00e04c680001 leaves no
// room for a VLAN tag.
func longVLANDevice(bridge proxmox.Interface, vlan string) string {
	names := []string{bridge.Name + "v" + vlan}
	for port := range strings.FieldsSeq(bridge.Ports) {
		names = append(names, port+"."+vlan)
	}
	for _, name := range names {
		if len(name) > maxInterfaceName {
			return name
		}
	}
	return ""
}
