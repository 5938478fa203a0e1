package network

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

const (
	networkPath   = "/nodes/{node}/network"
	interfacePath = networkPath + "/{iface}"
)

// networkInterface describes an interface for both resources.
var networkInterface = objects.Kind{
	Name: "network_interface", Noun: "network interface", ID: "{node}/{name}",
	Doc: "Manages a network interface of a node: a Linux bridge, bond or VLAN, an Open vSwitch bridge, bond or port, or the settings of a network card.\n\nProxmox VE keeps network changes pending, and applies them all at once. " +
		"This resource writes a change, applies it and checks the interface; if that fails, it reverts the change. " +
		"It changes nothing while the node has pending changes by others.\n\n" +
		"A plan that might cut the provider off from the node, or the node off from its cluster (a corosync link), is refused. " +
		"Name other interfaces by a reference to their resource, such as `proxmox_network_interface.uplink.name`, so that Terraform creates them first. " +
		"To change several interfaces in one reload, use `proxmox_node_network` instead.",
	List: networkPath, Item: interfacePath, Scopes: map[string]string{"node": "node"},
	Types: typeGroups, Settings: interfaceSettings,
	HideInQuery: func(each proxmox.Object) bool { return !isWorthImporting(each) }, IsVacant: isVacantCard,
	Reconcile: reconcileApplied, Inspect: warnOfReload, Adjust: claimInterface, Planned: plannedInterface, Deletion: interfaceDeletion,
}

// plannedInterface returns what other plans need to know of an interface. It has the key iface only if all settings are known.
func plannedInterface(c *objects.Change) proxmox.Object {
	planned, bridge := objects.PlannedKeys()(c), c.Plan.Values["bridge"]
	if c.Plan.IsFullyKnown() {
		planned = encodeEntry(c.Plan, nil)
		delete(planned, "comments")
	}
	if !settings.IsFullyKnown(bridge) || settings.IsNull(bridge) {
		return planned
	}
	planned["bridge_ports"] = strings.Join(settings.ItemsOf(settings.Field(bridge, "ports")), " ")
	planned["bridge_vlan_aware"] = "0"
	if settings.IsTrue(settings.Field(bridge, "vlan_aware")) {
		planned["bridge_vlan_aware"] = "1"
	}
	return planned
}

var typeGroups = []string{"bridge", "bond", "vlan", "ovs_bridge", "ovs_bond", "ovs_port", cardType}

