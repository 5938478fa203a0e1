package sdn

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

const (
	fabricNodesPath = "/cluster/sdn/fabrics/node/{fabric_id}"
	fabricNodePath  = fabricNodesPath + "/{node_id}"
)

var sdnFabricNode = objects.Kind{
	Name: "sdn_fabric_node", Noun: "SDN fabric node", Plural: "sdn_fabric_nodes", ID: "{fabric}/{node}", Versions: fabricVersions, IsReplacedIfUnknown: true,
	Doc: "Manages a node's membership in an SDN fabric, with its addresses and interfaces.\n\nThe node takes the protocol, OpenFabric or OSPF, " +
		"from its `proxmox_sdn_fabric`. It needs Proxmox VE 9, with the packages `frr` and `frr-pythontools`." + pendingDoc,
	List: fabricNodesPath, Item: fabricNodePath, Updates: objects.WithDigest, Staged: true, Scopes: map[string]string{"node": "node"},
	Calls:    &objects.Calls{Read: readFabricNodes, Write: writeFabricNode, Delete: deleteFabricNode},
	Validate: validateFabricNode, Check: checkFabricNode,
	Settings: settings.Group{Settings: []settings.Setting{
		{Name: "fabric", Key: "fabric_id", Place: settings.Whole{}, Source: settings.Required, Fixed: true, Form: settings.Text{Validators: []validator.String{fabricName}}, Doc: "The name of the `proxmox_sdn_fabric`."},
		rows.Checked(rows.Fixed("node", "node_id", "The name of the node."), rows.NodeName),
		{
			Name: "ipv4_address", Key: "ip", Place: settings.Whole{}, Form: settings.Text{Validators: []validator.String{validators.IPv4()}},
			Doc: "The node's IPv4 address in the fabric, without a prefix length. It must be in the fabric's `ipv4_prefix`, and is required if the fabric has one.",
		},
		{
			Name: "ipv6_address", Key: "ip6", Place: settings.Whole{}, Form: normalized(validators.IPv6(), shortestIP),
			Doc: "The node's IPv6 address in the fabric, without a prefix length. It must be in the fabric's `ipv6_prefix`, and is required if the fabric has one.",
		},
		{
			Name: "interfaces", Key: "interfaces", Place: settings.Whole{}, Form: settings.Items{Of: &fabricInterface},
			Repeated: true,
			Doc:      "The interfaces over which the node reaches its neighbors. An interface can be in one fabric only.",
		},
	}},
}

var fabricInterface = settings.Group{Settings: []settings.Setting{
	{Name: "name", Place: settings.Prop{Name: "name"}, Source: settings.Required, Form: rows.Formatted(settings.OneLine, rows.InterfaceFormat), Doc: "The interface's name, such as `ens19`."},
	{
		Name: "hello_multiplier", Place: settings.Prop{Name: "hello_multiplier"}, Form: settings.Integer{Least: 2, Most: 100},
		Doc: "The number of missed hello packets after which a neighbor counts as down. Only in an `openfabric` fabric.",
	},
	{
		Name: "ipv4_address", Place: settings.Prop{Name: "ip"}, Form: settings.Text{Validators: []validator.String{validators.IPv4CIDR()}},
		Doc: "The interface's own IPv4 address with its prefix length, such as `10.254.0.0/31`. Without one, the interface is unnumbered and uses the node's address.",
	},
	{
		Name: "ipv6_address", Place: settings.Prop{Name: "ip6"}, Form: normalized(validators.IPv6CIDR(), shortestIP),
		Doc: "The interface's own IPv6 address with its prefix length. Only in an `openfabric` fabric.",
	},
}}

// shortestIP spells an address, with or without a prefix length, as PVE returns it.
func shortestIP(text string) string {
	if address, err := netip.ParseAddr(text); err == nil {
		return address.String()
	}
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return prefix.String()
	}
	return text
}

// readFabricNodes lists the nodes of a fabric, or of all. PVE's own list of all has a node only once, even
// if it is in several fabrics.
func readFabricNodes(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	fabrics := objects.Parents{List: fabricsPath, Key: "id", ChildKey: "fabric_id"}
	return fabrics.Children(ctx, client, names, refresh, func(fabric string) ([]proxmox.Object, error) {
		nodes, err := objects.Read(ctx, client, fabricNodesPath, map[string]string{"fabric_id": fabric}, nil, refresh)
		name := names["node_id"]
		isListed := slices.ContainsFunc(nodes, func(node proxmox.Object) bool { return node["node_id"] == name })
		if err != nil || name == "" || isListed {
			return nodes, err
		}
		if listsFabricNode(ctx, client, fabric, name) {
			return nodes, nil
		}
		return client.Objects.Read(ctx, fabricNodePath, names, nil)
	})
}

