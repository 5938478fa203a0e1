package seed

import (
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// Network is a guest's network configuration.
type Network struct {
	Interfaces []Interface
	Resolver
}

// Names returns the names of the interfaces.
func (n Network) Names() (names []string) {
	for _, each := range n.Interfaces {
		names = append(names, each.Name)
	}
	return names
}

// Resolver has the addresses of name servers, and search domains.
type Resolver struct{ Servers, Search []string }

// serversOf returns the name servers of one IP version.
func (r Resolver) serversOf(isSix bool) []string {
	return slices.DeleteFunc(slices.Clone(r.Servers), func(server string) bool { return strings.Contains(server, ":") != isSix })
}

func (r Resolver) isSet() bool { return len(r.Servers)+len(r.Search) > 0 }

// Interface is the configuration of a network interface in the guest.
type Interface struct {
	// Name is the interface's name in the guest ("eth0"). MAC identifies it.
	Name, MAC  string
	IPv4, IPv6 IP
}

// IP is how an interface gets its address of one IP version.
type IP struct {
	// Address is static, with its prefix length. It and its Gateway may be empty.
	Address, Gateway string
	// DHCP asks for a lease. Auto accepts router advertisements.
	DHCP, Auto bool
}

// IsStatic reports whether the interface has a static address.
func (i Interface) IsStatic() bool { return i.IPv4.Address != "" || i.IPv6.Address != "" }

// UsesDHCP reports whether the interface asks for a lease.
func (i Interface) UsesDHCP() bool { return i.IPv4.DHCP || i.IPv6.DHCP }

func (i Interface) hasGateway() bool { return i.IPv4.Gateway != "" || i.IPv6.Gateway != "" }

// hasOutsideGateway reports whether the gateway is not in the subnet of the address.
func (ip IP) hasOutsideGateway() bool {
	subnet, _ := netip.ParsePrefix(ip.Address)
	gateway, err := netip.ParseAddr(ip.Gateway)
	isOnEveryLink := gateway.Is6() && gateway.IsLinkLocalUnicast()
	areValid := err == nil && subnet.IsValid()
	return areValid && !subnet.Contains(gateway) && !isOnEveryLink
}

// Config renders the network configuration for the system that reads it.
func (n Network) Config(system System) (string, error) {
	if n.needsVersion2(system) {
		return YAML(n.version2())
	}
	return YAML(n.version1(system))
}

// needsVersion2 reports the exceptions to version 1, which Proxmox VE writes too. Afterburn reads no
// other, and cloud-init loses the gateways of version 2 under ifupdown.
//
// Talos takes a gateway outside the subnet only from version 2. And under netplan, cloud-init gives the
// name servers of version 1 only to static interfaces, which may not reach them without a gateway.
func (n Network) needsVersion2(system System) bool {
	isDynamic := func(i Interface) bool { return !i.IsStatic() }
	losesResolver := n.isSet() && slices.ContainsFunc(n.Interfaces, isDynamic) && !slices.ContainsFunc(n.Interfaces, Interface.hasGateway)
	return system == Talos || (system == CloudInit && losesResolver)
}

type networkV1 struct {
	Version int       `yaml:"version"`
	Config  []entryV1 `yaml:"config"`
}

// entryV1 is an interface, or the name servers.
type entryV1 struct {
	Type    string   `yaml:"type"`
	Name    string   `yaml:"name,omitempty"`
	MAC     string   `yaml:"mac_address,omitempty"`
	Subnets []subnet `yaml:"subnets,omitempty"`
	// Servers is nil for an interface. cloud-init requires the list for name servers, even if it is empty.
	Servers *[]string `yaml:"address,omitempty"`
	Search  []string  `yaml:"search,omitempty"`
}

type subnet struct {
	Type    string    `yaml:"type"`
	Address string    `yaml:"address,omitempty"`
	Gateway string    `yaml:"gateway,omitempty"`
	Servers []string  `yaml:"dns_nameservers,omitempty"`
	Search  []string  `yaml:"dns_search,omitempty"`
	Routes  []routeV1 `yaml:"routes,omitempty"`
}

type routeV1 struct {
	Network string `yaml:"network"`
	Gateway string `yaml:"gateway"`
}

func (n Network) version1(system System) networkV1 {
	config := networkV1{Version: 1}
	for _, each := range n.Interfaces {
		entry := entryV1{Type: "physical", Name: each.Name, MAC: each.MAC}
		if system == Ignition {
			entry.Name = "" // Afterburn renames no interface, and would require the name to match too.
		}
		switch {
		case each.IPv4.Address != "":
			entry.Subnets = append(entry.Subnets, n.staticSubnet("static", each.IPv4, system))
		case each.IPv4.DHCP:
			entry.Subnets = append(entry.Subnets, subnet{Type: "dhcp"}) // cloudbase-init fails on "dhcp4".
		}
		switch {
		case each.IPv6.Address != "":
			entry.Subnets = append(entry.Subnets, n.staticSubnet("static6", each.IPv6, system))
		case each.IPv6.DHCP && (system != Ignition || !each.IPv4.DHCP): // Afterburn would drop DHCP for IPv4.
			entry.Subnets = append(entry.Subnets, subnet{Type: "dhcp6"})
		case each.IPv6.Auto && system != Cloudbase: // It fails on this type, and SLAAC is the default of Windows.
			entry.Subnets = append(entry.Subnets, subnet{Type: "ipv6_slaac"})
		}
		if system == CloudInit && len(entry.Subnets) == 2 {
			n.shareResolver(&entry.Subnets[0], &entry.Subnets[1])
		}
		config.Config = append(config.Config, entry)
	}
	if n.isSet() {
		config.Config = append(config.Config, entryV1{Type: "nameserver", Servers: &n.Servers, Search: n.Search})
	}
	return config
}

// staticSubnet repeats the resolver in the subnet, for renderers that configure DNS by interface. It leaves out the servers
// of the other IP version: cloudbase-init would not sort them out, and NetworkManager's renderer may turn that version off
// for them.
//
// cloud-init 22.4 does not mark a gateway outside the subnet as on the link, so that gets a route of its own.
func (n Network) staticSubnet(kind string, ip IP, system System) subnet {
	isSix := strings.Contains(ip.Address, ":")
	s := subnet{Type: kind, Address: ip.Address, Gateway: ip.Gateway, Servers: n.serversOf(isSix)}
	if len(s.Servers) > 0 {
		s.Search = n.Search
	}
	switch {
	case system != CloudInit || !ip.hasOutsideGateway():
	case isSix:
		s.Routes = []routeV1{{ip.Gateway + "/128", "::"}}
	default:
		s.Routes = []routeV1{{ip.Gateway + "/32", "0.0.0.0"}}
	}
	return s
}

// shareResolver arranges the resolver in the subnets of an interface with both IP versions.
//
// If only one is static, its servers would be all that the interface gets. So the dynamic one takes all: NetworkManager's
// renderer reads them there, and those for netplan and Windows use the common list.
//
// For ifupdown, cloud-init 25.3 copies the IPv4 servers to an IPv6 subnet without a resolver, and filters them down to an
// empty option, which makes the file invalid. A search domain in that subnet prevents the copy.
func (n Network) shareResolver(four, six *subnet) {
	static, dynamic := four, six
	if four.Address == "" {
		static, dynamic = six, four
	}
	usesBoth := len(n.serversOf(true)) > 0 && (dynamic == six || len(n.serversOf(false)) > 0)
	switch {
	case usesBoth && static.Address != "" && dynamic.Address == "":
		static.Servers, static.Search, dynamic.Servers, dynamic.Search = nil, nil, n.Servers, n.Search
	case len(four.Servers) > 0:
		six.Search = n.Search
	}
}

var namedMAC = lazyregexp.New(`\bmac_?address["']?\s*:\s*["']?([[:xdigit:]]{2}:){5}[[:xdigit:]]{2}\b`)

// LowerMACs returns a network configuration with its MAC addresses in small letters. cloud-init finds no device by one in capitals.
func LowerMACs(config string) string { return namedMAC.ReplaceAllStringFunc(config, strings.ToLower) }

type netplan struct {
	Version   int                 `yaml:"version"`
	Ethernets map[string]ethernet `yaml:"ethernets"`
}

type ethernet struct {
	Match       map[string]string `yaml:"match"`
	SetName     string            `yaml:"set-name"`
	DHCP4       bool              `yaml:"dhcp4"`
	DHCP6       bool              `yaml:"dhcp6"`
	AcceptRA    *bool             `yaml:"accept-ra,omitempty"`
	Addresses   []string          `yaml:"addresses,omitempty"`
	Routes      []route           `yaml:"routes,omitempty"`
	Nameservers *nameservers      `yaml:"nameservers,omitempty"`
}

type route struct {
	To     string `yaml:"to"`
	Via    string `yaml:"via"`
	OnLink bool   `yaml:"on-link,omitempty"`
}

type nameservers struct {
	Addresses []string `yaml:"addresses,omitempty"`
	Search    []string `yaml:"search,omitempty"`
}

// version2 matches interfaces by MAC address and also names them, because not every renderer keeps
// the kernel's name for an interface that is only matched. onLink marks gateways outside the subnet.
func (n Network) version2() netplan {
	plan := netplan{Version: 2, Ethernets: map[string]ethernet{}}
	for _, each := range n.Interfaces {
		e := ethernet{Match: map[string]string{"macaddress": each.MAC}, SetName: each.Name, DHCP4: each.IPv4.DHCP, DHCP6: each.IPv6.DHCP}
		if each.IPv6.Auto {
			e.AcceptRA = new(true)
		}
		add := func(ip IP, everywhere string) {
			if ip.Address != "" {
				e.Addresses = append(e.Addresses, ip.Address)
			}
			if ip.Gateway != "" {
				e.Routes = append(e.Routes, route{everywhere, ip.Gateway, ip.hasOutsideGateway()})
			}
		}
		add(each.IPv4, "0.0.0.0/0")
		add(each.IPv6, "::/0")
		if n.isSet() {
			e.Nameservers = &nameservers{n.Servers, n.Search}
		}
		plan.Ethernets[each.Name] = e
	}
	return plan
}
