package network

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// PVE validates the whole file at each write of one interface. This file has its rules, and finds an
// order of writes that passes them.

// layout has interfaces by name, as [decodeInterface] returns them. In a set of changes, nil is a deletion.
type layout map[string]proxmox.Object

// layoutOf returns the interfaces of a read. The result is shared and must not be modified.
func layoutOf(network proxmox.NetworkConfig) layout {
	return proxmox.Derive(network.Listing(), "layout", func(interfaces []proxmox.Object) layout {
		all, pending := make(layout, len(interfaces)), pendingChanges(network)
		for _, each := range interfaces {
			all[each["iface"]] = decodeInterface(network, pending, each)
		}
		return all
	})
}

func (l layout) names() []string { return slices.Sorted(maps.Keys(l)) }

func (l layout) model() netmodel.Network { return netmodel.Network(l) }

// with returns the layout after some changes.
func (l layout) with(changes layout) layout {
	after := maps.Clone(l)
	maps.Copy(after, changes)
	maps.DeleteFunc(after, func(_ string, each proxmox.Object) bool { return each == nil })
	return after
}

// encodeEntry returns the interface that an entry describes. current is nil for a new one.
func encodeEntry(entry settings.Document, current proxmox.Object) proxmox.Object {
	each := proxmox.Object{"iface": entry.Text("name"), "autostart": "1", "comments6": current["comments6"], "exists": current["exists"]}
	encodeGroup(&entrySettings, entry.Values, each)
	for _, group := range entrySettings.Groups {
		fields := settings.Fields(entry.Values[group.Name])
		encodeGroup(group, fields, each)
		if fields != nil && slices.Contains(typeGroups, group.Name) {
			each["type"] = strings.ReplaceAll(group.Name, "_", "-")
		}
	}
	for _, key := range portKeys {
		if sortWords(each[key]) == sortWords(current[key]) {
			each[key] = current[key] // The first port decides the MAC address.
		}
	}
	return each
}

func encodeGroup(g *settings.Group, fields map[string]attr.Value, into proxmox.Object) {
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Source != settings.Local && settings.IsKnown(fields[s.Name]) {
			into[s.Key] = s.Form.Print(fields[s.Name])
		}
	}
}

var (
	// portKeys list the interfaces that belong to this one alone.
	portKeys    = []string{"bridge_ports", "ovs_ports", "slaves", "ovs_bonds"}
	gatewayKeys = []string{"gateway", "gateway6"}
)

func portsIn(each proxmox.Object) []string {
	var ports []string
	for _, key := range portKeys {
		ports = append(ports, strings.Fields(each[key])...)
	}
	return ports
}

// violation is a broken rule of PVE or Linux.
type violation struct {
	// between are the two interfaces that do not fit.
	between [2]string
	// text has the cause and the remedy.
	text string
}

// violationsSince returns the broken rules, except those that an earlier layout breaks too. PVE has the last word on these.
func (l layout) violationsSince(earlier layout) []violation {
	known := earlier.violations()
	return slices.DeleteFunc(l.violations(), func(each violation) bool { return slices.Contains(known, each) })
}

func (l layout) violations() []violation {
	var found []violation
	add := func(name, other, text string) {
		if text != "" {
			found = append(found, violation{[2]string{name, other}, text})
		}
	}
	holders := map[string]string{}
	for _, name := range l.names() {
		each := l[name]
		for _, key := range gatewayKeys {
			switch first := holders[" "+key]; {
			case each[key] == "":
			case first == "":
				holders[" "+key] = name
			default:
				add(name, first, fmt.Sprintf("%s and %s both have a default gateway, and a node can have only one for each IP version. "+
					"Remove the gateway from one of them.", first, name))
			}
		}
		for _, port := range portsIn(each) {
			if first := holders[port]; first != "" {
				add(name, first, fmt.Sprintf("%s and %s both have the port %s. Remove the port from one of them.", first, name, port))
			}
			holders[port] = name
			add(name, port, l.portProblem(name, port))
		}
		if parent := parentOf(each); parent != "" {
			add(name, parent, l.parentProblem(name, parent))
		}
		if each["type"] == "vlan" && each["autostart"] == "1" {
			vlan := "VLAN " + each["vlan-id"] + " on " + parentOf(each)
			if first := holders[vlan]; first != "" {
				add(name, first, fmt.Sprintf("%s and %s are both %s, and Linux creates only one such device. Remove one of them.", first, name, vlan))
			}
			holders[vlan] = name
		}
	}
	return found
}

