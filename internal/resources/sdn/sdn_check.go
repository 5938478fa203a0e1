package sdn

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

const (
	// defaultIPAM is what the web interface preselects. The API has no default.
	defaultIPAM = "pve"
	// noIPAM is the value of ipam for a zone without one.
	noIPAM = "none"
)

func decodeZone(zone proxmox.Object) {
	if zone["ipam"] == "" {
		zone["ipam"] = noIPAM
	}
}

// encodeZone gives a new zone the default IPAM, and turns "none" into a deletion.
func encodeZone(ctx context.Context, req objects.Request) error {
	switch {
	case !req.IsUpdate && !req.Params.Has("ipam"):
		req.Params.Set("ipam", defaultIPAM)
	case req.Params.Get("ipam") == noIPAM:
		req.Params.Del("ipam")
		if req.IsUpdate {
			req.Params.Set("delete", strings.TrimPrefix(req.Params.Get("delete")+",ipam", ","))
		}
	}
	if req.IsUpdate {
		return completeZoneUpdate(ctx, req)
	}
	return nil
}

// completeZoneUpdate adds the keys that an update implies: PVE requires the DNS server in the
// request that sets the DNS zone, and DHCP does not work without an IPAM.
func completeZoneUpdate(ctx context.Context, req objects.Request) error {
	lacksDNS, lacksIPAM := req.Params.Has("dnszone") && !req.Params.Has("dns"), req.Params.Has("dhcp") && !req.Params.Has("ipam")
	if !lacksDNS && !lacksIPAM {
		return nil
	}
	zones, err := req.Client.Objects.Read(ctx, zonePath, req.Names, nil)
	if err != nil || len(zones) != 1 {
		return err
	}
	if lacksDNS {
		req.Params.Set("dns", zones[0]["dns"])
	}
	if lacksIPAM && zones[0]["ipam"] == "" {
		req.Params.Set("ipam", defaultIPAM)
	}
	return nil
}

func hasDHCP(zone settings.Document) bool {
	return settings.IsKnown(settings.Fields(zone.Values["simple"])["dhcp"])
}

// inspectZone warns of a zone whose DHCP server cannot assign addresses.
func inspectZone(ctx context.Context, c *objects.Change) {
	if !c.IsRefresh() && !hasDHCP(c.State) {
		return
	}
	if zone, _ := c.Current(ctx); zone["dhcp"] != "" && zone["ipam"] == noIPAM {
		c.Diags.AddWarning("Guests get no addresses: an SDN zone has DHCP without an IPAM", "Guests in zone "+zone["zone"]+` get no addresses. Set ipam = "pve", or remove dhcp. `+
			"Proxmox VE changes the IPAM only while the zone has no subnets.")
	}
}

// checkZone rejects conflicting settings.
func checkZone(ctx context.Context, c *objects.Change) {
	if !c.Plan.Exists() {
		return
	}
	changes := func(attribute string) bool {
		return !settings.IsSame(c.Plan.Values[attribute], c.State.Values[attribute])
	}
	lacksDNSServer := c.Plan.Text("dns_zone") != "" && settings.IsNull(c.Plan.Values["dns"])
	if lacksDNSServer && (changes("dns_zone") || c.Deletes) {
		c.Diags.AddAttributeError(path.Root("dns_zone"), "Missing DNS server of an SDN zone", "Proxmox VE rejects dns_zone without dns. Set the dns attribute, or remove dns_zone.")
	}
	if hasDHCP(c.Plan) && c.Config.Text("ipam") == noIPAM {
		c.Diags.AddAttributeError(path.Root("ipam"), "Invalid SDN zone: DHCP needs an IPAM", `Without an IPAM, guests get no addresses. Set ipam = "pve", or remove dhcp.`)
	}
	checkReferences(ctx, c)
}

func lossOfZone(ctx context.Context, c *objects.Change) objects.Loss {
	return objects.Loss{Nodes: c.RemovedNodes(ctx, c.State.List("nodes"), c.Plan.List("nodes"))}
}

// guestsInZone returns the guests on the nodes that leave a zone. PVE deletes no zone that has VNets.
func guestsInZone(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	if c.Deletes {
		return nil, objects.Effect{}
	}
	name := c.State.Text("name")
	vnets, err := vnetsOf(ctx, c.Client, name)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check what uses SDN zone "+name, err)
	if len(vnets) == 0 {
		return nil, objects.Effect{}
	}
	return inuse.AttachedTo(vnets...).Losing(c.Loss(), "").Blockers(ctx, c, "SDN zone "+name, leaveVNet+" Or migrate them.")
}

const leaveVNet = "Without it, they would lose their network and could not start. Give their network devices another bridge or VNet."