var interfaceSettings = settings.Group{
	Settings: []settings.Setting{
		rows.NodeSetting,
		{
			Name: "name", Key: "iface", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Validators: []validator.String{validInterfaceName}},
			Doc:  "The interface's name, such as `vmbr1`. Bonds are named `bond0`, `bond1` and so on.",
		},
		{Name: "comment", Key: "comments", Place: settings.Whole{}, Form: settings.Text{Stored: settings.NotZero, Fold: trimLines}, Doc: "What the interface is for."},
		{
			Name: "mtu", Key: "mtu", Place: settings.Whole{}, Form: settings.Integer{Least: 1280, Most: 65520},
			Doc: "The MTU in bytes. It cannot exceed that of the underlying interface.",
		},
		{
			Name: "autostart", Key: "autostart", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Doc: "Whether the interface is brought up, both by the apply and when the node boots.",
		},
		{
			Name: "allow_lockout", Source: settings.Local, Form: settings.Boolean{},
			Doc: "Allows a change that may cut the provider off from the node or take down one of its corosync links. To destroy " +
				"such an interface, first set this to `true` and apply.",
		},
		{
			Name: "apply_waiting", Source: settings.Local, Form: settings.Boolean{},
			Doc: "Whether to also apply pending network changes that someone else made on the node. The plan then lists them in a warning, " +
				"and the apply also activates those that are made after the plan. Otherwise such changes block every change to this interface.",
		},
		{
			Name: "applied", Key: "applied", Place: settings.Whole{}, Source: settings.Reported, Form: settings.Boolean{},
			Doc: "Whether the configuration is active on the node. If not, for example because a run was interrupted or its reload failed, the next apply activates it.",
		},
	},
	Groups: []*settings.Group{
		addressGroup("ipv4", "", "10.0.0.2/24", validators.IPv4CIDR(), validators.IPv4()),
		addressGroup("ipv6", "6", "2a01:4f8::2/64", validators.IPv6CIDR(), validators.IPv6()),
		{
			Name: "bridge", Doc: "A Linux bridge, to which guests are attached.",
			Settings: []settings.Setting{
				portsSetting("ports", "bridge_ports", "The bridge's ports."),
				{
					Name: "vlan_aware", Key: "bridge_vlan_aware", Place: settings.Whole{}, Form: presenceFlag{}, Absent: types.BoolValue(false),
					Doc: "Whether the bridge is VLAN-aware, so that guests can use VLAN tags. Defaults to `false`.",
				},
				{
					Name: "vlans", Key: "bridge_vids", Place: settings.Whole{}, Absent: settings.TextSetOf("2-4094"), Form: rows.SetOf(settings.BlankList, vlanRange),
					Doc: "The VLAN ids allowed on a bridge with `vlan_aware = true`, such as `[\"10\", \"20-29\"]`. Defaults to all.",
				},
			},
		},
		{
			Name: "bond", Doc: "A Linux bond.", Arrange: arrangeBond,
			Settings: []settings.Setting{
				portsSetting("slaves", "slaves", "The bond's member interfaces."),
				{
					Name: "mode", Key: "bond_mode", Place: settings.Whole{}, Absent: types.StringValue("balance-rr"),
					Form: settings.Choice("balance-rr", "active-backup", "balance-xor", "broadcast", "802.3ad", "balance-tlb", "balance-alb"),
					Doc: "The bonding mode: `balance-rr`, `active-backup`, `balance-xor`, `broadcast`, `802.3ad` (LACP), " +
						"`balance-tlb` or `balance-alb`. An existing bond in `balance-rr`, which is Proxmox VE's default, keeps that mode until you set another.",
					Default: "`active-backup`, which works on any switch",
				},
				{
					Name: "hash_policy", Key: "bond_xmit_hash_policy", Place: settings.Whole{}, Form: settings.Choice("layer2", "layer2+3", "layer3+4"),
					Doc: "The transmit hash policy: `layer2`, `layer2+3` or `layer3+4`. Only for the modes `balance-xor` and `802.3ad`.",
				},
				{
					Name: "primary", Key: "bond-primary", Place: settings.Whole{}, Form: settings.Text{Stored: settings.OneLine, Formats: otherInterface.Formats},
					Doc: "The preferred member, for the mode `active-backup`.",
				},
			},
		},
		{
			Name: "vlan", Doc: "A Linux VLAN interface.",
			Settings: []settings.Setting{
				{
					Name: "interface", Key: "vlan-raw-device", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: otherInterface,
					Doc: "The parent interface (VLAN raw device).",
				},
				{
					Name: "id", Key: "vlan-id", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: settings.Integer{Least: 1, Most: 4094},
					Doc: "The VLAN id. If the interface's name contains an id, as in `eno1.20` or `vlan20`, the two must match.",
				},
			},
		},
		{
			Name: "ovs_bridge", Doc: "An Open vSwitch bridge. The node needs the package `openvswitch-switch`.",
			Settings: []settings.Setting{
				portsSetting("ports", "ovs_ports", "The bridge's physical ports. An `ovs_bond` or `ovs_port` is added through its "+
					"own `bridge` attribute instead."),
				{
					Name: "options", Key: "ovs_options", Place: settings.Whole{}, Form: settings.Text{Stored: settings.Comment | settings.ASCII, Validators: ovsOptionsLength},
					Doc: "Additional Open vSwitch options, in the syntax of `ovs-vsctl`.",
				},
			},
		},
		{
			Name: "ovs_bond", Doc: "An Open vSwitch bond.",
			Settings: []settings.Setting{
				ovsBridge,
				portsSetting("slaves", "ovs_bonds", "The bond's member interfaces."),
				{
					Name: "mode", Key: "bond_mode", Place: settings.Whole{}, Absent: types.StringValue("active-backup"),
					Form: settings.Choice("active-backup", "balance-slb", "lacp-balance-slb", "lacp-balance-tcp"),
					Doc:  "The bonding mode: `active-backup`, `balance-slb`, `lacp-balance-slb` or `lacp-balance-tcp`.",
				},
				ovsTag, ovsOptions,
			},
		},
		{Name: "ovs_port", Doc: "An internal port of the node on an Open vSwitch bridge (OVS IntPort).", Settings: []settings.Setting{ovsBridge, ovsTag, ovsOptions}},
		{
			Name: cardType, Presence: true, Settings: []settings.Setting{},
			Doc: "A network card of the node, written as `ethernet = {}`. It is never created or deleted: a destroy removes its MTU, addresses and comment. " +
				"A card that already has one of these must be imported or adopted.",
		},
	},
	// An apply always activates the configuration.
	Arrange: func(_, planned, _ map[string]attr.Value) { planned["applied"] = types.BoolValue(true) },
}

