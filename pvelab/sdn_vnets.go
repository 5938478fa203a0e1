package pvelab

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"terraform-provider-proxmox/pvelab/internal/formats"
	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

func sdnVnets() *objectKind {
	k := sdnKind("vnets", "vnet", vnetsFile)
	k.types = map[string]sectiontypes.Properties{"vnet": {Required: words("zone"), Optional: words("tag alias vlanaware isolate-ports")}}
	k.guard = k.guardedInLock(func(c *call) error {
		if c.method == http.MethodPost || !c.params.has("vnet") {
			return nil
		}
		if err := c.mayUseVnet(); err != nil {
			return err
		}
		return c.mayMoveVnet()
	})
	k.check = checkVnet
	k.checkNotInUse = func(c *call, id string) error {
		if c.hasSubnets(id) {
			return badParams(map[string]string{"vnet": "Can't delete vnet if subnets exists"})
		}
		return nil
	}
	k.visible = func(c *call, id string, conf params) bool {
		waits, _ := conf["pending"].(params)
		return c.canAny("/sdn/zones/"+orDefault(conf.str("zone"), waits.str("zone"))+"/"+id, sdnPrivileges...)
	}
	return k
}

// mayUseVnet fails if the vnet does not exist or the caller lacks privileges on it.
func (c *call) mayUseVnet() error {
	id := c.params.str("vnet")
	vnet := c.lab.objectFile(vnetsFile).byID[id]
	if c.lab.has(sdnHidesObjects) && (vnet == nil || !c.canAny("/sdn/zones/"+vnet.str("zone")+"/"+id, sdnPrivileges...)) {
		return sdnNotFound("vnet", id)
	}
	if vnet == nil {
		return fail("sdn vnet '%s' does not exist", id)
	}
	privs := []string{"SDN.Allocate"}
	if c.method == http.MethodGet {
		privs = sdnPrivileges
	}
	return c.requireAny("/sdn/zones/"+vnet.str("zone")+"/"+id, privs...)
}

func (c *call) hasSubnets(vnet string) bool {
	subnets := c.lab.objectFile(subnetsFile)
	return slices.ContainsFunc(subnets.order, func(subnet string) bool { return subnets.byID[subnet]["vnet"] == vnet })
}

// checkVnet rejects settings that conflict with the vnet's zone or subnets. An alias with non-ASCII
// characters is accepted, but dropped when the file is read again.
func checkVnet(c *call, id string, conf params) error {
	if old := c.lab.objectFile(vnetsFile).byID[id]; c.hasSubnets(id) && old.str("zone") != conf.str("zone") {
		return badParams(map[string]string{"zone": "can't change zone if subnets exist"})
	}
	if err := checkVnetTag(c, id, conf); err != nil {
		return err
	}
	if conf.boolean("vlanaware") && c.lab.objectFile(zonesFile).byID[conf.str("zone")]["type"] == "evpn" {
		return badParams(map[string]string{"vlan-aware": "vlan-aware option can't be enabled with evpn"})
	}
	if conf.boolean("vlanaware") && c.hasSubnets(id) {
		return badParams(map[string]string{"vlanaware": "vlanaware vnet is not compatible with subnets"})
	}
	if strings.ContainsFunc(conf.str("alias"), func(r rune) bool { return r > unicode.MaxASCII }) {
		delete(conf, "alias")
	}
	return nil
}

// checkVnetTag validates a vnet's tag against the zone's type.
func checkVnetTag(c *call, id string, conf params) error {
	zone := c.lab.objectFile(zonesFile).byID[conf.str("zone")]
	if zone == nil && c.lab.has(sdnHidesObjects) {
		return fail("sdn zone '%s' does not exist", conf["zone"])
	}
	if zone == nil {
		return fail("cannot lookup undefined type!%s", c.lab.perlLine("API2/Network/SDN/Vnets.pm", lineNoZone))
	}
	var text string
	tag := conf.str("tag")
	other := c.vnetOfTag(id, tag, zone.str("type"), conf.str("zone"))
	switch kind := zone.str("type"); {
	case kind == "simple" && tag != "":
		text = "vlan tag is not allowed on simple zone"
	case kind == "vlan" && tag == "":
		text = "missing vlan tag"
	case (kind == "vxlan" || kind == "evpn") && tag == "":
		text = "missing vxlan tag"
	case other == "" || kind == "simple":
		return nil
	case kind == "vlan":
		text = fmt.Sprintf("tag %s already exist in vnet %s", tag, other)
	case kind == "qinq" && tag == "":
		text = fmt.Sprintf("tag-less vnet already exists in zone %s vnet %s", conf["zone"], other)
	case kind == "qinq":
		text = fmt.Sprintf("tag %s already exist in zone %s vnet %s", tag, conf["zone"], other)
	default:
		text = fmt.Sprintf("vxlan tag %s already exist in vnet %s in zone %s ", tag, other, c.lab.objectFile(vnetsFile).byID[other]["zone"])
	}
	return badParams(map[string]string{"tag": text})
}