// PVE rejects these updates while there are subnets. Only the apply can tell, because the CLI plans a subnet's replacement later.
var (
	zoneRemedies = map[string]string{"can't change ipam": replaceSubnets("proxmox_sdn_zone.<name>.ipam")}
	vnetRemedies = map[string]string{
		"can't change zone":           replaceSubnets("proxmox_sdn_vnet.<name>.zone"),
		"not compatible with subnets": "Destroy the VNet's subnets first, or remove vlan_aware.",
	}
)

func replaceSubnets(trigger string) string {
	return "Destroy the subnets first, or give each proxmox_sdn_subnet:\n  lifecycle { replace_triggered_by = [" + trigger + "] }"
}

func vnetsOf(ctx context.Context, client *proxmox.Client, zone string) ([]string, error) {
	return inuse.NamesWhere(ctx, client, vnetsPath, "vnet", func(vnet proxmox.Object) bool { return vnet["zone"] == zone })
}

// subnetsOf returns the subnets of a VNet that the token can see.
func subnetsOf(ctx context.Context, client *proxmox.Client, vnet string) ([]objects.User, error) {
	subnets, err := readSubnets(ctx, client, map[string]string{"vnet": vnet}, true)
	if apierrors.IsPermission(err) {
		return nil, nil
	}
	var users []objects.User
	for _, each := range subnets {
		name := "subnet " + each["cidr"]
		users = append(users, objects.User{Resource: run.ResourceID{Type: "sdn_subnet", ID: vnet + "/" + each["cidr"]}, Name: name, Label: name})
	}
	slices.SortFunc(users, func(a, b objects.User) int { return strings.Compare(a.Name, b.Name) })
	return users, err
}

var zoneDeletion = objects.Deletion{
	Options: objects.Keys("advertise-subnets bridge-disable-mac-learning dedicated-vrf disable-arp-nd-suppression dp-id exitnodes-local-routing route rt-import secondary-controllers"),
	Users:   []objects.Use{objects.GuardedByPVE(vnetsOfZone), {Find: guestsInZone, FollowsLoss: true}, {Find: aclOfZone}},
	Loss:    lossOfZone,
	Warn: func(ctx context.Context, c *objects.Change) {
		before, after := settings.Fields(c.State.Values["evpn"])["vrf_vxlan"], settings.Fields(c.Plan.Values["evpn"])["vrf_vxlan"]
		if !settings.IsKnown(before) || !settings.IsSame(before, after) || c.Plan.Text("name") == c.State.Text("name") {
			return
		}
		if vnets, _ := vnetsOf(ctx, c.Client, c.State.Text("name")); len(vnets) > 0 {
			c.Diags.AddWarning("Renaming an EVPN zone needs another vrf_vxlan", "Two zones cannot have the same vrf_vxlan, so "+
				"create_before_destroy fails for zone "+c.State.Text("name")+" unless vrf_vxlan changes too.")
		}
	},
}

var controllerDeletion = objects.Deletion{
	Options: objects.Keys("bgp-mode bgp-multipath-as-path-relax ebgp-multihop loopback nodes peer-group-name route-map-in route-map-out"),
	Users:   []objects.Use{objects.GuardedByPVE(zonesOfController), {Find: aclOfController}},
	Remedy:  "A cluster can have one EVPN controller only, so create_before_destroy cannot help. Replace its zones, with their VNets and subnets, in the same run (replace_triggered_by).",
}

var vnetDeletion = objects.Deletion{
	Users: []objects.Use{{Find: guestsOnVNet, FollowsLoss: true}, objects.GuardedByPVE(subnetsOfVNet), {Find: aclOfVNet}},
	Loss:  lossOfVNet,
	Remedy: "The VNet's subnets must be destroyed first. Terraform does that if the subnets refer to the VNet's resource and the VNet's " +
		"name changes; otherwise add replace_triggered_by to the subnets. With create_before_destroy the new subnets would " +
		"collide with the old ones in the same zone.",
}

func vnetsOfZone(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	vnets, err := vnetsOf(ctx, c.Client, c.State.Text("name"))
	return objects.Users("sdn_vnet", "VNet", vnets), err
}

func zonesOfController(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	zones, err := inuse.NamesWhere(ctx, c.Client, inuse.ZonesPath, "zone", func(zone proxmox.Object) bool { return zone["controller"] == c.State.Text("name") })
	return objects.Users("sdn_zone", "SDN zone", zones), err
}

func subnetsOfVNet(ctx context.Context, c *objects.Change) ([]objects.User, error) {
	return subnetsOf(ctx, c.Client, c.State.Text("name"))
}