// arrangeBond plans the mode of a bond that has none configured. A null mode in the state is balance-rr.
func arrangeBond(config, planned, prior map[string]attr.Value) {
	isRoundRobin := prior != nil && (settings.IsNull(prior["mode"]) || settings.TextOf(prior["mode"]) == "balance-rr")
	if settings.IsNull(config["mode"]) && !isRoundRobin {
		planned["mode"] = types.StringValue("active-backup")
	}
}

// interfaceName matches the names that both Proxmox VE and Linux accept.
var interfaceName = lazyregexp.New(`^[a-zA-Z][a-zA-Z0-9_]{1,14}(\.\d{1,4})?$`)

var validInterfaceName = validators.RegexMatches(interfaceName,
	"must be a name of 2 to 15 letters, digits and underscores, beginning with a letter; a VLAN's may end with a dot and its number")

var (
	ovsBridge = settings.Setting{
		Name: "bridge", Key: "ovs_bridge", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: otherInterface,
		Doc: "The Open vSwitch bridge that this interface belongs to.",
	}
	ovsTag = settings.Setting{Name: "vlan", Key: "ovs_tag", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 4094}, Doc: "The VLAN tag."}
	// ovsOptions are the options of a port or bond, which PVE returns in any order.
	ovsOptions = settings.Setting{
		Name: "options", Key: "ovs_options", Place: settings.Whole{},
		Form: settings.Text{Stored: settings.OneLine | settings.ASCII, Fold: sortWords, Validators: ovsOptionsLength},
		Doc:  "Additional Open vSwitch options as `key=value`, separated by spaces. Their order causes no diff.",
	}
	ovsOptionsLength = []validator.String{stringvalidator.LengthAtMost(1024)}
	// otherInterface is the name of an interface that another one refers to.
	otherInterface = settings.Text{Stored: settings.OneLine, Formats: []settings.Format{rows.InterfaceFormat}, Validators: []validator.String{rows.NotBlank}}
)

// vlanRange accepts a VLAN id or a range of ids.
var vlanRange = settings.Accepting(func(text string) bool {
	from, to, isRange := strings.Cut(text, "-")
	first, _ := strconv.Atoi(from)
	last, _ := strconv.Atoi(to)
	isInRange := first >= 2 && max(first, last) <= 4094
	isAscending := !isRange || first < last
	return isInRange && isAscending
}, `a VLAN from 2 to 4094 or an ascending range of them, such as "20-29"`)

// presenceFlag is a flag that PVE treats as true whenever it is sent, so that false is never sent.
type presenceFlag struct{ settings.Boolean }

// Print returns "" for false.
func (f presenceFlag) Print(value attr.Value) string {
	if !settings.IsTrue(value) {
		return ""
	}
	return f.Boolean.Print(value)
}

func sortWords(text string) string { return strings.Join(slices.Sorted(strings.FieldsSeq(text)), " ") }

// trimLines normalizes a comment as the file stores it: without trailing whitespace on any line.
func trimLines(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRightFunc(line, unicode.IsSpace)
	}
	return strings.Join(lines, "\n")
}

func portsSetting(name, key, doc string) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Form: rows.SetOf(settings.BlankList, rows.InterfaceFormat), Doc: doc}
}

