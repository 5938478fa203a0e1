package network

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// vitalLink is the reason why a node depends on an interface.
type vitalLink struct {
	why string
	// corosync is set if the node needs the interface for quorum, rather than for the provider's
	// connection.
	corosync bool
}

// risk is the summary of an error about the link.
func (l vitalLink) risk(node string) string {
	if l.corosync {
		return "This network change may cut node " + node + " off from its cluster"
	}
	return "This network change may cut the provider off from node " + node
}

// vitalInterfaces returns the interfaces with an address through which the provider, its endpoint or corosync reaches
// a node, and the interfaces below them. It adds an error if it cannot find out.
func (e *networkEdit) vitalInterfaces(ctx context.Context, network proxmox.NetworkConfig) map[string]vitalLink {
	addresses, err := vitalAddresses(ctx, e.data.Client, e.node)
	if err != nil {
		explain.AddError(e.diags, "find out how the provider and the cluster reach node "+e.node, err)
		return nil
	}
	found, model := map[string]vitalLink{}, netmodel.Of(network)
	for _, each := range withActiveAddresses(network) {
		own, isVital := linkOn(each, addresses)
		if !isVital {
			continue
		}
		for _, name := range model.Below(each["iface"]) {
			link := own
			link.why = each["iface"] + " has " + link.why
			if name != each["iface"] {
				link.why += ", and depends on " + name
			}
			found[name] = link
		}
	}
	return found
}

// linkOn returns why the node depends on an interface's own address, if it does.
func linkOn(each proxmox.Object, addresses map[netip.Addr]vitalLink) (link vitalLink, isVital bool) {
	if each["method"] == "dhcp" {
		return vitalLink{why: "a DHCP address, through which the provider may reach the node"}, true
	}
	for _, key := range []string{"cidr", "cidr6"} {
		if prefix, err := netip.ParsePrefix(each[key]); err == nil && addresses[prefix.Addr()].why != "" {
			return addresses[prefix.Addr()], true
		}
	}
	return vitalLink{}, false
}

// withActiveAddresses returns the interfaces, and again those with an address that a pending change removes, because the node still has it.
func withActiveAddresses(network proxmox.NetworkConfig) []proxmox.Object {
	all := slices.Clone(network.Interfaces)
	for _, change := range pendingChanges(network) {
		for _, line := range change.removed {
			cidr, isAddress := strings.CutPrefix(line, "address ")
			if !isAddress {
				continue
			}
			address, _, _ := strings.Cut(cidr, "/")
			for _, owner := range change.owners {
				all = append(all, proxmox.Object{"iface": owner, "cidr": address + "/32"})
			}
		}
	}
	return all
}

// vitalAddresses returns the endpoint's address, the one that the node's name resolves to, and
// those of its corosync links. /cluster/status reports the second, which need not be a link.
func vitalAddresses(ctx context.Context, client *proxmox.Client, node string) (map[netip.Addr]vitalLink, error) {
	addresses, err := corosyncLinks(ctx, client, node)
	if err != nil {
		return nil, err
	}
	endpoint, err := client.EndpointAddress(ctx)
	if err != nil {
		return nil, err
	}
	status, err := client.Cluster.Status(ctx)
	reached := []netip.Addr{endpoint}
	for _, each := range status.Nodes {
		if address, err := netip.ParseAddr(each.IP); err == nil && each.Name == node {
			reached = append(reached, address)
		}
	}
	for _, address := range reached {
		addresses[address] = vitalLink{why: address.String() + ", through which the provider reaches the node"}
	}
	return addresses, err
}

// maxCorosyncLinks is the maximum number of corosync links.
const maxCorosyncLinks = 8

// corosyncLinks returns the addresses of a node's links. A host name is resolved with the node's
// /etc/hosts.
func corosyncLinks(ctx context.Context, client *proxmox.Client, node string) (map[netip.Addr]vitalLink, error) {
	links := map[netip.Addr]vitalLink{}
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
				return nil, err
			}
		}
		if address.IsValid() {
			links[address] = vitalLink{why: fmt.Sprintf("%s, the address of corosync link %d", address, number), corosync: true}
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
