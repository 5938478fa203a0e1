package pvelab

import (
	"fmt"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/textdiff"
)

// fileHeader is a stand-in for the comment that PVE writes at the top of the file.
var fileHeader = []string{"# network interface settings", "# This file is generated.", ""}

// lines returns the lines of /etc/network/interfaces.
func (i interfaces) lines() []string {
	var out []string
	if i.generated {
		out = append(out, fileHeader...)
	}
	out = append(out, "auto lo", "iface lo inet loopback", "")
	for _, name := range i.order {
		out = append(out, i.byName[name].stanzas(name, i.firstAddresses[name])...)
	}
	for _, line := range i.looseLines {
		out = append(out, "\t"+line)
	}
	return append(out, "source /etc/network/interfaces.d/*")
}

// stanzas returns an interface's lines, one stanza per address family. The first stanza has the
// options and the comments. firstAddress is set if the stanzas were written by hand, with two addresses.
func (f iface) stanzas(name, firstAddress string) []string {
	var out []string
	if f["autostart"] == 1 {
		out = append(out, "auto "+name)
	}
	families, _ := f["families"].([]string)
	if families == nil {
		families = []string{"inet"}
	}
	for n, family := range families {
		suffix := strings.TrimPrefix(family, "inet")
		out = append(out, fmt.Sprintf("iface %s %s %s", name, family, orDefault(f.text("method"+suffix), "manual")))
		if n == 0 && firstAddress != "" {
			out = append(out, "\taddress "+firstAddress)
		} else if address := f.text("address" + suffix); address != "" {
			out = append(out, "\taddress "+address+"/"+f.text("netmask"+suffix))
		}
		isSecondByHand := n > 0 && family == "inet" && firstAddress != ""
		if gateway := f.text("gateway" + suffix); gateway != "" && !isSecondByHand {
			out = append(out, "\tgateway "+gateway)
		}
		if n == 0 {
			out = append(out, f.options(name)...)
		}
		unparsed, _ := f["options"+suffix].([]string)
		for _, line := range unparsed {
			out = append(out, "\t"+line)
		}
		if n == 0 {
			for comment := range strings.Lines(f.text("comments")) {
				out = append(out, "#"+strings.TrimSuffix(comment, "\n"))
			}
		}
		out = append(out, "")
	}
	return out
}

// options returns an interface's option lines in PVE's order.
func (f iface) options(name string) []string {
	var out []string
	add := func(option, value string) {
		if value != "" {
			out = append(out, "\t"+option+" "+value)
		}
	}
	add("vrf", f.text("vrf"))
	add("ip-forward", map[string]string{"0": "off", "1": "on"}[f.text("ip-forward")])
	switch {
	case f["ovs_type"] != nil:
		for _, key := range words("ovs_bonds ovs_type ovs_bridge ovs_ports") {
			add(key, f.text(key))
		}
		add("ovs_mtu", f.text("mtu"))
		add("ovs_options", f.writtenOVSOptions())
		return out
	case f["type"] == "bridge":
		add("bridge-ports", orDefault(f.text("bridge_ports"), "none"))
		add("bridge-stp", f.text("bridge_stp"))
		add("bridge-fd", f.text("bridge_fd"))
		if f["bridge_vlan_aware"] != nil {
			add("bridge-vlan-aware", "yes")
			add("bridge-vids", f.text("bridge_vids"))
		}
	case f["slaves"] != nil:
		add("bond-slaves", orDefault(f.text("slaves"), "none"))
		for _, key := range words("bond_miimon bond_mode bond_xmit_hash_policy bond-primary") {
			add(strings.ReplaceAll(key, "_", "-"), f.text(key))
		}
	}
	add("mtu", f.text("mtu"))
	if !strings.Contains(name, ".") { // A dotted name implies both the ID and the raw device.
		if !vlanNameRE.MatchString(name) {
			add("vlan-id", f.text("vlan-id"))
		}
		add("vlan-raw-device", f.text("vlan-raw-device"))
	}
	return out
}

// diff returns the unified diff between the current and the pending file, or "" if they are equal.
func (n *node) diff() string {
	if n.pendingNetwork == nil {
		return ""
	}
	changes := textdiff.Hunks(n.network.lines(), n.pendingNetwork.lines())
	if changes == "" {
		return ""
	}
	return "--- /etc/network/interfaces\n+++ /etc/network/interfaces.new\n" + changes
}
