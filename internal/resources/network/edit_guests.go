package network

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// guestDevice is a network device of a guest, managed or not.
type guestDevice struct {
	guest  *guestconfig.Config
	bridge string
	// vlan and mtu are 0 if the device has none.
	vlan, mtu int
	trunks    string
	// gateways are those that PVE configures in the guest.
	gateways []string
	// isPending is set if the guest gets the device at its next start.
	isPending bool
}

// readGuests returns the devices on the bridges and VNets that stay, and share an interface with one that the edit changes.
func (e *networkEdit) readGuests(ctx context.Context, current, final layout) []guestDevice {
	var touched, bridges []string
	before, after := e.modelOf(ctx, current), e.modelOf(ctx, final)
	for _, name := range e.edited() {
		switch {
		case final[name] == nil || !e.affectsTraffic(name, current, final):
		case final.model().IsVLANAware(parentOf(final[name])): // A VLAN device on such a bridge takes nothing from its guests.
			touched = append(touched, name)
		default:
			touched = append(touched, final.model().Below(name)...)
		}
	}
	for name := range after {
		isTouched := slices.ContainsFunc(after.Below(name), func(lower string) bool { return slices.Contains(touched, lower) })
		if isTouched && before.IsBridge(name) {
			bridges = append(bridges, name)
		}
	}
	if len(bridges) == 0 {
		return nil
	}
	use := inuse.AttachedTo(bridges...)
	use.OnNode = func(node string) bool { return node == e.node }
	configs, err := use.Configs(ctx, e.data.Client)
	explain.AddWarningAs(e.diags, explain.UsersUnknown, "check which guests use the bridges of node "+e.node, err)
	var devices []guestDevice
	for _, config := range configs {
		if config.Current["template"] != "1" {
			devices = slices.Concat(devices, devicesOf(config, config.Current, false), devicesOf(config, config.Pending, true))
		}
	}
	return slices.DeleteFunc(devices, func(device guestDevice) bool { return !slices.Contains(bridges, device.bridge) })
}

func devicesOf(guest *guestconfig.Config, values map[string]string, isPending bool) []guestDevice {
	var devices []guestDevice
	for _, slot := range slices.Sorted(maps.Keys(values)) {
		number := func(name string) int {
			text, _ := settings.Prop{Name: name}.Get(values[slot])
			value, _ := strconv.Atoi(text)
			return value
		}
		isUnplugged := guest.Kind == guestconfig.KindContainer && number("link_down") == 1
		if port := guestnet.PortOf(values[slot]); guestconfig.NetworkSlots.Has(slot) && !isUnplugged {
			devices = append(devices, guestDevice{guest: guest, bridge: port.Bridge, vlan: number("tag"), mtu: number("mtu"), trunks: port.Trunks, gateways: gatewaysOf(values, slot), isPending: isPending})
		}
	}
	return devices
}

// gatewaysOf reads a container's device, or the cloud-init settings of a VM's.
func gatewaysOf(values map[string]string, slot string) []string {
	addressing := cmp.Or(values["ipconfig"+strings.TrimPrefix(slot, "net")], values[slot])
	ipv4, _ := settings.Prop{Name: "gw"}.Get(addressing)
	ipv6, _ := settings.Prop{Name: "gw6"}.Get(addressing)
	return []string{ipv4, ipv6}
}

// guestBridges returns the bridges that PVE builds for the VLANs of the devices.
func guestBridges(network netmodel.Network, devices []guestDevice) netmodel.Network {
	all := netmodel.Network{}
	for _, device := range devices {
		maps.Copy(all, network.GuestBridges(device.bridge, device.vlan))
	}
	return all
}

// isConnected reports whether a guest runs with a device, or may. The cluster's list is too old right after a stop.
func (e *networkEdit) isConnected(ctx context.Context, device guestDevice) bool {
	if device.isPending {
		return false
	}
	status, err := e.data.Client.Guests(device.guest.Kind).Status(ctx, e.node, device.guest.VMID)
	mayBeUp := err != nil && !apierrors.IsNotFound(err)
	return status.IsUp() || mayBeUp
}