// listsFabricNode reports whether the token is known to see a node in the list of a fabric, which omits the others.
func listsFabricNode(ctx context.Context, client *proxmox.Client, fabric, node string) bool {
	granted, err := client.View.Permissions(ctx)
	return err == nil && granted.Holds("/sdn/fabrics/"+fabric, "SDN.Audit") && granted.Holds("/nodes/"+node, "Sys.Audit")
}

func writeFabricNode(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) (err error) {
	method, at, protocol := http.MethodPut, proxmox.ObjectPath(fabricNodePath), found["protocol"]
	names := fabricNodeNames(plan)
	if found == nil {
		method, at = http.MethodPost, fabricNodesPath
		delete(names, "node_id")
		protocol, err = protocolOf(ctx, client, plan.Text("fabric"))
	}
	if err != nil || len(params) == 0 {
		return err
	}
	params.Set("protocol", protocol)
	deleteAsArray(params)
	_, err = client.Objects.Change(ctx, method, at, names, params)
	return err
}

func deleteFabricNode(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	return client.Objects.Delete(ctx, fabricNodePath, fabricNodeNames(state), nil)
}

func fabricNodeNames(node settings.Document) map[string]string {
	return map[string]string{"fabric_id": node.Text("fabric"), "node_id": node.Text("node")}
}

func interfacesOf(node settings.Document) []attr.Value {
	set, _ := node.Values["interfaces"].(types.Set)
	return set.Elements()
}

func validateFabricNode(config settings.Document, diags *diag.Diagnostics) {
	if settings.IsNull(config.Values["ipv4_address"]) && settings.IsNull(config.Values["ipv6_address"]) {
		diags.AddAttributeError(path.Root("ipv4_address"), "Invalid SDN fabric node: it needs an address", "Set ipv4_address, ipv6_address or both: one for each prefix of the fabric.")
	}
	names := interfaceNames(config)
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			diags.AddAttributeError(path.Root("interfaces"), "Invalid SDN fabric node: an interface is listed twice", "Merge the entries of "+name+" into one.")
		}
	}
}

// checkFabricNode checks a node against the cluster, and against what this run leaves unchanged in its fabric.
func checkFabricNode(ctx context.Context, c *objects.Change) {
	warnOfFabricTypos(ctx, c)
	name := c.Plan.Text("fabric")
	if name == "" {
		return
	}
	fabrics, _ := c.Client.View.List(ctx, fabricsPath, nil, nil) // PVE checks again.
	at := slices.IndexFunc(fabrics, func(fabric proxmox.Object) bool { return fabric["id"] == name })
	stays := func(key string) bool { return at >= 0 && !objects.IsOwnChange(c.Client, fabricNoun+" "+name, key) }
	refuse := func(attribute, detail string) {
		c.Diags.AddAttributeError(path.Root(attribute), "Invalid SDN fabric node for this fabric", "Fabric "+name+" "+detail+".")
	}
	for _, each := range families {
		if !stays(each.prefixKey) || settings.IsUnknown(c.Plan.Values[each.address]) {
			continue
		}
		switch prefix, address := fabrics[at][each.prefixKey], c.Plan.Text(each.address); {
		case prefix == "" && address != "":
			refuse(each.address, "has no "+each.prefix+". Remove "+each.address+", or add that prefix to the fabric")
		case prefix != "" && !isWithin(address, prefix):
			refuse(each.address, "has the prefix "+prefix+". Set "+each.address+" to an address in it")
		}
	}
	needsOpenFabric := func(each attr.Value) bool {
		return settings.IsKnown(settings.Field(each, "hello_multiplier")) || settings.IsKnown(settings.Field(each, "ipv6_address"))
	}
	if stays("") && fabrics[at]["protocol"] == "ospf" && slices.ContainsFunc(interfacesOf(c.Plan), needsOpenFabric) {
		refuse("interfaces", "uses OSPF. Remove hello_multiplier and ipv6_address from the interfaces")
	}
}
