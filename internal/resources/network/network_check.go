package network

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkSettings rejects the settings of an interface that are wrong on any node.
func checkSettings(c *objects.Change) {
	checkInterfaceName(c)
	checkBridge(c)
	checkBond(c)
	checkOVSPort(c)
}

// PVE derives most interface types from the name when it reads the file.
var (
	bondName = lazyregexp.New(`^bond\d+$`)
	cardName = lazyregexp.New(`^(eth\d+|en.+|ib.+)$`)
)

// checkInterfaceName rejects a name under which PVE would read the interface as another type.
func checkInterfaceName(c *objects.Change) {
	name := c.Plan.Text("name")
	is := func(kind string) bool { return settings.IsKnown(c.Plan.Values[kind]) }
	var why string
	switch {
	case name == "":
		return
	case (is("bond") || is("ovs_bond")) && !bondName.MatchString(name):
		why = "Proxmox VE recognizes a bond by its name: bond0, bond1 …"
	case (is("vlan") || is("ovs_port")) && bondName.MatchString(name):
		why = "Proxmox VE would read it as a bond. Choose another name."
	case is("ovs_port") && (cardName.MatchString(name) || strings.Contains(name, ".")):
		why = "Proxmox VE would read it as a network card or a VLAN. Choose a name without a dot that does not begin with eth, en or ib."
	}
	if why != "" {
		c.Diags.AddAttributeError(path.Root("name"), "Invalid name for this type of interface", name+": "+why)
	}
	vlan := settings.Fields(c.Plan.Values["vlan"])
	if !settings.IsKnown(vlan["interface"]) || !settings.IsKnown(vlan["id"]) {
		return
	}
	implied := vlanInName(name)
	for key, value := range implied {
		if text := strings.Trim(vlan[key].String(), `"`); text != value {
			c.Diags.AddAttributeError(path.Root("vlan").AtName(key), "The VLAN's settings contradict its name",
				fmt.Sprintf("The name %s implies %s, but this attribute is %s. Change the name or the attribute.", name, strings.Join(slices.Sorted(maps.Values(implied)), " and "), text))
		}
	}
}

// vlanInName returns the parent interface and id that Proxmox VE derives from a VLAN's name.
func vlanInName(name string) map[string]string {
	if on, id, dotted := strings.Cut(name, "."); dotted {
		return map[string]string{"interface": on, "id": id}
	}
	if id, ok := strings.CutPrefix(name, "vlan"); ok && strings.Trim(id, "0123456789") == "" && id != "" {
		return map[string]string{"id": id}
	}
	return nil
}

func checkBridge(c *objects.Change) {
	bridge, at := settings.Fields(c.Plan.Values["bridge"]), path.Root("bridge").AtName("vlans")
	vlans := settings.BlankList.Items(bridge["vlans"])
	if len(vlans) > 0 && !settings.IsTrue(bridge["vlan_aware"]) && !rows.IsUnknown(bridge["vlan_aware"]) {
		c.Diags.AddAttributeError(at, "The bridge is not VLAN-aware", "Set vlan_aware = true, or remove vlans.")
	}
}

func checkBond(c *objects.Change) {
	bond, at := settings.Fields(c.Plan.Values["bond"]), path.Root("bond")
	if rows.IsUnknown(bond["mode"]) {
		return
	}
	mode, primary, slaves := settings.TextOf(bond["mode"]), settings.TextOf(bond["primary"]), settings.ItemsOf(bond["slaves"])
	if settings.IsKnown(bond["hash_policy"]) && mode != "balance-xor" && mode != "802.3ad" {
		c.Diags.AddAttributeError(at.AtName("hash_policy"), "The bond's mode does not support hash_policy", "Remove hash_policy, or use the mode balance-xor or 802.3ad.")
	}
	switch {
	case primary == "":
	case mode != "active-backup":
		c.Diags.AddAttributeError(at.AtName("primary"), "The bond's mode does not support a primary interface", "Remove primary, or use the mode active-backup.")
	case len(slaves) > 0 && !slices.Contains(slaves, "") && !slices.Contains(settings.BlankList.Items(bond["slaves"]), primary):
		c.Diags.AddAttributeError(at.AtName("primary"), "The primary interface is not in the bond", "Add "+primary+" to slaves, or set primary to one of the slaves.")
	}
}

// ovsOwnOptions maps the Open vSwitch options that PVE removes from a port's options to the
// attribute that sets them.
var ovsOwnOptions = map[string]map[string]string{
	"ovs_port": {"tag": "vlan"},
	"ovs_bond": {"tag": "vlan", "bond_mode": "mode", "lacp": "mode"},
}