// lossOfVNet returns the nodes that a VNet's new zone lacks. One that is replaced under its name is back before the pending
// changes are applied.
func lossOfVNet(ctx context.Context, c *objects.Change) objects.Loss {
	from, to := c.State.Text("zone"), c.Plan.Text("zone")
	if to == "" || to == from {
		return objects.Loss{}
	}
	before, _ := c.Client.View.Object(ctx, inuse.ZonesPath, "zone", from) // A zone that cannot be read is on all nodes.
	after, _ := c.Client.View.Planned().Object(ctx, inuse.ZonesPath, "zone", to)
	return objects.Loss{Nodes: c.RemovedNodes(ctx, codec.SplitList(before["nodes"]), codec.SplitList(after["nodes"]))}
}

// guestsOnVNet returns the guests that lose a VNet on their node.
func guestsOnVNet(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	if c.Loss().IsEmpty() {
		return nil, objects.Effect{}
	}
	name := c.State.Text("name")
	return inuse.AttachedTo(name).Losing(c.Loss(), "").Blockers(ctx, c, "VNet "+name, leaveVNet)
}

// checkVNet rejects settings that the VNet's zone does not allow, and warns of changes that its
// subnets block.
func checkVNet(ctx context.Context, c *objects.Change) {
	if !c.Plan.Exists() {
		return
	}
	checkVNetInZone(ctx, c)
	warnOfNewTag(ctx, c)
	if c.State.Exists() && !c.Deletes && settings.IsTrue(c.Plan.Values["isolate_ports"]) != settings.IsTrue(c.State.Values["isolate_ports"]) {
		warnRunningGuests(ctx, c, c.State.Text("name"), "Running guests keep their isolation until their next start", "Stop and start them after the apply.")
	}
}

func warnRunningGuests(ctx context.Context, c *objects.Change, vnet, summary, remedy string) {
	use := inuse.AttachedTo(vnet)
	use.OnlyRunning = true
	use.Warn(ctx, c, summary, "VNet "+vnet, remedy)
}

// warnOfNewTag names the running guests that a VNet's new tag puts into another VLAN or VXLAN.
func warnOfNewTag(ctx context.Context, c *objects.Change) {
	tag, name := c.Plan.Values["tag"], c.State.Text("name")
	if !c.State.Exists() || c.Deletes || settings.IsSame(tag, c.State.Values["tag"]) {
		return
	}
	summary := "A VNet's new tag puts running guests into another network"
	if settings.IsUnknown(tag) {
		summary = "A VNet's tag is unknown until apply, and may put running guests into another network"
	}
	warnRunningGuests(ctx, c, name, summary, "Once the SDN is applied, they reach only what has the new tag. To move them one by one, add a second VNet instead.")
}

// maxVLAN is the highest tag that PVE accepts in a VLAN zone.
const maxVLAN = 4096

// checkVNetInZone checks a VNet against its zone.
func checkVNetInZone(ctx context.Context, c *objects.Change) {
	name := c.Plan.Text("zone")
	zone, _ := c.Client.View.Planned().Object(ctx, inuse.ZonesPath, "zone", name) // PVE checks again.
	kind, tag := zone["type"], c.Plan.Values["tag"]
	refuse := func(attribute, rule string) {
		c.Diags.AddAttributeError(path.Root(attribute), "Invalid VNet for this type of zone", fmt.Sprintf("Zone %s is of type %s, where %s.", name, kind, rule))
	}
	needsTag := kind == "vlan" || kind == "vxlan" || kind == "evpn"
	switch {
	case kind == "simple" && settings.IsKnown(tag):
		refuse("tag", "a VNet cannot have a tag. Remove the tag attribute")
	case needsTag && settings.IsNull(tag):
		refuse("tag", "a VNet needs a tag. Set the tag attribute")
	case (kind == "vlan" || kind == "qinq") && c.Plan.Integer("tag") > maxVLAN:
		refuse("tag", fmt.Sprintf("the tag is a VLAN id and must be at most %d", maxVLAN))
	case kind == "evpn" && settings.IsTrue(c.Plan.Values["vlan_aware"]):
		refuse("vlan_aware", "a VNet cannot be VLAN-aware. Remove vlan_aware")
	}
}

// A guest that joins the VNet after the plan does not stop the deletion: it may use another subnet.
var subnetDeletion = objects.Deletion{
	Warn: func(ctx context.Context, c *objects.Change) {
		inuse.AttachedTo(c.State.Text("vnet")).Warn(ctx, c, "Guests may lose their gateway and DHCP with a deleted SDN subnet", "VNet "+c.State.Text("vnet"),
			"If they have an address in "+c.State.Text("cidr")+", first remove their network devices from the VNet, or delete the addresses under "+
				"Datacenter > SDN > IPAM. Proxmox VE rejects the deletion until then, even with create_before_destroy.")
	},
}

