package netmodel

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// VitalLink is the reason why a node depends on an address.
type VitalLink struct {
	Why string
	// IsProvider is set if the provider's connection needs the address, and IsCorosync if the node's quorum does.
	IsProvider, IsCorosync bool
}

// And returns the link that has both reasons. Either may be the zero value.
func (l VitalLink) And(other VitalLink) VitalLink {
	if l.Why != "" && other.Why != "" && l.Why != other.Why {
		other.Why = l.Why + ", and " + other.Why
	}
	return VitalLink{cmp.Or(other.Why, l.Why), l.IsProvider || other.IsProvider, l.IsCorosync || other.IsCorosync}
}

// Risk returns the summary of an error about the link.
func (l VitalLink) Risk(node string) string {
	switch {
	case l.Why == "":
		return "This network change may cut an address of node " + node + " off from its subnet"
	case !l.IsCorosync:
		return "This network change may cut the provider off from node " + node
	case l.IsProvider:
		return "This network change may cut the provider off from node " + node + ", and the node off from its cluster"
	}
	return "This network change may cut node " + node + " off from its cluster"
}

// Vitals are the addresses that connect a node to the provider and to its cluster.
type Vitals struct {
	// Own are the node's addresses: the endpoint's, the one that its name resolves to, and those of its corosync links.
	Own map[netip.Addr]VitalLink
	// peers are the addresses that the node has to reach: the provider's, and the corosync links of the other nodes.
	peers map[netip.Addr]VitalLink
	// ServesEndpoint is set if the provider reaches other nodes through this one.
	ServesEndpoint bool
}

// ReadVitals reads the vital addresses of a node. With an error, it returns those that it could read.
func ReadVitals(ctx context.Context, client *proxmox.Client, node string) (Vitals, error) {
	v := Vitals{Own: map[netip.Addr]VitalLink{}, peers: map[netip.Addr]VitalLink{}}
	links, linksErr := ReadCorosyncLinks(ctx, client, node)
	v.addCorosyncLinks(links, node)
	endpoint, err := client.EndpointAddress(ctx)
	if err != nil {
		return v, err
	}
	local, localErr := client.LocalAddress(ctx)
	v.peers[local] = VitalLink{Why: local.String() + ", the provider's own address", IsProvider: true}
	status, err := client.View.ClusterStatus(ctx)
	reached := []netip.Addr{endpoint}
	for _, each := range status.Nodes {
		if address, err := netip.ParseAddr(each.IP); err == nil && each.Name == node {
			reached, v.ServesEndpoint = append(reached, address), each.Local && len(status.Nodes) > 1
		}
	}
	for _, address := range slices.Compact(reached) {
		link := v.Own[address]
		link.Why, link.IsProvider = cmp.Or(link.Why, address.String())+", through which the provider reaches the node", true
		v.Own[address] = link
	}
	return v, cmp.Or(linksErr, localErr, err)
}

// HasCorosync reports whether the node is in a cluster with others.
func (v Vitals) HasCorosync() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(v.peers)), func(link VitalLink) bool { return link.IsCorosync })
}

// LinkOn returns why the node depends on the addresses or the gateway of an interface, if it does.
func (v Vitals) LinkOn(n Network, each proxmox.Object) (link VitalLink, isVital bool) {
	if each["method"] == "dhcp" {
		return VitalLink{Why: "a DHCP address, through which the provider may reach the node", IsProvider: true}, true
	}
	for _, prefix := range prefixesOf(each) {
		link = link.And(v.Own[prefix.Addr()])
	}
	if link.Why == "" {
		link = v.linkOfGateway(n, each)
	}
	return link, link.Why != ""
}

// addCorosyncLinks adds the links of all nodes.
func (v Vitals) addCorosyncLinks(links CorosyncLinks, node string) {
	for number, addresses := range links {
		for member, address := range addresses {
			link := VitalLink{Why: fmt.Sprintf("%s, the address of corosync link %d", address, number), IsCorosync: true}
			if member == node {
				v.Own[address] = link
			} else {
				link.Why += " of node " + member
				v.peers[address] = link
			}
		}
	}
}
