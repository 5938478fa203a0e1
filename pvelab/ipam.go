package pvelab

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/formats"
	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// ipamEntry is an address in PVE's own IPAM. Only containers get one by themselves.
type ipamEntry struct {
	zone, vnet, subnet string
	ip                 netip.Addr
	mac, hostname      string
	vmid               int
}

func (l *Lab) routeIPAM() {
	l.handle(http.MethodGet, "/cluster/sdn/ipams/{ipam}/status", ipamStatus)
	for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete} {
		l.handle(method, "/cluster/sdn/vnets/{vnet}/ips", changeIPAM)
	}
}

func ipamStatus(c *call) (any, error) {
	if c.params.str("ipam") != "pve" {
		return nil, fail("Currently only PVE IPAM is supported!")
	}
	list := []map[string]any{}
	for _, e := range c.lab.ipam {
		if !c.canAny("/sdn/zones/"+e.zone+"/"+e.vnet, sdnPrivileges...) {
			continue
		}
		shown := map[string]any{"zone": e.zone, "vnet": e.vnet, "subnet": e.subnet, "ip": e.ip.String(), "mac": e.mac}
		if e.vmid != 0 {
			shown["vmid"] = e.vmid
		}
		if e.hostname != "" {
			shown["hostname"] = e.hostname
		}
		list = append(list, shown)
	}
	return list, nil
}

func changeIPAM(c *call) (any, error) {
	if err := c.mayUseVnet(); err != nil {
		return nil, err
	}
	l, ip := c.lab, netip.MustParseAddr(c.params.str("ip"))
	subnets := l.dhcpSubnets(c.params.str("vnet"))
	in := slices.IndexFunc(subnets, func(s dhcpSubnet) bool { return s.prefix.Contains(ip) })
	if in < 0 {
		return nil, fail("can't find any subnet for ip %s", ip)
	}
	entry := subnets[in].entry(ip, c.params.str("mac"))
	holder, replaced := l.ipamIndex(entry.zone, ip), -1
	switch c.method {
	case http.MethodDelete:
		if holder < 0 {
			return nil, fail("IP '%s' does not exist in IPAM DB", ip)
		}
		l.ipam = slices.Delete(l.ipam, holder, holder+1)
		return nil, nil
	case http.MethodPut:
		if replaced = l.ipamIndexOfMAC(entry.mac, ip.Is4()); replaced < 0 {
			return nil, fail("can't find any subnet for ip ")
		}
		entry.vmid = c.params.integer("vmid")
	}
	if holder >= 0 && holder != replaced {
		return nil, fail("IP '%s' already exist", ip)
	}
	if replaced >= 0 {
		l.ipam = slices.Delete(l.ipam, replaced, replaced+1)
	}
	l.ipam = append(l.ipam, entry)
	return nil, nil
}

func (l *Lab) ipamIndex(zone string, ip netip.Addr) int {
	return slices.IndexFunc(l.ipam, func(e ipamEntry) bool { return e.zone == zone && e.ip == ip })
}

func (l *Lab) ipamIndexOfMAC(mac string, is4 bool) int {
	return slices.IndexFunc(l.ipam, func(e ipamEntry) bool { return e.mac == mac && e.ip.Is4() == is4 })
}

// dhcpSubnet is an applied subnet in a zone that has DHCP and PVE's own IPAM.
type dhcpSubnet struct {
	zone, vnet string
	prefix     netip.Prefix
	ranges     []string
}

func (s dhcpSubnet) entry(ip netip.Addr, mac string) ipamEntry {
	return ipamEntry{zone: s.zone, vnet: s.vnet, subnet: s.prefix.String(), ip: ip, mac: mac}
}

func (l *Lab) dhcpSubnets(vnet string) (subnets []dhcpSubnet) {
	zone := l.runningSDN(vnetsFile).byID[vnet].str("zone")
	if conf := l.runningSDN(zonesFile).byID[zone]; conf.str("ipam") != "pve" || !conf.has("dhcp") {
		return nil
	}
	all := l.runningSDN(subnetsFile).byID
	for _, id := range sortedKeys(all) {
		if prefix, err := netip.ParsePrefix(formats.SubnetCIDR(id)); err == nil && all[id].str("vnet") == vnet {
			subnets = append(subnets, dhcpSubnet{zone, vnet, prefix, all[id].list("dhcp-range")})
		}
	}
	return subnets
}

// assignAddresses gives each network device of a container the lowest free address of each family that it lacks.
func (l *Lab) assignAddresses(g *guest) {
	for _, key := range sortedKeys(g.conf) {
		if !guestconf.IsNet(key) {
			continue
		}
		nic := parsePairs(g.conf[key])
		for _, subnet := range l.dhcpSubnets(nic["bridge"]) {
			if ip, isFree := l.lowestFree(subnet); isFree && l.ipamIndexOfMAC(nic["hwaddr"], ip.Is4()) < 0 {
				entry := subnet.entry(ip, nic["hwaddr"])
				entry.hostname, entry.vmid = g.conf["hostname"], g.vmid
				l.ipam = append(l.ipam, entry)
			}
		}
	}
}

func (l *Lab) lowestFree(s dhcpSubnet) (netip.Addr, bool) {
	for _, each := range s.ranges {
		first, _ := netip.ParseAddr(parsePairs(each)["start-address"])
		last, _ := netip.ParseAddr(parsePairs(each)["end-address"])
		for ip := first; ip.IsValid() && !last.Less(ip); ip = ip.Next() {
			if l.ipamIndex(s.zone, ip) < 0 {
				return ip, true
			}
		}
	}
	return netip.Addr{}, false
}

// releaseAddresses frees the addresses of a container's network devices.
func (l *Lab) releaseAddresses(g *guest) {
	for key, value := range g.conf {
		if guestconf.IsNet(key) {
			l.ipam = slices.DeleteFunc(l.ipam, func(e ipamEntry) bool { return strings.EqualFold(e.mac, parsePairs(value)["hwaddr"]) })
		}
	}
}