// checkSubnet rejects a new subnet on a VLAN-aware VNet, and warns of the changes that running guests notice or miss.
func checkSubnet(ctx context.Context, c *objects.Change) {
	name, snat := c.Plan.Text("vnet"), c.Plan.Values["snat"]
	if name == "" {
		return
	}
	if old := c.State.Text("gateway"); old != "" && !c.Deletes && old != c.Plan.Text("gateway") {
		warnRunningGuests(ctx, c, name, "Running guests may lose their gateway with a changed SDN subnet", "Give those that use "+old+" another gateway.")
	}
	if isTurnedOff := settings.IsNull(snat) || settings.IsFalse(snat); isTurnedOff && settings.IsTrue(c.State.Values["snat"]) {
		c.Diags.AddAttributeWarning(path.Root("snat"), "An SDN subnet keeps its NAT until the nodes reboot",
			"Proxmox VE does not remove the rules for "+c.State.Text("cidr")+", so its guests still reach other networks. Reboot the nodes, or "+
				"delete on each node the rules that `iptables -t nat -S POSTROUTING` shows for it.")
	}
	vnet, _ := c.Client.View.Planned().Object(ctx, vnetsPath, "vnet", name) // PVE checks again.
	if vnet["vlanaware"] == "1" {
		c.Diags.AddAttributeError(path.Root("vnet"), "A VLAN-aware VNet cannot have subnets", "Remove vlan_aware from VNet "+name+", or choose another VNet.")
	}
	if settings.IsTrue(snat) && vnet["zone"] != "" {
		warnOfIdleSNAT(ctx, c, vnet["zone"])
	}
}

// warnOfIdleSNAT warns of NAT in a zone in which the nodes do not route.
func warnOfIdleSNAT(ctx context.Context, c *objects.Change, name string) {
	zone, _ := c.Client.View.Planned().Object(ctx, inuse.ZonesPath, "zone", name) // A zone that cannot be read gets no warning.
	if kind := zone["type"]; slices.Contains([]string{"vlan", "qinq", "vxlan"}, kind) {
		c.Diags.AddAttributeWarning(path.Root("snat"), "snat has no effect in this type of SDN zone",
			fmt.Sprintf("Zone %s is of type %s, in which the nodes do not route. Remove snat, and translate addresses on the subnet's router, or use a simple zone.", name, kind))
	}
}

// validateSubnet rejects addresses outside the subnet, and DHCP ranges that are reversed or
// overlap.
func validateSubnet(config settings.Document, diags *diag.Diagnostics) {
	if !settings.IsKnown(config.Values["cidr"]) {
		return
	}
	subnet, err := netip.ParsePrefix(config.Text("cidr"))
	if err != nil {
		diags.AddAttributeError(path.Root("cidr"), "Invalid subnet", "It must be a network with its prefix length, such as 10.10.0.0/24.")
		return
	}
	// A /32 subnet is point-to-point, and its gateway is outside of it.
	gateway, err := netip.ParseAddr(config.Text("gateway"))
	isPointToPoint := subnet.Bits() == 32 && gateway.Is4()
	if err == nil && !subnet.Contains(gateway) && !isPointToPoint {
		diags.AddAttributeError(path.Root("gateway"), "The gateway is outside the subnet", fmt.Sprintf("%s is not in %s.", gateway, subnet))
	}
	set, _ := config.Values["dhcp_ranges"].(types.Set)
	var ranges [][2]netip.Addr
	for _, each := range set.Elements() {
		first, noFirst := netip.ParseAddr(settings.TextOf(settings.Fields(each)["first"]))
		last, noLast := netip.ParseAddr(settings.TextOf(settings.Fields(each)["last"]))
		if noFirst == nil && noLast == nil {
			ranges = append(ranges, [2]netip.Addr{first, last})
		}
	}
	slices.SortFunc(ranges, func(a, b [2]netip.Addr) int { return a[0].Compare(b[0]) })
	for i, each := range ranges {
		var why string
		switch {
		case !subnet.Contains(each[0]) || !subnet.Contains(each[1]):
			why = "is not within " + subnet.String()
		case each[1].Less(each[0]):
			why = "ends before it begins"
		case i > 0 && !ranges[i-1][1].Less(each[0]):
			why = "overlaps another one"
		case gateway.IsValid() && !gateway.Less(each[0]) && !each[1].Less(gateway):
			// PVE accepts it, and its own IPAM skips the gateway.
			diags.AddAttributeWarning(path.Root("dhcp_ranges"), "A DHCP range includes the gateway",
				fmt.Sprintf("The range from %s to %s includes the gateway %s, which no guest can use. Leave that address out of the range.", each[0], each[1], gateway))
			continue
		default:
			continue
		}
		diags.AddAttributeError(path.Root("dhcp_ranges"), "Invalid DHCP range", fmt.Sprintf("The range from %s to %s %s.", each[0], each[1], why))
	}
}
