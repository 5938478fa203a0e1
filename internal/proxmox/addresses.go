package proxmox

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// uplinkName matches the usual names of a bridge or bond over a guest's network devices, and of its VLANs. An agent does
// not report ports, so only the name tells those from internal bridges, such as docker0, br-3f9c0a1b2d4e, cni0 or virbr0.
var uplinkName = lazyregexp.New(`^((br|bridge|vmbr|ovsbr|bond|team)\d+|br-(ex|lan)|nm-(bridge|bond))(\.\d+)?$`)

// NetworkDevice is what a guest's configuration says about the addresses of a network device.
type NetworkDevice struct {
	MAC    string
	Static []netip.Addr
	// Leases is set if the device is configured for DHCP or SLAAC.
	Leases bool
}

// AssignAddresses returns the name and the addresses that a guest reports for each of its devices, which are in the
// order of their slots. A device has the addresses of the interfaces with its MAC address, and of the one that has its
// static address instead. Otherwise it may be the port of the next bridge or bond.
func AssignAddresses(devices []NetworkDevice, reported []AgentInterface) []AgentInterface {
	found := make([]AgentInterface, len(devices))
	var others []AgentInterface
	for _, each := range reported {
		if i := slices.IndexFunc(devices, func(d NetworkDevice) bool { return d.MAC != "" && strings.EqualFold(d.MAC, each.MAC) }); i >= 0 {
			// A device is listed before the bridges and VLANs that share its MAC address.
			found[i].Name, found[i].IPs = cmp.Or(found[i].Name, each.Name), append(found[i].IPs, each.IPs...)
		} else if each.isReachable() {
			others = append(others, each)
		}
	}
	slices.SortStableFunc(others, func(a, b AgentInterface) int { return strings.Compare(a.Name, b.Name) })
	take := func(i int, fits func(AgentInterface) bool) {
		if at := slices.IndexFunc(others, fits); at >= 0 {
			found[i].IPs = append(found[i].IPs, others[at].IPs...)
			others = slices.Delete(others, at, at+1)
		}
	}
	for i, device := range devices {
		for _, address := range device.Static {
			// kube-proxy repeats a node's address among those of its services.
			has := func(each AgentInterface) bool {
				return !strings.HasPrefix(each.Name, "kube-") && slices.ContainsFunc(each.IPs, func(p netip.Prefix) bool { return p.Addr() == address })
			}
			if !has(found[i]) {
				take(i, has)
			}
		}
	}
	for i, device := range devices {
		// A port has not even a link-local address, unlike a device that waits for its lease.
		if len(found[i].IPs) == 0 && (device.Leases || !slices.ContainsFunc(found, AgentInterface.isReachable)) {
			take(i, func(each AgentInterface) bool { return uplinkName.MatchString(each.Name) })
		}
	}
	return found
}

func (a AgentInterface) isReachable() bool { return len(ReachableAddresses(a.IPs, nil)) > 0 }

// ReachableAddresses returns those of a device's addresses that can be reached from outside. Static ones come first,
// then the rest in reported order. Host addresses (/32, /128) come last, because they usually float, as keepalived's do.
func ReachableAddresses(prefixes []netip.Prefix, static []netip.Addr) (all []netip.Addr) {
	rank := func(prefix netip.Prefix) int {
		switch {
		case slices.Contains(static, prefix.Addr()):
			return 0
		case !prefix.IsSingleIP():
			return 1
		}
		return 2
	}
	for _, prefix := range slices.SortedStableFunc(slices.Values(prefixes), func(a, b netip.Prefix) int { return rank(a) - rank(b) }) {
		if address := prefix.Addr(); address.IsGlobalUnicast() && !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	return all
}