// staying returns the labels of the guests that the plans so far do not destroy.
func (e *networkEdit) staying(guests []objects.User) []string {
	return networkInterface.ChangeOf(e.data, settings.Document{}, settings.Document{}, e.diags).Staying(guests)
}

// losesVLAN reports whether the device's bridge stops filtering its VLAN. A running guest's port stays in the bridge.
func (d guestDevice) losesVLAN(before, after netmodel.Network) bool {
	return d.vlan > 1 && before.IsVLANAware(d.bridge) && after.IsPlainBridge(d.bridge)
}

// mayChangeInRun reports whether this run may yet change or stop the guest of a device that loses its VLAN. If the
// guest's plan comes later and does neither, that plan fails.
func (e *networkEdit) mayChangeInRun(device guestDevice) bool {
	_, isMarked := device.guest.Marker()
	isUnchanged := guestnet.TaggedGuest{VMID: device.guest.VMID, Bridge: device.bridge}.RecordEndOfFiltering(e.data.Client.Facts)
	return isMarked && e.data.VMIDRange.Contains(device.guest.VMID) && !isUnchanged
}

// unfilteredBridges returns the bridges whose vlan_aware is known to be turned off.
func (e *networkEdit) unfilteredBridges(current, final layout) []string {
	before, after := current.model(), final.model()
	return slices.DeleteFunc(final.names(), func(bridge string) bool {
		isUnknown := settings.IsUnknown(settings.Field(e.planned[bridge].Values["bridge"], "vlan_aware"))
		return isUnknown || !before.IsVLANAware(bridge) || !after.IsPlainBridge(bridge)
	})
}

// checkEndOfFiltering calls [networkEdit.refuseUntaggedGuests] for the [networkEdit.unfilteredBridges].
func (e *networkEdit) checkEndOfFiltering(ctx context.Context, current, final layout) {
	bridges := e.unfilteredBridges(current, final)
	if len(bridges) == 0 {
		return
	}
	devices := slices.DeleteFunc(e.readGuests(ctx, current, final), func(device guestDevice) bool { return !slices.Contains(bridges, device.bridge) })
	e.refuseUntaggedGuests(ctx, current.model(), final.model(), devices)
}

// beginEndOfFiltering rejects the reload of a bridge to which the apply has already connected a guest with a VLAN.
// Later guests wait until end is called.
func (e *networkEdit) beginEndOfFiltering(bridge string) (end func()) {
	earlier, end := guestnet.NodeBridge{Node: e.node, Name: bridge}.BeginEndOfFiltering(e.data.Client.Facts)
	if len(earlier) > 0 && !e.diags.HasError() {
		summary, detail := guestnet.ExposureError(e.node, bridge, objects.JoinNames(earlier))
		e.diags.AddAttributeError(e.pathOf(bridge), summary, "The node's network was not changed. "+detail)
	}
	return end
}

// refuseUntaggedGuests rejects the end of VLAN filtering under a running guest with a VLAN.
func (e *networkEdit) refuseUntaggedGuests(ctx context.Context, before, after netmodel.Network, devices []guestDevice) {
	exposed := map[string][]string{}
	for _, device := range devices {
		if device.losesVLAN(before, after) && e.isConnected(ctx, device) && !e.mayChangeInRun(device) {
			exposed[device.bridge] = append(exposed[device.bridge], inuse.UserOf(device.guest).Label)
		}
	}
	for _, bridge := range slices.Sorted(maps.Keys(exposed)) {
		summary, detail := guestnet.ExposureError(e.node, bridge, objects.JoinNames(slices.Compact(exposed[bridge])))
		e.diags.AddAttributeError(e.pathOf(bridge), summary, detail)
	}
}

// guestEffect is what a change of a bridge does to some of its guests.
type guestEffect struct {
	summary string
	// what continues "These guests", and remedy is a sentence.
	what, remedy string
	// onlyIfConnected is set if a stopped guest is not affected.
	onlyIfConnected bool
}

