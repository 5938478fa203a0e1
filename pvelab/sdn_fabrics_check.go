package pvelab

import (
	"encoding/binary"
	"net/netip"
	"strconv"
	"strings"
)

// fabricFamily has the keys of a fabric's prefix and of a node's address in one IP version.
type fabricFamily struct{ prefix, address, label, version string }

var fabricFamilies = []fabricFamily{{"ip_prefix", "ip", "IP", "IPv4"}, {"ip6_prefix", "ip6", "IPv6", "IPv6"}}

// validate checks the whole configuration, as PVE does before each write.
func (f fabricConfig) validate() error {
	ids, areas := sortedKeys(f.fabrics.byID), map[uint64]bool{}
	for i, id := range ids {
		fabric := f.fabrics.byID[id]
		for _, family := range fabricFamilies {
			if err := family.checkOverlap(fabric, f.fabrics, ids[:i]); err != nil {
				return err
			}
			if err := family.checkAddresses(fabric, f.nodesOf(id)); err != nil {
				return err
			}
		}
		if err := checkFabric(fabric, areas); err != nil {
			return err
		}
	}
	return f.checkInterfaces()
}

func (family fabricFamily) checkOverlap(fabric params, all *objectFile, earlier []string) error {
	own, _ := netip.ParsePrefix(fabric.str(family.prefix)) // An invalid prefix overlaps nothing.
	for _, id := range earlier {
		if other, _ := netip.ParsePrefix(all.byID[id].str(family.prefix)); own.Overlaps(other) {
			return fail("%s prefix %s in fabric '%s' overlaps with %s prefix %s in fabric '%s'", family.label, own, fabric["id"], family.version, other, id)
		}
	}
	return nil
}

// checkAddresses requires an address of each node exactly if the fabric has the prefix.
func (family fabricFamily) checkAddresses(fabric params, nodes []params) error {
	prefix, _ := netip.ParsePrefix(fabric.str(family.prefix))
	if prefix.IsValid() && prefix.Addr().Is4() != (family.version == "IPv4") {
		return fail("invalid IP address syntax")
	}
	taken := map[netip.Addr]bool{}
	for _, node := range nodes {
		address, _ := netip.ParseAddr(node.str(family.address))
		switch {
		case !prefix.IsValid() && !address.IsValid():
		case !prefix.IsValid():
			return fail("fabric '%s' does not have an IP prefix configured for the node IP %s", fabric["id"], address)
		case !address.IsValid():
			return fail("node '%s' does not have an IP configured for this fabric prefix %s", fabricNodeID(node), prefix)
		case !prefix.Contains(address):
			return fail("node IP %s is outside the IP prefix %s of the fabric", address, prefix)
		case taken[address]:
			return fail("fabric %s contains nodes with duplicated IPs", fabric["id"])
		}
		taken[address] = true
	}
	return nil
}

// checkFabric checks what a protocol requires, and adds an OSPF fabric's area to those that are taken.
func checkFabric(fabric params, areas map[uint64]bool) error {
	isOSPF := fabric["protocol"] == "ospf"
	if !fabric.has("ip_prefix") && (isOSPF || !fabric.has("ip6_prefix")) {
		return fail("fabric '%s' does not have an IP prefix configured", fabric["id"])
	}
	if !isOSPF {
		return nil
	}
	area, err := strconv.ParseUint(fabric.str("area"), 10, 32)
	if dotted, _ := netip.ParseAddr(fabric.str("area")); dotted.Is4() {
		area, err = uint64(binary.BigEndian.Uint32(dotted.AsSlice())), nil
	}
	switch {
	case err != nil:
		return fail("Area is not a number, nor an ip address")
	case areas[area]:
		return fail("duplicate OSPF area")
	case fabric.has("ip6_prefix"):
		return fail("IPv6 is currently not supported for protocol ospf")
	}
	areas[area] = true
	return nil
}

// checkInterfaces lets a node use an interface only once, in all fabrics together.
func (f fabricConfig) checkInterfaces() error {
	taken := map[string]bool{}
	for _, node := range f.nodes.byID {
		for part := range strings.SplitSeq(strings.Join(node.list("interfaces"), ","), ",") {
			key := node.str("node_id") + " " + part
			if strings.HasPrefix(part, "name=") && taken[key] {
				return fail("interface is already in use by another fabric")
			}
			taken[key] = true
		}
	}
	return nil
}
