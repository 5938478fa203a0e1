package sdn

import (
	"context"
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

const (
	fabricsPath = "/cluster/sdn/fabrics/fabric"
	fabricPath  = fabricsPath + "/{id}"

	fabricNoun    = "SDN fabric"
	fabricPattern = `[a-zA-Z0-9][a-zA-Z0-9-]{0,6}[a-zA-Z0-9]`
)

var (
	fabricName     = validators.RegexMatches(lazyregexp.New(`^`+fabricPattern+`$`), "must be two to eight letters, digits and -, beginning and ending with a letter or a digit")
	fabricVersions = objects.Versions{Since: 9, Instead: "Upgrade the cluster, or list the peers in the zone or controller."}
	fabricTypes    = []string{"openfabric", "ospf"}
)

var sdnFabric = objects.Kind{
	Name: "sdn_fabric", Noun: fabricNoun, Plural: "sdn_fabrics", ID: "{name}", Versions: fabricVersions, IsReplacedIfUnknown: true,
	Doc: "Manages an SDN fabric, a routed network between nodes, of exactly one type: `openfabric` or `ospf`.\n\nA fabric can be a full mesh " +
		"for Ceph, or the underlay of a VXLAN zone or an EVPN controller. `proxmox_sdn_fabric_node` adds its nodes. It needs Proxmox VE 9." + pendingDoc,
	List: fabricsPath, Item: fabricPath, Updates: objects.WithDigest, Lookup: objects.ItemOnChange, Staged: true, // The list has no digest.
	Decode: func(fabric proxmox.Object) { fabric["type"] = fabric["protocol"] }, Encode: encodeFabric,
	HideInQuery: func(fabric proxmox.Object) bool { return !slices.Contains(fabricTypes, fabric["protocol"]) },
	Validate:    validateFabric, Check: checkFabric, Deletion: fabricDeletion, UpdateRemedies: fabricRemedies,
	Types: fabricTypes,
	Settings: settings.Group{
		Settings: []settings.Setting{
			sdnName("id", fabricName, "The fabric's name: two to eight letters, digits and `-`."),
			{
				Name: "ipv4_prefix", Key: "ip_prefix", Place: settings.Whole{}, Policy: settings.Keep, RemovableSince: "9.3", Form: normalized(validators.IPv4CIDR(), networkOf),
				Doc: "The network of the nodes' IPv4 addresses, such as `10.255.0.0/24`. It must not overlap that of another fabric. " +
					"Required for `ospf`, and for a fabric that a zone or controller uses.",
			},
			{
				Name: "ipv6_prefix", Key: "ip6_prefix", Place: settings.Whole{}, Policy: settings.Keep, RemovableSince: "9.3", Form: normalized(validators.IPv6CIDR(), networkOf),
				Doc: "The network of the nodes' IPv6 addresses, such as `fd00:255::/64`. Only for `openfabric`, which needs at least one of the two prefixes.",
			},
		},
		Groups: []*settings.Group{
			{Name: "openfabric", Doc: "A fabric that routes with OpenFabric.", Settings: []settings.Setting{
				{Name: "hello_interval_seconds", Key: "hello_interval", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 600}, Doc: "The time between hello packets, by which nodes notice a failed link."},
				{Name: "csnp_interval_seconds", Key: "csnp_interval", Place: settings.Whole{}, Form: settings.Integer{Least: 1, Most: 600}, Doc: "The time between the packets with which nodes compare their routing databases (CSNP)."},
			}},
			{Name: "ospf", Doc: "A fabric that routes with OSPF.", Settings: []settings.Setting{
				rows.Checked(rows.Required("area", "area", "The OSPF area, as a number or in the form of an IPv4 address: `0` or `0.0.0.0`. No two fabrics can have the same area."),
					settings.Accepting(isArea, "a 32-bit number without leading zeros, or an IPv4 address")),
			}},
		},
	},
}

// underlay is the attribute by which a zone or controller takes its peers from a fabric.
var underlay = settings.Setting{
	Name: "fabric", Key: "fabric", Place: settings.Whole{}, Since: "9.0",
	Form: rows.Formatted(settings.OneLine|settings.NotEmpty, settings.Matching(fabricPattern, "the name of an SDN fabric")),
	Doc:  "The `proxmox_sdn_fabric` whose nodes are the peers, with their IPv4 addresses. Set either this or `peers`.",
}

// peersOrFabric returns the validation of a type that has both attributes.
func peersOrFabric(group string) func(settings.Document, *diag.Diagnostics) {
	return func(config settings.Document, diags *diag.Diagnostics) {
		fields := settings.Fields(config.Values[group])
		listed, fabric := fields["peers"], fields["fabric"]
		setsNeither := settings.IsNull(listed) && settings.IsNull(fabric)
		setsBoth := settings.IsKnown(listed) && settings.IsKnown(fabric)
		if fields != nil && (setsNeither || setsBoth) {
			diags.AddAttributeError(path.Root(group), "Invalid SDN peers: exactly one of peers and fabric is required",
				"Set peers to a list of IP addresses, or fabric to the name of a proxmox_sdn_fabric, but not both.")
		}
	}
}

func normalized(check validator.String, normalize func(string) string) rows.Normalized {
	return rows.Normalized{Validators: []validator.String{check}, Normalize: normalize}
}

// networkOf clears the host bits of a prefix, as PVE does in a new fabric.
func networkOf(text string) string {
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return prefix.Masked().String()
	}
	return text
}