// parentOf returns the interface that a VLAN is on, or the bridge of an Open vSwitch bond or port. Others have none.
func parentOf(each proxmox.Object) string {
	switch each["type"] {
	case "vlan":
		return each["vlan-raw-device"]
	case "ovs-bond", "ovs-port":
		return each["ovs_bridge"]
	}
	return ""
}

// portProblem returns why an interface cannot have a port or member, or "".
func (l layout) portProblem(name, port string) string {
	kind, lower := l[name]["type"], l[port]
	if parent, _, isVLAN := strings.Cut(port, "."); lower == nil && isVLAN && kind == "bridge" {
		lower = proxmox.Object{"iface": port, "mtu": l[parent]["mtu"]} // Such a VLAN needs no stanza.
	}
	switch {
	case lower == nil:
		return missingProblem(name, port)
	case kind == "bridge" && lower["cidr"]+lower["cidr6"] != "":
		return fmt.Sprintf("%s is a port of %s, so it cannot have an address. Move the address to %[2]s.", port, name)
	case kind == "bridge":
		return mtuProblem(lower, l[name])
	case kind == "ovs-bridge" && isOVSBondOrPort(lower):
		return fmt.Sprintf("%s is not a physical port, and joins a bridge through its own bridge attribute. Remove it from the ports of %s.", port, name)
	case lower["type"] != cardType && (kind != "bond" || lower["type"] != "bond"):
		return fmt.Sprintf("%s cannot be a port or member of %s, because it is no network card. Remove it from %[2]s.", port, name)
	}
	return mtuProblem(l[name], lower)
}

// parentProblem returns why an interface cannot have its parent, or "".
func (l layout) parentProblem(name, parent string) string {
	fitting := []string{"ovs-bridge"}
	if l[name]["type"] == "vlan" {
		fitting = []string{cardType, "bridge", "bond", "vlan"}
	}
	switch {
	case l[parent] == nil:
		return missingProblem(name, parent)
	case !slices.Contains(fitting, l[parent]["type"]):
		return fmt.Sprintf("%s cannot be on %s, which has the type %s. Choose an interface of the type %s.", name, parent, l[parent]["type"], strings.Join(fitting, " or "))
	}
	return mtuProblem(l[parent], l[name])
}

func missingProblem(name, needed string) string {
	return fmt.Sprintf("%s needs the interface %s, which the node would not have. Correct the name, keep or add %[2]s, or change or delete %[1]s too.", name, needed)
}

// mtuProblem compares the MTU of an interface with the one that limits it. A bond without an MTU sets no limit.
func mtuProblem(limiting, limited proxmox.Object) string {
	const ethernetMTU = 1500
	limit, _ := strconv.Atoi(limiting["mtu"])
	size, _ := strconv.Atoi(limited["mtu"])
	isUnlimited := limit == 0 && limiting["type"] == "bond"
	if size <= cmp.Or(limit, ethernetMTU) || isUnlimited {
		return ""
	}
	text := fmt.Sprintf("The MTU of %s is %d, and cannot exceed that of %s, which is %d. Change one of the two.", limited["iface"], size, limiting["iface"], cmp.Or(limit, ethernetMTU))
	if limiting["type"] == cardType {
		text += " To set the mtu of a network card, manage it with ethernet = {}."
	}
	return text
}

// write is one request: the whole new configuration of an interface, or nil to delete it.
type write struct {
	name string
	to   proxmox.Object
}

