package sdn

import (
	"net"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

const (
	pendingDoc   = "\n\nChanges stay pending until `proxmox_sdn_apply` applies them."
	onlyIfSetDoc = " Until you configure it, the zone keeps its value."

	zonePath        = inuse.ZonesPath + "/{zone}"
	controllersPath = "/cluster/sdn/controllers"
)

// The SDN objects. PVE keeps their changes pending until all are applied at once.
var (
	sdnZone = objects.Kind{
		Name: "sdn_zone", Noun: "SDN zone", Plural: "sdn_zones", ID: "{name}", IsReplacedIfUnknown: true,
		Doc:  "Manages an SDN zone of exactly one type: `simple`, `vlan`, `qinq`, `vxlan` or `evpn`." + pendingDoc,
		List: inuse.ZonesPath, Item: zonePath, Lookup: objects.ItemOnChange, Updates: objects.WithDigest, Staged: true,
		Decode: decodeZone, Encode: encodeZone, Validate: peersOrFabric("vxlan"), Planned: objects.PlannedKeys("nodes", "mtu", "bridge", "tag", "vlan-protocol"), Check: checkZone, Inspect: inspectZone, Deletion: zoneDeletion,
		UpdateRemedies: zoneRemedies,
		Types:          []string{"simple", "vlan", "qinq", "vxlan", "evpn"},
		Settings: settings.Group{
			Settings: []settings.Setting{
				sdnName("zone", shortName, "The zone's name: two to eight letters and digits."),
				{Name: "nodes", Key: "nodes", Place: settings.Whole{}, Form: rows.NodeNames, Doc: "The nodes on which the zone is available. Defaults to all nodes."},
				{Name: "mtu", Key: "mtu", Place: settings.Whole{}, Form: settings.Integer{Least: 576, Most: 65520}, Doc: "The MTU in bytes."},
				{
					Name: "ipam", Key: "ipam", Place: settings.Whole{}, Policy: settings.Keep, Form: settings.Text{Stored: settings.OneLine, Formats: []settings.Format{pluginName}, Validators: []validator.String{rows.NotBlank}},
					Doc: "The IPAM that assigns addresses, or `none`. Defaults to `pve` for a new zone; removing the attribute keeps " +
						"the current IPAM. The IPAM cannot change while the zone has subnets.",
				},
				rows.Checked(rows.Text("dns", "dns", "The SDN DNS plugin in which host names are registered."), pluginName),
				rows.Checked(rows.Text("dns_zone", "dnszone", "The DNS zone in which the host names of guests are registered. Requires the `dns` attribute."), settings.Matching(rows.HostName, "a DNS name")),
				rows.Checked(rows.Text("reverse_dns", "reversedns", "The SDN DNS plugin for reverse DNS records."), pluginName),
			},
			Groups: []*settings.Group{
				{Name: "simple", Doc: "A simple zone: an isolated bridge on each node.", Settings: []settings.Setting{
					{Name: "dhcp", Key: "dhcp", Place: settings.Whole{}, Form: settings.Choice("dnsmasq"), Doc: "The DHCP server. `dnsmasq` assigns addresses to guests from the zone's IPAM. Each node of the zone needs the package `dnsmasq`, with its default service disabled."},
				}},
				{Name: "vlan", Doc: "A VLAN zone on an existing bridge.", Settings: []settings.Setting{rows.Required("bridge", "bridge", "The bridge to use, which must exist on each node.")}},
				{Name: "qinq", Doc: "A QinQ zone: VLANs stacked in a service VLAN of a bridge.", Settings: []settings.Setting{
					rows.Required("bridge", "bridge", "The bridge to use, which must exist on each node."),
					{Name: "tag", Key: "tag", Place: settings.Whole{}, Source: settings.Required, Form: settings.Integer{Least: 1, Most: 4094}, Doc: "The service (outer) VLAN tag."},
					{Name: "protocol", Key: "vlan-protocol", Place: settings.Whole{}, Form: settings.Choice("802.1q", "802.1ad"), Absent: types.StringValue("802.1q"), Doc: "The service VLAN's protocol: `802.1q` or `802.1ad`. The latter also applies to all other VLANs of a VLAN-aware bridge, so give such a zone a bridge of its own."},
				}},
				{Name: "vxlan", Doc: "A VXLAN zone: layer 2 tunnels between nodes.", Settings: []settings.Setting{
					{Name: "peers", Key: "peers", Place: settings.Whole{}, Form: peerAddresses, Doc: "The IP addresses of all nodes in the zone (the tunnel endpoints). Set either this or `fabric`."},
					underlay,
					{Name: "port", Key: "vxlan-port", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 65535}, Absent: types.Int64Value(4789), Doc: "The UDP port of the tunnels."},
				}},
				{Name: "evpn", Doc: "An EVPN zone: routed VXLAN networks between nodes.", Settings: []settings.Setting{
					rows.Checked(rows.Required("controller", "controller", "The name of the EVPN `proxmox_sdn_controller`."), settings.Matching(`[a-zA-Z][\w-]+`, "the name of an SDN controller")),
					{Name: "vrf_vxlan", Key: "vrf-vxlan", Place: settings.Whole{}, Source: settings.Required, Form: settings.Integer{Least: 1, Most: 16777215}, Doc: "The VXLAN id for routing between the zone's VNets (VRF-VXLAN tag)."},
					{Name: "exit_nodes", Key: "exitnodes", Place: settings.Whole{}, Form: rows.NodeNames, Doc: "The exit nodes, which route traffic to external networks."},
					rows.Checked(rows.Text("primary_exit_node", "exitnodes-primary", "The exit node that is preferred while it is available."), rows.NodeName),
					evpnFlag("exit_nodes_local_routing", "exitnodes-local-routing", "Whether the exit nodes themselves can connect to the zone's guests."),
					evpnFlag("advertise_subnets", "advertise-subnets", "Whether the zone announces its whole subnets, so that guests that have sent no traffic can be reached."),
					evpnFlag("disable_arp_nd_suppression", "disable-arp-nd-suppression", "Whether ARP and neighbor discovery requests are flooded to all nodes, which floating IP addresses need."),
					{
						Name: "rt_import", Key: "rt-import", Place: settings.Whole{}, Policy: settings.ResetOnceWritten, Form: routeTargets,
						Doc: "The route targets of other EVPN networks whose routes the zone imports, such as `65000:100`." + onlyIfSetDoc,
					},
				}},
			},
		},
	}
	sdnController = objects.Kind{
		Name: "sdn_controller", Noun: "SDN controller", Plural: "sdn_controllers", ID: "{name}", IsReplacedIfUnknown: true,
		Doc:  "Manages an SDN controller of exactly one type: `evpn`, `bgp` or `isis`." + pendingDoc,
		List: controllersPath, Item: controllersPath + "/{controller}", Updates: objects.WithDigest, Staged: true, Deletion: controllerDeletion,
		IsListedFor: seesController,
		Types:       []string{"evpn", "bgp", "isis"}, Validate: peersOrFabric("evpn"),
		Settings: settings.Group{
			Settings: []settings.Setting{sdnName("controller", controllerName, "The controller's name: 2 to 64 letters, digits, `-` and `_`.")},
			Groups: []*settings.Group{
				{Name: "evpn", Doc: "An EVPN controller, which exchanges the routes of EVPN zones. A cluster can have one such controller.", Settings: []settings.Setting{
					asn, underlay,
					{Name: "peers", Key: "peers", Place: settings.Whole{}, Form: peerAddresses, Doc: "The IP addresses of the peers. Set either this or `fabric`."},
				}},
				{Name: "bgp", Doc: "A BGP controller for one node.", Settings: []settings.Setting{
					controllerNode, asn, peers,
					{Name: "external", Key: "ebgp", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether the peers are in other autonomous systems (eBGP)."},
				}},
				{Name: "isis", Doc: "An IS-IS controller for one node.", Settings: []settings.Setting{
					controllerNode, rows.Required("domain", "isis-domain", "The IS-IS domain."),
					rows.Checked(rows.Required("network_entity", "isis-net", "The node's network entity title (NET), such as `47.0023.0000.0000.0001.00`."),
						settings.Matching(`[0-9a-fA-F]{2}(\.[0-9a-fA-F]{4}){3,9}\.[0-9a-fA-F]{2}`, "a network entity title, such as 47.0023.0000.0000.0001.00")),
					{Name: "interfaces", Key: "isis-ifaces", Place: settings.Whole{}, Source: settings.Required, Form: requiredSet(rows.InterfaceFormat), Doc: "The node's interfaces on which IS-IS runs."},
				}},
			},
		},
	}
	sdnVNet = objects.Kind{
		Name: "sdn_vnet", Noun: "VNet", Plural: "sdn_vnets", ID: "{name}", IsReplacedIfUnknown: true,
		Doc:  "Manages an SDN VNet, a virtual network in a zone. Guests attach to it by using its name as their bridge." + pendingDoc,
		List: vnetsPath, Item: vnetsPath + "/{vnet}", Lookup: objects.ItemOnChange, Updates: objects.WithDigest, Staged: true,
		Planned: objects.PlannedKeys("zone", "tag", "vlanaware"), Check: checkVNet, Deletion: vnetDeletion, UpdateRemedies: vnetRemedies,
		Settings: settings.Group{Settings: []settings.Setting{
			sdnName("vnet", shortName, "The VNet's name: two to eight letters and digits. No node may have a bridge of that name."),
			rows.Checked(rows.Required("zone", "zone", "The name of the VNet's zone. A VNet cannot move to another zone while it has subnets."), sdnReference),
			{
				Name: "alias", Key: "alias", Place: settings.Whole{}, Doc: "A descriptive name of at most 256 ASCII characters. Proxmox " +
					"VE drops an alias with non-ASCII characters. Quotes, backticks and `! # $ % & { | } ~` are not allowed.",
				Form: settings.Text{Stored: settings.OneLine | settings.ASCII, Formats: []settings.Format{
					settings.Matching(`[(-_a-z \t]{1,256}`, "at most 256 characters, and free of ! \" # $ % & ' ` { | } ~"),
				}},
			},
			{Name: "tag", Key: "tag", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 16777215}, Doc: "The VLAN tag or VXLAN id. Required in `vlan`, `vxlan` and " +
				"`evpn` zones, and not allowed in a `simple` zone."},
			{Name: "vlan_aware", Key: "vlanaware", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether guests may use their own VLAN tags inside the VNet."},
			{Name: "isolate_ports", Key: "isolate-ports", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether to block traffic between this VNet's guests that run on the same node."},
		}},
	}
)

var (
	shortName      = validators.RegexMatches(lazyregexp.New(`^[a-zA-Z][a-zA-Z0-9]{1,7}$`), "must be two to eight letters and digits, beginning with a letter")
	controllerName = validators.RegexMatches(lazyregexp.New(`^[a-zA-Z][\w-]{0,62}[a-zA-Z0-9]$`),
		"must be 2 to 64 letters, digits, - and _, beginning with a letter and ending with a letter or a digit")
	sdnReference   = settings.Matching(`[a-zA-Z][a-zA-Z0-9]{1,7}`, "a name of two to eight letters and digits")
	pluginName     = settings.Matching(`[a-zA-Z][a-zA-Z0-9]+`, "at least two letters and digits, beginning with a letter")
	controllerNode = rows.Checked(rows.Fixed("node", "node", "The node that the controller runs on."), rows.NodeName)
	peerAddresses  = requiredSet(settings.Accepting(func(text string) bool { return net.ParseIP(text) != nil }, "an IP address"))
	routeTargets   = rows.SetOf(settings.NameList, settings.Accepting(isRouteTarget, "a route target of two 32-bit numbers, such as 65000:100"))

	asn   = settings.Setting{Name: "asn", Key: "asn", Place: settings.Whole{}, Source: settings.Required, Form: settings.Integer{Least: 1, Most: 4294967295}, Doc: "The autonomous system number (ASN)."}
	peers = settings.Setting{Name: "peers", Key: "peers", Place: settings.Whole{}, Source: settings.Required, Form: peerAddresses, Doc: "The IP addresses of the peers."}
)

// evpnFlag returns an option that is managed only if it is configured, because operators have set it on zones that
// releases without the attribute manage.
func evpnFlag(name, key, doc string) settings.Setting {
	return settings.Setting{Name: name, Key: key, Place: settings.Whole{}, Policy: settings.ResetOnceWritten, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: doc + onlyIfSetDoc}
}

func isRouteTarget(text string) bool {
	system, number, _ := strings.Cut(text, ":")
	_, systemErr := strconv.ParseUint(system, 10, 32)
	_, numberErr := strconv.ParseUint(number, 10, 32)
	return systemErr == nil && numberErr == nil
}

// requiredSet returns a set that must not be empty.
func requiredSet(format settings.Format) settings.TextSet {
	set := rows.SetOf(settings.NameList, format)
	set.Spelling.Stored |= settings.NotEmpty
	set.Validators = []validator.Set{setvalidator.SizeAtLeast(1), setvalidator.ValueStringsAre(rows.NotBlank)}
	return set
}

func sdnName(key string, form validator.String, doc string) settings.Setting {
	return settings.Setting{
		Name: "name", Key: key, Place: settings.Whole{}, Source: settings.Required, Fixed: true, Doc: doc,
		Form: settings.Text{Validators: []validator.String{form}},
	}
}

// seesController reports whether PVE lists a controller for a token.
func seesController(granted proxmox.Permissions, names map[string]string) bool {
	at := "/sdn/controllers/" + names["controller"]
	return granted.Holds(at, "SDN.Audit") || granted.Holds(at, "SDN.Allocate")
}
