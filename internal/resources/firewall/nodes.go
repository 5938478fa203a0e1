package firewall

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// service is a port on which the nodes connect to each other.
type service struct {
	name, protocol string
	port           int
	// macro and portName are the other ways in which a rule can name the port.
	macro, portName string
}

var (
	// managementServices must stay open to the provider too.
	managementServices = []service{{"the API", "tcp", 8006, "PMG", ""}, {"SSH", "tcp", 22, "SSH", "ssh"}}
	corosyncService    = service{name: "corosync", protocol: "udp", port: 5405}
	cephOSDService     = service{"Ceph's OSDs", "tcp", 6800, "Ceph", ""}
	cephServices       = []service{{"Ceph's monitors", "tcp", 3300, "Ceph", ""}, {"Ceph's monitors", "tcp", 6789, "Ceph", ""}, cephOSDService}
)

// nodeAddress is one address of a node.
type nodeAddress struct {
	node    string
	address netip.Addr
}

// flow is a connection that one node opens to another.
type flow struct {
	service
	from, to nodeAddress
}

func (f flow) String() string {
	return fmt.Sprintf("%s (%s port %d) from %s (%s) to %s (%s)", f.name, strings.ToUpper(f.protocol), f.port, f.from.node, f.from.address, f.to.node, f.to.address)
}

// flowsBetween returns the flows between all addresses of different nodes.
func flowsBetween(addresses []nodeAddress, services ...service) (flows []flow) {
	for _, each := range services {
		for _, from := range addresses {
			for _, to := range addresses {
				if from.node != to.node && from.address.Is4() == to.address.Is4() {
					flows = append(flows, flow{each, from, to})
				}
			}
		}
	}
	return flows
}

// readFlows returns the connections that the nodes of a cluster need.
func readFlows(ctx context.Context, client *proxmox.Client, nodes []proxmox.ClusterNode) ([]flow, error) {
	var own []nodeAddress
	for _, node := range nodes {
		own = withAddress(own, node.Name, node.IP)
	}
	flows, known := flowsBetween(own, managementServices...), slices.Clone(own)
	local := max(slices.IndexFunc(nodes, func(node proxmox.ClusterNode) bool { return node.Local }), 0)
	links, err := netmodel.ReadCorosyncLinks(ctx, client, nodes[local].Name)
	if err != nil {
		return nil, err
	}
	for _, link := range links {
		var onLink []nodeAddress
		for _, node := range slices.Sorted(maps.Keys(link)) {
			onLink = append(onLink, nodeAddress{node, link[node]})
		}
		flows, known = append(flows, flowsBetween(onLink, corosyncService)...), append(known, onLink...)
	}
	ofCeph, err := readCephFlows(ctx, client, nodes, known)
	return append(flows, ofCeph...), err
}

// withAddress adds a node's address, which may have a prefix length, unless it is invalid.
func withAddress(addresses []nodeAddress, node, text string) []nodeAddress {
	text, _, _ = strings.Cut(text, "/")
	if address, err := netip.ParseAddr(text); err == nil {
		return append(addresses, nodeAddress{node, address})
	}
	return addresses
}

// readCephFlows returns the flows of the Ceph that the nodes run, if it has a pool. known are some of the nodes' addresses.
func readCephFlows(ctx context.Context, client *proxmox.Client, nodes []proxmox.ClusterNode, known []nodeAddress) ([]flow, error) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(node proxmox.ClusterNode) bool { return !node.Online })
	ceph, err := client.CephNetworks(ctx, nodes)
	if err != nil || ceph == nil {
		return nil, err
	}
	for _, node := range nodes {
		known = withAddress(known, node.Name, ceph.Monitors[node.Name])
		interfaces, err := client.View.List(ctx, "/nodes/{node}/network", map[string]string{"node": node.Name}, nil)
		if err != nil && !isOutOfReach(err) {
			return nil, err
		}
		for _, each := range interfaces {
			known = withAddress(withAddress(known, node.Name, each["cidr"]), node.Name, each["cidr6"])
		}
	}
	slices.SortFunc(known, func(a, b nodeAddress) int { return cmp.Or(cmp.Compare(a.node, b.node), a.address.Compare(b.address)) })
	known = slices.Compact(known)
	within := func(networks []netip.Prefix) []nodeAddress {
		return slices.DeleteFunc(slices.Clone(known), func(each nodeAddress) bool {
			return !slices.ContainsFunc(networks, func(network netip.Prefix) bool { return network.Contains(each.address) })
		})
	}
	return append(flowsBetween(within(ceph.Public), cephServices...), flowsBetween(within(ceph.Cluster), cephOSDService)...), nil
}

// isOutOfReach reports whether one node is down or hidden from the token, which does not keep the others from being checked.
func isOutOfReach(err error) bool { return apierrors.IsUnavailable(err) || apierrors.IsPermission(err) }

// hostFirewall is what filters the traffic of one node. The zero value filters nothing.
type hostFirewall struct {
	definitions
	isActive bool
	// rules are the node's and then the cluster's, with the rules of their security groups.
	rules []proxmox.FirewallRule
}

// blocks reports whether a flow is known to be blocked in the direction "in" or "out". A rule that may match, such as one
// for an interface, is assumed to be meant well: the way between two nodes is not known.
func (h hostFirewall) blocks(f flow, direction string) bool {
	if !h.isActive {
		return false
	}
	for _, rule := range h.rules {
		if !rule.Enabled || (rule.Type != direction && rule.Type != directionGroup) {
			continue
		}
		if rule.Type == directionGroup { // It does not exist yet.
			return false
		}
		switch match := h.match(f, rule); {
		case rule.Action == actionAccept && match != never:
			return false
		case match == surely:
			return true
		}
	}
	policy := cmp.Or(h.options["policy_in"], "DROP")
	if direction != directionIn {
		policy = cmp.Or(h.options["policy_out"], actionAccept)
	}
	return policy != actionAccept && !h.isAllowedByPVE(f, direction)
}

// localNetwork is the alias of the nodes' network. Unless it is defined, PVE detects it. It is part of [managementSet].
const localNetwork = "local_network"

// isAllowedByPVE reports whether one of PVE's own rules accepts a flow. They come after all others, and have none for Ceph.
func (h hostFirewall) isAllowedByPVE(f flow, direction string) bool {
	switch {
	case !slices.Contains(managementServices, f.service):
		return f.service == corosyncService
	case direction == directionIn:
		return h.contains("+"+managementSet, f.from.address) != never
	}
	return h.contains(localNetwork, f.to.address) != never
}

func (h hostFirewall) match(f flow, rule proxmox.FirewallRule) likelihood {
	hasProtocol := rule.Protocol == "" || rule.Protocol == f.protocol || rule.Protocol == protocolNumbers[f.protocol]
	hasMacro := rule.Macro == "" || rule.Macro == f.macro
	if !hasProtocol || !hasMacro || (connection{port: f.port, service: f.portName}).ports(rule.DestinationPort) != surely {
		return never
	}
	match := min(h.contains(rule.Source, f.from.address), h.contains(rule.Destination, f.to.address))
	if rule.Interface != "" || rule.SourcePort != "" {
		return min(match, perhaps)
	}
	return match
}

var protocolNumbers = map[string]string{"tcp": "6", "udp": "17"}

// contains returns whether a rule's source or destination contains an address.
func (h hostFirewall) contains(end string, address netip.Addr) likelihood {
	a := connection{from: address, sets: h.sets, aliases: h.aliases}
	if referenceOf(end) == "+"+managementSet {
		return max(a.inSet(h.sets[managementSet]), a.source(localNetwork))
	}
	return a.source(end)
}