const (
	guestsAreCutOff   = "Guests lose their network on a changed bridge"
	guestsNeedRestart = "Guests need a restart after the change of their bridge"
	guestsAreUntagged = "Running guests land in the untagged network of a changed bridge"
)

// warnOfGuests names the guests that the edit affects, with what they need afterwards.
func (e *networkEdit) warnOfGuests(ctx context.Context, before, after netmodel.Network, devices []guestDevice) {
	if e.diags.HasError() {
		return
	}
	type group struct {
		bridge string
		guestEffect
	}
	var order []group
	affected := map[group][]objects.User{}
	for _, device := range devices {
		if e.isPlannedToLeave(device) {
			continue
		}
		e.noteOldVLANDevice(ctx, device, before, after)
		effects := []guestEffect{
			device.effectOnPath(before, after), device.effectOnFiltering(before, after), device.effectOnVLANDevice(before, after), device.effectOnMTU(before, after),
			device.effectOnGateway(before, after),
		}
		for _, effect := range effects {
			if effect.summary == "" {
				continue
			}
			if effect.onlyIfConnected && !e.isConnected(ctx, device) {
				continue
			}
			key := group{device.bridge, effect}
			if affected[key] == nil {
				order = append(order, key)
			}
			affected[key] = append(affected[key], inuse.UserOf(device.guest))
		}
	}
	for _, each := range order {
		if guests := e.staying(affected[each]); len(guests) > 0 {
			e.diags.AddWarning(each.summary, fmt.Sprintf("These guests on %s of node %s %s: %s. %s\n\nIgnore those that this plan also changes accordingly.",
				each.bridge, e.node, each.what, objects.JoinNames(guests), each.remedy))
		}
	}
}

// isPlannedToLeave reports whether an earlier plan of the run takes the guest of a device off its bridge.
func (e *networkEdit) isPlannedToLeave(device guestDevice) bool {
	outlook := e.data.Run().Guest(device.guest.VMID).Outlook
	return outlook != nil && outlook.Ends(run.Tie{References: []run.Reference{{Device: inuse.Network, Name: device.bridge}}, IsOfNode: true})
}

// noteOldVLANDevice tells the later plans of a running guest that its bridge becomes VLAN-aware under it.
func (e *networkEdit) noteOldVLANDevice(ctx context.Context, d guestDevice, before, after netmodel.Network) {
	if d.effectOnVLANDevice(before, after).summary == "" || !after.IsVLANAware(d.bridge) {
		return
	}
	if status, err := e.data.Client.Guests(d.guest.Kind).Status(ctx, e.node, d.guest.VMID); err == nil && status.IsUp() {
		old := guestnet.OldVLANDevice{Node: e.node, Bridge: d.bridge, VMID: d.guest.VMID}
		old.Note(e.data.Client, status, before.Ports(d.bridge)[0])
	}
}

// effectOnPath compares where the traffic of a device goes when its guest starts.
func (d guestDevice) effectOnPath(before, after netmodel.Network) guestEffect {
	lacksVLANs := func(n netmodel.Network) bool {
		if !n.IsPlainBridge(d.bridge) {
			return false
		}
		lacksPortForVLAN := d.vlan != 0 && len(n.Ports(d.bridge)) == 0
		return d.trunks != "" || lacksPortForVLAN
	}
	if lacksVLANs(after) && !lacksVLANs(before) {
		return guestEffect{summary: guestsAreCutOff, what: "cannot start any more", remedy: "Their trunks need a VLAN-aware bridge, and their vlan needs that or a port. Remove these settings, or keep the bridge as it is."}
	}
	if before[d.bridge]["autostart"] == "1" && after[d.bridge]["autostart"] != "1" {
		return guestEffect{summary: guestsAreCutOff, what: "cannot start after the node's next reboot, which does not create the bridge", remedy: "While one of them runs, the bridge gets no other change either. Give them another bridge, or keep autostart."}
	}
	for _, vlan := range append([]int{d.vlan}, netmodel.VLANsIn(d.trunks)...) {
		switch was, is := before.GuestPath(d.bridge, vlan), after.GuestPath(d.bridge, vlan); {
		case !was.IsOpen():
		case !is.IsOpen():
			cause := cmp.Or(is.Obstacle, d.bridge+" is connected to no network card")
			return guestEffect{summary: guestsAreCutOff, what: "no longer reach the switch, because " + cause, remedy: "Give them another VLAN or bridge, or correct the node's network."}
		case was.VLAN != is.VLAN:
			return guestEffect{summary: guestsAreCutOff, what: "move from " + vlanName(was.VLAN) + " to " + vlanName(is.VLAN) + " of the switch", remedy: "Check that their addresses belong there."}
		}
	}
	return guestEffect{}
}