func isArea(text string) bool {
	number, err := strconv.ParseUint(text, 10, 32)
	dotted, _ := netip.ParseAddr(text)
	isPlainNumber := err == nil && strconv.FormatUint(number, 10) == text
	return dotted.Is4() || isPlainNumber
}

// encodeFabric names the protocol, which PVE requires in an update too.
func encodeFabric(ctx context.Context, req objects.Request) (err error) {
	protocol := req.Params.Get("type")
	if req.IsUpdate {
		protocol, err = protocolOf(ctx, req.Client, req.Names["id"])
	}
	req.Params.Del("type")
	req.Params.Set("protocol", protocol)
	deleteAsArray(req.Params)
	return err
}

// deleteAsArray sends each removed key on its own, because the API of fabrics takes no list with commas.
func deleteAsArray(params url.Values) {
	if params.Has("delete") {
		params["delete"] = strings.Split(params.Get("delete"), ",")
	}
}

func protocolOf(ctx context.Context, client *proxmox.Client, fabric string) (string, error) {
	found, err := client.Objects.ReadShared(ctx, fabricPath, map[string]string{"id": fabric}, nil)
	if len(found) == 0 {
		return "", err
	}
	return found[0]["protocol"], err
}

func validateFabric(config settings.Document, diags *diag.Diagnostics) {
	isOSPF, ipv4, ipv6 := settings.IsKnown(config.Values["ospf"]), config.Values["ipv4_prefix"], config.Values["ipv6_prefix"]
	switch {
	case isOSPF && settings.IsKnown(ipv6):
		diags.AddAttributeError(path.Root("ipv6_prefix"), "Invalid SDN fabric: OSPF has no IPv6", "Remove ipv6_prefix, or use openfabric instead of ospf.")
	case settings.IsNull(ipv4) && (isOSPF || settings.IsNull(ipv6)):
		diags.AddAttributeError(path.Root("ipv4_prefix"), "Invalid SDN fabric: it needs a prefix", "Set ipv4_prefix. With openfabric, ipv6_prefix alone is enough too.")
	}
}

// family names a fabric's prefix and a node's address in one IP version, as attributes and as keys of PVE.
type family struct{ prefix, prefixKey, address, addressKey string }

var families = []family{{"ipv4_prefix", "ip_prefix", "ipv4_address", "ip"}, {"ipv6_prefix", "ip6_prefix", "ipv6_address", "ip6"}}

func isWithin(address, prefix string) bool {
	network, _ := netip.ParsePrefix(prefix) // What is invalid contains nothing.
	host, _ := netip.ParseAddr(address)
	return network.Contains(host)
}

// fabricRemedies are for a new or removed prefix that the fabric's nodes block. Only the apply can tell, because the CLI plans their replacement later.
var fabricRemedies = map[string]string{
	"is outside the IP prefix": replaceFabricNodes, "does not have an IP configured for this fabric prefix": replaceFabricNodes,
	"does not have an IP prefix configured for the node IP": replaceFabricNodes,
}

const replaceFabricNodes = "Destroy the fabric's nodes first, or give each proxmox_sdn_fabric_node one address in each of the new prefixes, and list the fabric's " +
	"ipv4_prefix or ipv6_prefix in its lifecycle { replace_triggered_by }."

// nodesOf returns the nodes of the fabric in the state, as far as the token can see them.
func nodesOf(ctx context.Context, c *objects.Change) []objects.User {
	name := c.State.Text("name")
	nodes, err := readFabricNodes(ctx, c.Client, map[string]string{"fabric_id": name}, !c.Rechecks)
	if !apierrors.IsPermission(err) {
		explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check what uses SDN fabric "+name, err)
	}
	var ids []string
	for _, node := range nodes {
		ids = append(ids, name+"/"+node["node_id"])
	}
	return objects.Users("sdn_fabric_node", "fabric node", ids)
}

var fabricDeletion = objects.Deletion{
	Options: objects.Keys("redistribute route_filter zone"),
	Users:   []objects.Use{{Find: nodesOfFabric}, objects.GuardedByPVE(usersOfFabric), {Find: aclOfFabric}},
	Remedy: "First give its zones and controllers peers instead of fabric, and apply that. Two fabrics cannot share a prefix, an area " +
		"or an interface, so create_before_destroy helps only if all of those change.",
}

func usersOfFabric(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	names := func(user proxmox.Object) bool { return user["fabric"] == c.State.Text("name") }
	zones, err := inuse.NamesWhere(ctx, c.Client, inuse.ZonesPath, "zone", names)
	controllers, other := inuse.NamesWhere(ctx, c.Client, controllersPath, "controller", names)
	return append(objects.Users("sdn_zone", "SDN zone", zones), objects.Users("sdn_controller", "SDN controller", controllers)...), errors.Join(err, other)
}

func nodesOfFabric(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	nodes := nodesOf(ctx, c)
	remedy := "They lose their addresses and routes in the fabric when the SDN is applied."
	if c.IsRecreated() {
		remedy = "To add them again in the same run, give each proxmox_sdn_fabric_node:\n  lifecycle { replace_triggered_by = [proxmox_sdn_fabric.<name>] }"
	}
	return nodes, objects.Effect{
		Summary: "Deleting an SDN fabric also removes its nodes", Consequence: "Proxmox VE removes these with fabric " + c.State.Text("name"), Remedy: remedy,
	}
}