// writesFor orders changes so that the layout is valid after each write. Where no change can come next,
// an interface first releases the ports and gateways that it does not keep.
func (l layout) writesFor(changes layout) ([]write, error) {
	var writes []write
	left := maps.Clone(changes)
	for len(left) > 0 {
		vlans := l.manyVLANsIn(left)
		if valid := l.validAmong(vlans); len(valid) > 0 {
			for _, name := range valid.names() {
				writes = append(writes, write{name, valid[name]})
				delete(left, name)
			}
			l = l.with(valid)
			continue
		}
		others := maps.Clone(left)
		for name := range vlans {
			delete(others, name)
		}
		next, isFound := l.firstValid(others)
		if !isFound {
			next, isFound = l.firstValid(vlans)
		}
		if isFound {
			delete(left, next.name)
		} else {
			next, isFound = l.firstValid(l.releasesFor(left))
		}
		if !isFound {
			return nil, l.orderError(left)
		}
		writes = append(writes, next)
		l = l.with(layout{next.name: next.to})
	}
	return writes, nil
}

// fewVLANs is how many VLANs are checked one by one, each with the whole layout.
const fewVLANs = 10

// manyVLANsIn returns the changes of VLANs that have no gateway and that nothing builds on, unless they are few. PVE's
// rules tie such a VLAN only to its parent, so they can be checked at once and written in any order.
func (l layout) manyVLANsIn(changes layout) layout {
	vlans := layout{}
	for name, to := range changes {
		if isPlainVLAN(l[name]) && isPlainVLAN(to) {
			vlans[name] = to
		}
	}
	for _, each := range slices.Concat(slices.Collect(maps.Values(l)), slices.Collect(maps.Values(changes))) {
		for _, lower := range append(portsIn(each), parentOf(each)) {
			delete(vlans, lower)
		}
	}
	if len(vlans) <= fewVLANs {
		return nil
	}
	return vlans
}

// isPlainVLAN reports whether an interface is a VLAN without a gateway, or missing.
func isPlainVLAN(each proxmox.Object) bool {
	return each == nil || (each["type"] == "vlan" && each["gateway"]+each["gateway6"] == "")
}

// validAmong returns those of the changes from [layout.manyVLANsIn] that break no rule.
func (l layout) validAmong(vlans layout) layout {
	if len(vlans) == 0 {
		return nil
	}
	valid := maps.Clone(vlans)
	for _, broken := range l.with(vlans).violationsSince(l) {
		for _, name := range broken.between {
			if valid[name] != nil { // A deletion breaks none.
				delete(valid, name)
			}
		}
	}
	return valid
}

// firstValid returns a change that PVE accepts by itself, if there is one.
func (l layout) firstValid(changes layout) (write, bool) {
	for _, name := range changes.names() {
		if len(l.with(layout{name: changes[name]}).violationsSince(l)) == 0 {
			return write{name, changes[name]}, true
		}
	}
	return write{}, false
}

// releasesFor returns the interfaces that still have ports or gateways which their change takes away, without these.
func (l layout) releasesFor(changes layout) layout {
	releases := layout{}
	for name, final := range changes {
		released := maps.Clone(l[name])
		for _, key := range portKeys {
			ports := strings.Fields(released[key])
			kept := slices.DeleteFunc(slices.Clone(ports), func(port string) bool { return !slices.Contains(portsIn(final), port) })
			if len(kept) < len(ports) {
				released[key] = strings.Join(kept, " ")
			}
		}
		if !slices.Contains(portsIn(released), released["bond-primary"]) {
			delete(released, "bond-primary")
		}
		for _, key := range gatewayKeys {
			if final[key] == "" {
				delete(released, key)
			}
		}
		if !isRestored(l[name], released) {
			releases[name] = released
		}
	}
	return releases
}

func (l layout) orderError(left layout) error {
	if broken := l.with(left).violationsSince(l); len(broken) > 0 {
		return errors.New(broken[0].text)
	}
	return fmt.Errorf("the changes of %s have no order that Proxmox VE accepts. Make them in separate applies", strings.Join(left.names(), ", "))
}