// checkOVSPort rejects settings of an Open vSwitch port or bond that PVE does not keep.
func checkOVSPort(c *objects.Change) {
	for kind, own := range ovsOwnOptions {
		port := settings.Fields(c.Plan.Values[kind])
		if port != nil && settings.IsFalse(c.Plan.Values["autostart"]) {
			c.Diags.AddAttributeError(path.Root("autostart"), "Invalid autostart: an Open vSwitch port starts with its bridge", "Proxmox VE ignores autostart = false for an "+kind+". Remove the autostart attribute.")
		}
		seen := map[string]bool{}
		for word := range strings.FieldsSeq(settings.TextOf(port["options"])) {
			key, value, _ := strings.Cut(word, "=")
			var why string
			switch {
			case key == "" || value == "":
				why = "Proxmox VE keeps only options of the form key=value, and drops other words."
			case own[key] != "":
				why = "Proxmox VE manages this option itself. Set " + own[key] + " instead."
			case seen[key]:
				why = "Proxmox VE keeps one value for each key. Set this key only once."
			}
			seen[key] = true
			if why != "" {
				c.Diags.AddAttributeError(path.Root(kind).AtName("options"), "Invalid option of Open vSwitch", fmt.Sprintf("%q: %s", word, why))
			}
		}
	}
}

var interfaceDeletion = objects.Deletion{
	AllowedBy: "allow_lockout", Options: objects.Keys(routingKeys), GuardsTainted: true,
	Users: []objects.Use{ofBridge(guestsOnBridge), ofBridge(zonesOnBridge), ofBridge(portsOfBridge), usedByInterfaces},
	Remedy: "Give the new interface another name and set `lifecycle { create_before_destroy = true }`, or replace the interfaces that " +
		"use it in the same run (replace_triggered_by). A port and a default gateway can belong to one interface only, so move " +
		"those in a separate apply.",
}

var usedByInterfaces = objects.GuardedByPVE(dependentInterfaces).WithAdvice("If a bridge takes over a member of its bond, " + changeInOneReload)

// dependentInterfaces returns the interfaces that depend on the one that is deleted.
func dependentInterfaces(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	network, err := c.Client.View.NetworkConfig(ctx, c.State.Text("node"))
	var users []string
	for _, each := range network.Interfaces {
		if slices.Contains(strings.Fields(each["bridge_ports"]+" "+each["slaves"]+" "+each["vlan-raw-device"]), c.State.Text("name")) {
			users = append(users, each["iface"])
		}
	}
	slices.Sort(users)
	return interfacesAsUsers(c.State.Text("node"), users), err
}

func interfacesAsUsers(node string, names []string) []objects.User {
	users := objects.Users("network_interface", "interface", names)
	for i := range users {
		users[i].Resource.ID = node + "/" + users[i].Label
	}
	return users
}

type nodeBridge struct{ node, name string }

func (b nodeBridge) String() string { return "bridge " + b.name + " of node " + b.node }

// ofBridge returns a use that only a bridge has. PVE deletes one even when it is in use.
func ofBridge(find func(context.Context, *objects.Change, nodeBridge) ([]objects.User, objects.Effect)) objects.Use {
	return objects.Use{Find: func(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
		if settings.IsNull(c.State.Values["bridge"]) && settings.IsNull(c.State.Values["ovs_bridge"]) {
			return nil, objects.Effect{}
		}
		return find(ctx, c, nodeBridge{c.State.Text("node"), c.State.Text("name")})
	}}
}

func zonesOnBridge(ctx context.Context, c *objects.Change, b nodeBridge) ([]objects.User, objects.Effect) {
	zones, err := inuse.NamesWhere(ctx, c.Client, inuse.ZonesPath, "zone", func(zone proxmox.Object) bool {
		return zone["bridge"] == b.name && (zone["nodes"] == "" || slices.Contains(strings.Split(zone["nodes"], ","), b.node))
	})
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check which SDN zones use "+b.String(), err)
	return objects.Users("sdn_zone", "SDN zone", zones), objects.Effect{
		Summary: "SDN zones stop working on a node without their bridge", Consequence: "These zones use " + b.String(), Remedy: "Move them to another bridge first.",
	}
}

func portsOfBridge(ctx context.Context, c *objects.Change, b nodeBridge) ([]objects.User, objects.Effect) {
	network, _ := c.Client.View.NetworkConfig(ctx, b.node) // Reading the bridge reports an error.
	return interfacesAsUsers(b.node, joinedPorts(network, b.name)), objects.Effect{
		Summary:     "Bonds and ports lose their settings with a deleted bridge",
		Consequence: "Proxmox VE erases the settings and addresses of these interfaces with " + b.String(),
		Remedy:      "Destroy them first, or replace them in the same run (replace_triggered_by).",
	}
}