func addressGroup(name, suffix, example string, address, gateway validator.String) *settings.Group {
	return &settings.Group{
		Name: name, Doc: "The node's address and gateway on this interface.",
		Settings: []settings.Setting{
			{
				Name: "address", Key: "cidr" + suffix, Place: settings.Whole{}, Source: settings.Required, Form: settings.Text{Validators: []validator.String{address}},
				Doc: "The address with its prefix length, such as `" + example + "`.",
			},
			{
				Name: "gateway", Key: "gateway" + suffix, Place: settings.Whole{}, Form: settings.Text{Validators: []validator.String{gateway}},
				Doc: "The default gateway. A node can have only one.",
			},
		},
	}
}

// interfaceTypes maps Proxmox VE's names of the types to the provider's.
var interfaceTypes = map[string]string{
	"bridge": "bridge", "bond": "bond", "vlan": "vlan", "OVSBridge": "ovs-bridge", "OVSBond": "ovs-bond", "OVSIntPort": "ovs-port", "eth": cardType,
}

// pveTypeName returns Proxmox VE's name of an interface type.
func pveTypeName(known string) string {
	for name, each := range interfaceTypes {
		if each == known {
			return name
		}
	}
	return known
}

// readInterfaces lists the named interface, or those of all online nodes.
func readInterfaces(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	return objects.OfNodes(ctx, client, names, func(node string) ([]proxmox.Object, error) {
		read := client.Nodes.NetworkConfig
		if refresh {
			read = client.View.NetworkConfig
		}
		network, err := read(ctx, node)
		var problem string
		if err == nil && names["iface"] != "" {
			problem, err = readReloadProblem(ctx, client, node, refresh)
		}
		var all []proxmox.Object
		pending := pendingChanges(network)
		for _, each := range network.Interfaces {
			if names["iface"] != "" && each["iface"] != names["iface"] {
				continue
			}
			seen := decodeInterface(network, pending, each)
			seen[reloadProblemKey] = problem
			all = append(all, seen)
		}
		return all, err
	})
}

// decodeInterface converts an interface to the keys of the settings.
func decodeInterface(network proxmox.NetworkConfig, pending []pendingChange, each proxmox.Object) proxmox.Object {
	seen := maps.Clone(each)
	if known := interfaceTypes[each["type"]]; known != "" {
		seen["type"] = known
	}
	if each["type"] == ovsCardType {
		seen["type"] = cardType
	}
	seen["comments"] = strings.TrimSuffix(each["comments"], "\n") // PVE appends a newline.
	if seen["autostart"] == "" {
		seen["autostart"] = "0"
	}
	if seen["type"] == "ovs-bridge" {
		if joined := joinedPorts(network, each["iface"]); len(joined) > 0 {
			ports := slices.DeleteFunc(strings.Fields(each["ovs_ports"]), func(port string) bool { return slices.Contains(joined, port) })
			seen["ovs_ports"] = strings.Join(ports, " ")
		}
	}
	seen["applied"] = "1"
	if isPending(pending, each["iface"]) || isDown(each) {
		seen["applied"] = "0"
	}
	return seen
}

// isDown reports whether an interface with autostart is not up. PVE never reports a card as active under an alternative
// name, and does not tell which of its names that is.
func isDown(each proxmox.Object) bool {
	mayHaveAlternativeName := each["altnames"] != "" && each["exists"] == "1"
	return each["autostart"] == "1" && each["active"] != "1" && !mayHaveAlternativeName
}

// isOVSBondOrPort reports whether an interface is an Open vSwitch bond or internal port, which names
// its bridge itself. PVE gives physical ports the key ovs_bridge too.
func isOVSBondOrPort(each proxmox.Object) bool {
	return each["ovs_type"] == "OVSBond" || each["ovs_type"] == "OVSIntPort"
}

// joinedPorts returns the bonds and internal ports of an Open vSwitch bridge. PVE lists them along
// with the physical ports.
func joinedPorts(network proxmox.NetworkConfig, bridge string) []string {
	var joined []string
	for _, each := range network.Interfaces {
		if each["ovs_bridge"] == bridge && isOVSBondOrPort(each) {
			joined = append(joined, each["iface"])
		}
	}
	return joined
}