// vnetOfTag returns another vnet with the same tag: in the same zone or, for VXLAN tags, in any
// VXLAN or EVPN zone.
func (c *call) vnetOfTag(id, tag, kind, zone string) string {
	vnets, zones := c.lab.objectFile(vnetsFile), c.lab.objectFile(zonesFile)
	global := func(kind string) bool { return kind == "vxlan" || kind == "evpn" }
	for _, other := range vnets.order {
		conf := vnets.byID[other]
		near := conf["zone"] == zone || global(kind) && global(zones.byID[conf.str("zone")].str("type"))
		if other != id && near && conf.str("tag") == tag {
			return other
		}
	}
	return ""
}

func sdnSubnets() *objectKind {
	k := sdnKind("vnets/{vnet}/subnets", "subnet", subnetsFile)
	k.types = map[string]sectiontypes.Properties{"subnet": {Required: words("vnet"), Optional: words("gateway snat dnszoneprefix dhcp-range dhcp-dns-server")}}
	k.missing = map[string]idErrorFunc{
		http.MethodGet: idError("sdn subnet '%s' does not exist"), http.MethodPut: idError("sdn subnet '%s' does not exist"),
	}
	k.guard = k.guardedInLock((*call).mayUseSubnet)
	k.newID = func(c *call) string {
		zone := c.lab.objectFile(vnetsFile).byID[c.params.str("vnet")].str("zone")
		return zone + "-" + strings.ReplaceAll(c.params.str("subnet"), "/", "-")
	}
	k.check = checkSubnet
	k.visible = func(c *call, _ string, conf params) bool {
		waits, _ := conf["pending"].(params)
		return orDefault(conf.str("vnet"), waits.str("vnet")) == c.params.str("vnet")
	}
	k.shown = showSubnet
	return k
}

func checkSubnet(c *call, id string, conf params) error {
	if c.lab.objectFile(vnetsFile).byID[conf.str("vnet")].boolean("vlanaware") {
		return badParams(map[string]string{"vnet": "you can't add a subnet on a vlanaware vnet"})
	}
	cidr := formats.SubnetCIDR(id)
	prefix, err := netip.ParsePrefix(cidr)
	gateway, bad := netip.ParseAddr(conf.str("gateway"))
	if err == nil && bad == nil && !prefix.Contains(gateway) && prefix.Bits() != 32 {
		return badParams(map[string]string{"gateway": fmt.Sprintf("%s is not in subnet %s", gateway, cidr)})
	}
	if err := checkDHCPRanges(prefix, conf); err != nil {
		return err
	}
	if !conf.has("dhcp-range") || !c.lab.has(canonicalRanges) {
		return nil
	}
	var ranges []string
	for _, each := range conf.texts("dhcp-range") {
		ranges = append(ranges, strings.Join(slices.Sorted(strings.SplitSeq(each, ",")), ","))
	}
	conf["dhcp-range"] = ranges
	return nil
}

// checkDHCPRanges rejects ranges that are reversed, extend beyond the subnet or overlap.
func checkDHCPRanges(subnet netip.Prefix, conf params) error {
	var earlier [][2]netip.Addr
	ranges, _ := conf["dhcp-range"].([]string)
	for _, each := range ranges {
		first, _ := netip.ParseAddr(parsePairs(each)["start-address"])
		last, _ := netip.ParseAddr(parsePairs(each)["end-address"])
		var text string
		switch {
		case last.Less(first):
			text = fmt.Sprintf("start-address %s must be smaller than end-address %s", first, last)
		case !subnet.Contains(first):
			text = fmt.Sprintf("start-address %s is not in subnet %s", first, subnet)
		case !subnet.Contains(last):
			text = fmt.Sprintf("end-address %s is not in subnet %s", last, subnet)
		case slices.ContainsFunc(earlier, func(other [2]netip.Addr) bool { return !last.Less(other[0]) && !other[1].Less(first) }):
			text = "dhcp ranges must not overlap"
		default:
			earlier = append(earlier, [2]netip.Addr{first, last})
			continue
		}
		return badParams(map[string]string{"dhcp-range": text})
	}
	return nil
}

// showSubnet adds the fields derived from the ID. Ranges are returned as objects, except pending
// ones.
func showSubnet(c *call, id string, shown map[string]any) {
	cidr := formats.SubnetCIDR(id)
	network, mask, _ := strings.Cut(cidr, "/")
	zone, _, _ := strings.Cut(id, "-")
	ranges := []map[string]string{}
	for _, r := range (params{"r": shown["dhcp-range"]}).list("r") {
		ranges = append(ranges, parsePairs(r))
	}
	shown["id"], shown["cidr"], shown["network"], shown["mask"], shown["zone"] = id, cidr, network, mask, zone
	shown["vnet"], shown["dhcp-range"] = c.params.str("vnet"), ranges
	if waits, ok := shown["pending"].(map[string]any); ok {
		delete(waits, "vnet")
	}
}
