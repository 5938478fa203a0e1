package pvelab

import (
	"errors"
	"fmt"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// MakeVLANAware makes the Linux bridges of a node VLAN-aware, as if that had been applied. Without that, they
// carry no trunks, and one without a port no VLAN at all.
func (f *Faults) MakeVLANAware(nodeName string) error {
	return f.withNode(nodeName, func(_ *Lab, n *node) error {
		for _, each := range n.network.byName {
			if each["type"] == "bridge" {
				each["bridge_vlan_aware"], each["bridge_vids"] = 1, "2-4094"
			}
		}
		return nil
	})
}

// checkVLANs fails for a guest's network device whose tag or trunks its bridge or VNet cannot carry. Without VLAN
// filtering, PVE builds a second bridge for a tag, on VLAN devices of the first one's ports. It never does so for a VNet.
func (l *Lab) checkVLANs(node string, nic map[string]string) error {
	name := nic["bridge"]
	if nic["tag"] == "" && nic["trunks"] == "" {
		return nil
	}
	if vnet := l.vnetsOn(node)[name]; vnet != nil {
		if vnet.boolean("vlanaware") {
			return nil
		}
		return fmt.Errorf("vm vlans are not allowed on vnet %s", name)
	}
	bridge := l.nodes[node].network.byName[name]
	switch {
	case bridge["type"] != "bridge", bridge["bridge_vlan_aware"] != nil:
		return nil
	case nic["trunks"] != "":
		return errors.New("vlan aware feature need to be enabled to use trunks")
	case len(bridge.list("bridge_ports")) == 0:
		return fmt.Errorf("no physical interface on bridge '%s'", name)
	}
	devices := []string{name + "v" + nic["tag"]}
	for _, port := range bridge.list("bridge_ports") {
		devices = append(devices, port+"."+nic["tag"])
	}
	for _, device := range devices {
		if len(device) >= ifnamsiz {
			return fmt.Errorf("the interface name %s is too long", device)
		}
	}
	return nil
}

// ifnamsiz is the size of the kernel's buffer for an interface's name.
const ifnamsiz = 16

// connectAtStart connects the network devices of a starting guest, or returns why it cannot. A container's interface
// whose link is down joins no bridge.
func (l *Lab) connectAtStart(g *guest) error {
	for _, key := range sortedKeys(g.conf) {
		if !guestconf.IsNet(key) {
			continue
		}
		nic := guestconf.ParseProps(g.conf[key], "")
		if err := l.checkVLANs(g.node, pluggedProps(g, nic)); err != nil {
			return err
		}
		l.plug(g, key, nic)
	}
	return nil
}

// pluggedProps returns the properties with which a guest's network device joins its bridge, or nil if it joins none.
func pluggedProps(g *guest, nic map[string]string) map[string]string {
	if g.kind != kindQemu && nic["link_down"] == "1" {
		return nil
	}
	return nic
}
