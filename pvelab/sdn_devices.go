package pvelab

import (
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/formats"
)

// sdnDevices is what a reload creates on a node for the applied SDN. The API lists none of it.
type sdnDevices struct {
	// ports are the VLAN devices that the SDN has put into a bridge, with that bridge.
	ports map[string]string
	// uplinks has, by VNet, the bridge in which its frames meet those of the switch.
	uplinks map[string]string
	// addresses are the gateways of the subnets in simple zones.
	addresses []netip.Prefix
	// serviceBridges filter by the tags of 802.1ad, and treat frames with an ordinary tag as untagged.
	serviceBridges []string
}

// generateSDN returns the devices of a node's VNets. PVE fits them to the bridges that the kernel has before the reload.
// The lab has none for Open vSwitch, VXLAN and EVPN.
func (n *node) generateSDN(kernel interfaces) sdnDevices {
	d := sdnDevices{ports: map[string]string{}, uplinks: map[string]string{}}
	for id, vnet := range n.lab.vnetsOn(n.name) {
		zone := n.lab.runningSDN(zonesFile).byID[vnet.str("zone")]
		bridge := kernel.byName[zone.str("bridge")]
		switch {
		case zone["type"] == "simple" && !zone.boolean("dedicated-vrf"):
			d.addresses = append(d.addresses, n.lab.gatewaysOf(id)...)
		case bridge["type"] != "bridge":
		case zone["type"] == "vlan":
			d.addVLAN(id, vnet.str("tag"), zone.str("bridge"), bridge)
		case zone["type"] == "qinq":
			d.addServiceVLAN(vnet.str("zone"), zone, bridge)
		}
	}
	return d
}

// addVLAN connects a VNet to a VLAN device of its bridge, or through a second bridge to one of each port.
func (d *sdnDevices) addVLAN(vnet, tag, name string, bridge iface) {
	if bridge["bridge_vlan_aware"] != nil {
		d.ports[name+"."+tag], d.uplinks[vnet] = vnet, vnet
		return
	}
	d.uplinks[vnet] = name + "v" + tag
	for _, port := range bridge.list("bridge_ports") {
		d.ports[port+"."+tag] = d.uplinks[vnet]
	}
}

// addServiceVLAN gives the bridge of a QinQ zone its outer VLAN. A device for 802.1ad takes no frame with an ordinary tag.
func (d *sdnDevices) addServiceVLAN(id string, zone params, bridge iface) {
	isAware, ports := bridge["bridge_vlan_aware"] != nil, bridge.list("bridge_ports")
	switch is8021ad := zone["vlan-protocol"] == "802.1ad"; {
	case isAware:
		d.ports[zone.str("bridge")+"."+zone.str("tag")] = "z_" + id
		if is8021ad {
			d.serviceBridges = append(d.serviceBridges, zone.str("bridge"))
		}
	case len(ports) > 0 && !is8021ad:
		d.ports[ports[0]+"."+zone.str("tag")] = "z_" + id
	}
}

// gatewaysOf returns the gateways of a VNet's applied subnets, each with its subnet's prefix length.
func (l *Lab) gatewaysOf(vnet string) (gateways []netip.Prefix) {
	for id, subnet := range l.runningSDN(subnetsFile).byID {
		_, mask, _ := strings.Cut(formats.SubnetCIDR(id), "/")
		if gateway, err := netip.ParsePrefix(subnet.str("gateway") + "/" + mask); err == nil && subnet["vnet"] == vnet {
			gateways = append(gateways, gateway)
		}
	}
	return gateways
}

// filtersOrdinaryTags reports whether a bridge can connect a guest to a VLAN of the switch.
func (d sdnDevices) filtersOrdinaryTags(bridge string) bool {
	return !slices.Contains(d.serviceBridges, bridge)
}
