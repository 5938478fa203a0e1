package seed

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

// System is the program that reads a seed's network configuration in the guest.
type System string

// The systems, by the names that messages use.
const (
	CloudInit System = "cloud-init"
	Talos     System = "Talos"
	Ignition  System = "Afterburn (Flatcar, Fedora CoreOS)"
	Cloudbase System = "cloudbase-init"
)

var (
	cloudbaseData = lazyregexp.New(`(?i)\A\s*(#ps1|rem\s+cmd|<powershell|<script)`)
	ignitionData  = lazyregexp.New(`(?s)\A\s*\{.*"ignition"\s*:`)
	talosData     = lazyregexp.New(`(?m)^"?(machine|cluster)"?:|^"?(apiVersion|version)"?:\s*"?v1alpha|"machine"\s*:`)
)

// DisablingFile turns cloud-init off in a guest.
const DisablingFile = "/etc/cloud/cloud-init.disabled"

// DisablesCloudInit reports whether user data names [DisablingFile].
func DisablesCloudInit(userData string) bool {
	return strings.Contains(plainText(userData), DisablingFile)
}

// plainText returns the text of user data, which may be compressed.
func plainText(userData string) string {
	if isGzip(userData) {
		userData, _ = gunzip(userData, MaxContent) // [InspectUserData] reports damage.
	}
	return textfile.Decode(userData)
}

// SystemOf returns the system that user data is meant for. It defaults to [CloudInit].
func SystemOf(userData string) System {
	switch text := plainText(userData); {
	case isForCloudInit(text):
	case cloudbaseData.MatchString(text):
		return Cloudbase
	case ignitionData.MatchString(text):
		return Ignition
	case talosData.MatchString(text):
		return Talos
	}
	return CloudInit
}

// Unsupported describes each part of a network that would not work, with its remedy. f has the
// configured files. windows is set if the guest is known to run Windows, whatever its user data.
func (n Network) Unsupported(f Files, windows bool) []string {
	system := SystemOf(f.UserData)
	var problems []string
	add := func(applies bool, problem string) {
		if applies {
			problems = append(problems, problem)
		}
	}
	has := func(test func(Interface) bool) bool { return slices.ContainsFunc(n.Interfaces, test) }
	usesSLAAC := has(func(i Interface) bool { return i.IPv6.Auto })
	hasOutsideGateway := has(func(i Interface) bool { return i.IPv4.hasOutsideGateway() || i.IPv6.hasOutsideGateway() })
	name := string(system)
	switch {
	case system == Talos:
		add(len(n.Search) > 0, "Talos ignores dns.domain. Set the search domains in its machine configuration.")
	case system == Ignition:
		const remedy = " Configure that in the Ignition data."
		_, notYAML := mapping(f.VendorData)
		add(notYAML != nil && (f.NetworkConfig != "" || len(n.Interfaces) > 0), name+" reads no network if the vendor data is not a YAML mapping. Remove the vendor data.")
		add(f.NetworkConfig != "" && !hasConfigList(f.NetworkConfig), name+" reads only version 1 of the network configuration, without a key network above it. Write it so, or use interfaces.")
		add(len(n.Search) > 0, name+" ignores dns.domain."+remedy)
		add(usesSLAAC, name+` ignores the method "auto".`+remedy)
		add(has(func(i Interface) bool { return i.IPv4.DHCP && i.IPv6.DHCP }), name+" cannot use DHCP for both IP versions, so the guest gets no DHCPv6."+remedy)
		add(hasOutsideGateway, name+" adds no route to a gateway outside the subnet."+remedy)
	case system == Cloudbase || windows:
		const remedy = " Set that with a script in the user data."
		add(len(n.Search) > 0, "cloudbase-init ignores dns.domain."+remedy)
		add(len(n.Servers) > 0 && !has(Interface.IsStatic), "cloudbase-init ignores dns.servers without a static address."+remedy)
		add(hasOutsideGateway, "cloudbase-init may add no route to a gateway outside the subnet."+remedy)
		add(usesSLAAC && system != Cloudbase, `cloudbase-init fails on the method "auto". Remove ipv6 from the interface: Windows uses SLAAC by default.`)
	}
	competing := n.competingGateways()
	add(len(competing) > 0, strings.Join(competing, " and ")+" each have a gateway, so the default route may differ from boot to boot. "+
		"Keep one gateway for each IP version, or give the routes metrics in network_config.")
	return problems
}

// UnusedServers describes the name servers that netplan and NetworkManager do not get, because no interface has their IP
// version, or returns "".
func (n Network) UnusedServers(f Files) string {
	if SystemOf(f.UserData) != CloudInit || !slices.ContainsFunc(n.Interfaces, Interface.IsStatic) {
		return ""
	}
	const problem = "The seed has no %s interface, so a guest with netplan or NetworkManager may not use the name server %s. Remove it from dns.servers, or give an interface %s."
	if six := n.serversOf(true); len(six) > 0 && !slices.ContainsFunc(n.Interfaces, func(i Interface) bool { return i.IPv6 != IP{} }) {
		return fmt.Sprintf(problem, "IPv6", six[0], `ipv6, for example with the method "auto"`)
	}
	if four := n.serversOf(false); len(four) > 0 && !slices.ContainsFunc(n.Interfaces, func(i Interface) bool { return i.IPv4 != IP{} }) {
		return fmt.Sprintf(problem, "IPv4", four[0], "ipv4")
	}
	return ""
}

// competingGateways returns the interfaces with a gateway of the same IP version, if there are several.
func (n Network) competingGateways() []string {
	var four, six []string
	for _, each := range n.Interfaces {
		if each.IPv4.Gateway != "" {
			four = append(four, each.Name)
		}
		if each.IPv6.Gateway != "" {
			six = append(six, each.Name)
		}
	}
	for _, names := range [][]string{four, six} {
		if len(names) > 1 {
			return names
		}
	}
	return nil
}

func hasConfigList(networkConfig string) bool {
	root, err := mapping(networkConfig)
	return err == nil && valueOf(root, "config") != nil
}
