package netmodel

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// VitalLink is the reason why a node depends on an interface.
type VitalLink struct {
	Why string
	// IsCorosync is set if the node needs the interface for quorum, rather than for the provider's
	// connection.
	IsCorosync bool
}

// LinkOn returns why the node depends on an interface's own address, if it does.
func LinkOn(each proxmox.Object, addresses map[netip.Addr]VitalLink) (link VitalLink, isVital bool) {
	if each["method"] == "dhcp" {
		return VitalLink{Why: "a DHCP address, through which the provider may reach the node"}, true
	}
	for _, key := range []string{"cidr", "cidr6"} {
		if prefix, err := netip.ParsePrefix(each[key]); err == nil && addresses[prefix.Addr()].Why != "" {
			return addresses[prefix.Addr()], true
		}
	}
	return VitalLink{}, false
}

// VitalAddresses returns the endpoint's address, the one that the node's name resolves to, and
// those of its corosync links. /cluster/status reports the second, which need not be a link. With an
// error, it returns those that it could read.
func VitalAddresses(ctx context.Context, client *proxmox.Client, node string) (map[netip.Addr]VitalLink, error) {
	addresses, linksErr := corosyncLinks(ctx, client, node)
	endpoint, err := client.EndpointAddress(ctx)
	if err != nil {
		return addresses, err
	}
	status, err := client.Cluster.Status(ctx)
	reached := []netip.Addr{endpoint}
	for _, each := range status.Nodes {
		if address, err := netip.ParseAddr(each.IP); err == nil && each.Name == node {
			reached = append(reached, address)
		}
	}
	for _, address := range reached {
		addresses[address] = VitalLink{Why: address.String() + ", through which the provider reaches the node"}
	}
	return addresses, cmp.Or(linksErr, err)
}

// maxCorosyncLinks is the maximum number of corosync links.
const maxCorosyncLinks = 8

// corosyncLinks returns the addresses of a node's links. A host name is resolved with the node's
// /etc/hosts.
func corosyncLinks(ctx context.Context, client *proxmox.Client, node string) (map[netip.Addr]VitalLink, error) {
	links := map[netip.Addr]VitalLink{}
	members, err := client.View.List(ctx, "/cluster/config/nodes", nil, nil)
	at := slices.IndexFunc(members, func(member proxmox.Object) bool { return member["node"] == node })
	if at < 0 {
		return links, err
	}
	for number := range maxCorosyncLinks {
		host := members[at][fmt.Sprintf("ring%d_addr", number)]
		address, err := netip.ParseAddr(host)
		if err != nil && host != "" {
			if address, err = lookUpHost(ctx, client, node, host); err != nil {
				return links, err
			}
		}
		if address.IsValid() {
			links[address] = VitalLink{Why: fmt.Sprintf("%s, the address of corosync link %d", address, number), IsCorosync: true}
		}
	}
	return links, nil
}

// lookUpHost resolves a name with a node's /etc/hosts. It returns the zero address if the name is
// not in it.
func lookUpHost(ctx context.Context, client *proxmox.Client, node, host string) (netip.Addr, error) {
	files, err := client.View.List(ctx, "/nodes/{node}/hosts", map[string]string{"node": node}, nil)
	for _, file := range files {
		for line := range strings.Lines(file["data"]) {
			entry, _, _ := strings.Cut(line, "#")
			if words := strings.Fields(strings.ToLower(entry)); slices.Contains(words, strings.ToLower(host)) {
				address, _ := netip.ParseAddr(words[0])
				return address, nil
			}
		}
	}
	return netip.Addr{}, err
}