func vlanName(vlan int) string {
	if vlan == 0 {
		return "the untagged network"
	}
	return "VLAN " + strconv.Itoa(vlan)
}

// effectOnFiltering reports the guests that [networkEdit.refuseUntaggedGuests] has left to their own plans, which the
// run may lack.
func (d guestDevice) effectOnFiltering(before, after netmodel.Network) guestEffect {
	if !d.losesVLAN(before, after) {
		return guestEffect{}
	}
	return guestEffect{
		summary: guestsAreUntagged, what: "lose their VLAN with the reload", onlyIfConnected: true,
		remedy: "A guest that needs a VLAN has to start, or get its new VLAN, after the reload, or the apply fails: name this resource in its depends_on, or stop it in an earlier apply.",
	}
}

// effectOnVLANDevice reports that the VLAN device which PVE has created for a guest no longer fits. A stop does not remove it.
func (d guestDevice) effectOnVLANDevice(before, after netmodel.Network) guestEffect {
	ports := before.Ports(d.bridge)
	if d.vlan == 0 || !before.IsPlainBridge(d.bridge) || len(ports) == 0 {
		return guestEffect{}
	}
	remedy := "Reboot the node after the apply. Or stop these guests, delete the VLAN devices that Proxmox VE has created for them with `ip link delete " + ports[0] + ".<vlan>`, and start them again."
	switch {
	case after.IsVLANAware(d.bridge):
		return guestEffect{summary: guestsAreCutOff, what: "have no network after their next start, and neither has a new guest in their VLAN", remedy: remedy}
	case len(after.Ports(d.bridge)) > 0 && !slices.Equal(ports, after.Ports(d.bridge)):
		return guestEffect{summary: guestsAreCutOff, what: "stay on " + strings.Join(ports, " and ") + " with their VLAN, and do not get the new ports", remedy: remedy}
	}
	return guestEffect{}
}

// effectOnMTU compares the MTU of a device with that of its bridge. An mtu of 1 is that of the bridge.
func (d guestDevice) effectOnMTU(before, after netmodel.Network) guestEffect {
	was, is := before.MTU(d.bridge), after.MTU(d.bridge)
	switch {
	case d.mtu > is && d.mtu <= was:
		return guestEffect{summary: guestsAreCutOff, what: fmt.Sprintf("lose their large packets and cannot start any more, because their mtu exceeds %d", is), remedy: "Lower their mtu, or keep that of the bridge."}
	case d.mtu <= 1 && is != was:
		return guestEffect{summary: guestsNeedRestart, what: fmt.Sprintf("keep their MTU while the bridge's changes from %d to %d", was, is), remedy: "Stop and start them after the apply.", onlyIfConnected: true}
	}
	return guestEffect{}
}

// effectOnGateway reports that a bridge loses an address through which a guest routes. On a bridge without a way to the
// switch, every guest does.
func (d guestDevice) effectOnGateway(before, after netmodel.Network) guestEffect {
	for _, address := range before.LostAddresses(after, d.bridge) {
		if slices.Contains(d.gateways, address) || len(before.Ports(d.bridge)) == 0 {
			return guestEffect{summary: guestsAreCutOff, what: "lose " + address + " as their gateway", remedy: "Give them another gateway, or keep that address."}
		}
	}
	return guestEffect{}
}
