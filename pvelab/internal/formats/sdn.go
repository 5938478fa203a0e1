package formats

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// registerSDNFormats registers the SDN formats. In PVE 9, IDs have their own patterns.
func registerSDNFormats() {
	registerPattern("pve-pool-network", `vnet/[^/]+/[^/]+(/([1-9]\d{0,3}|\*))?`,
		"'%s' is not a valid network resource, expected 'vnet/<zone>/<vnet>[/<tag>|/*]'")
	registerSDNID("zone", OlderSuffix, 8)
	registerSDNID("vnet", OlderSuffix, 8)
	registerSDNID("controller", "", 64)
	const shortID, rule = `[a-zA-Z][a-zA-Z0-9]{1,7}`, "must be 2-8 characters long, start with a letter, and contain only alphanumeric characters"
	registerPattern("pve-sdn-zone-id", shortID, "invalid SDN zone '%s', "+rule)
	registerPattern("pve-sdn-vnet-id", shortID, "invalid SDN VNet '%s', "+rule)
	registerRoutingFormats()
	registerPattern("pve-sdn-ipam-id", `(?i)[a-z][a-z0-9]*[a-z0-9]`, "ipam ID '%s' contains illegal characters")
	registerPattern("pve-sdn-dns-id", `(?i)[a-z][a-z0-9]*[a-z0-9]`, "dns ID '%s' contains illegal characters")
	registerPattern("pve-sdn-fabric-id", `[a-zA-Z0-9][a-zA-Z0-9-]{0,6}[a-zA-Z0-9]?`, "Fabric ID '%s' contains illegal characters")
	registerPattern("pve-sdn-bgp-rt", `\d{1,10}:\d{1,10}`, "value does not look like a valid bgp route-target")
	registerPattern("pve-sdn-isis-net", `[a-fA-F0-9]{2}(\.[a-fA-F0-9]{4}){3,9}\.[a-fA-F0-9]{2}`, "value does not look like a valid isis net")
	registerFormat("pve-sdn-subnet-id", func(value string) error {
		cidr := value
		if !strings.Contains(value, "/") {
			cidr = SubnetCIDR(value)
		}
		if !isCIDRv4(cidr) && !isCIDRv6(cidr) {
			return errors.New("value does not look like a valid CIDR network")
		}
		return nil
	})
}

// registerRoutingFormats registers the formats of static routes, route filters and fabrics.
func registerRoutingFormats() {
	const filterID = `[a-zA-Z0-9][\w-]{0,30}[a-zA-Z0-9]?`
	registerPattern("pve-sdn-route-map-id", filterID, "route map ID '%s' contains illegal characters")
	registerPattern("pve-sdn-prefix-list-id", filterID, "prefix list ID '%s' contains illegal characters")
	registerPattern("pve-sdn-wireguard-key", `[a-zA-Z0-9+/-]{43}=`, "invalid wireguard key format")
	registerPattern("pve-sdn-wireguard-iface-name", `[a-zA-Z0-9][a-zA-Z0-9-]{0,6}[a-zA-Z0-9]?`,
		"WireGuard interface name '%s' contains illegal characters or exceeds the eight character limit")
	registerFormat("pve-sdn-fabric-ospf-area", func(value string) error {
		if _, err := strconv.ParseUint(value, 10, 32); err != nil && !isIPv4(value) {
			return errors.New("ospf area must be either an ipv4 address or an unsigned 32-bit integer")
		}
		return nil
	})
	registerFormat("FullRangeCIDR", func(value string) error {
		if _, err := netip.ParsePrefix(value); err != nil {
			return errors.New("value does not look like a valid CIDR network")
		}
		return nil
	})
}

var sdnIDRE = regexp.MustCompile(`^(?i)[a-z][a-z0-9_-]*[a-z0-9]$`)

func registerSDNID(what, suffix string, longest int) {
	registerFormat("pve-sdn-"+what+"-id"+suffix, func(value string) error {
		if !sdnIDRE.MatchString(value) || longest < 64 && strings.ContainsAny(value, "_-") {
			return fmt.Errorf("%s ID '%s' contains illegal characters", what, value)
		}
		if len(value) > longest {
			return fmt.Errorf("%s ID '%s' can't be more length than %d characters", what, value, longest)
		}
		return nil
	})
}

// SubnetCIDR returns the network of a subnet ID, which consists of zone, network and mask.
func SubnetCIDR(id string) string {
	_, rest, _ := strings.Cut(id, "-")
	return strings.Replace(rest, "-", "/", 1)
}
