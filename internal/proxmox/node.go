package proxmox

import (
	"cmp"
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// NodeService reads nodes.
type NodeService struct{ c *Client }

// Node is an entry of the node list.
type Node struct {
	Node string `json:"node"`
	// Status is "online", "offline" or "unknown". An unknown node is online, but has not reported
	// statistics yet, or not for several minutes.
	Status string `json:"status"`
	// SSLFingerprint is the SHA-256 fingerprint of the node's own certificate.
	SSLFingerprint string `json:"ssl_fingerprint"`
	// The remaining fields need Sys.Audit on the node, and are 0 otherwise. Memory is in bytes,
	// Uptime in seconds.
	MaxCPU codec.Int `json:"maxcpu"`
	Mem    codec.Int `json:"mem"`
	MaxMem codec.Int `json:"maxmem"`
	Uptime codec.Int `json:"uptime"`
}

// The statuses of a node that has reported its statistics, and of one that the responding node has
// lost contact with.
const (
	nodeOnline  = "online"
	nodeOffline = "offline"
)

// Online reports whether the node is a live member of the cluster.
func (n Node) Online() bool { return n.Status != nodeOffline }

// Interface is a network interface of a node.
type Interface struct {
	Name string
	// Type is "bridge", "OVSBridge", "eth", "bond", "vlan", "vnet" …
	Type      string
	Active    bool
	Autostart bool
	CIDR      string
	// Ports are a bridge's ports, separated by spaces.
	Ports     string
	VLANAware bool
	Comments  string
}

// Interfaces are the bridges and VNets of a node.
type Interfaces []Interface

// Lookup returns the bridge or VNet of that name, or the zero value.
func (l Interfaces) Lookup(name string) (_ Interface, listed bool) {
	if i := slices.IndexFunc(l, func(each Interface) bool { return each.Name == name }); i >= 0 {
		return l[i], true
	}
	return Interface{}, false
}

// IsUsable reports whether a running guest can be connected to the interface. A node also lists a bridge that has
// not been applied yet, but only VNets that have.
func (i Interface) IsUsable() bool { return i.Active || i.Type == "vnet" }

// List lists the nodes.
func (s *NodeService) List(ctx context.Context) ([]Node, error) {
	return getFromMajority(ctx, s.c, at("nodes"), nil, statusesOf)
}

// Version reads the version of one node; it needs no privilege.
func (s *NodeService) Version(ctx context.Context, node string) (Version, error) {
	return s.c.version(ctx, at("nodes", node, "version"))
}

// Time reads a node's clock, to the second and in its time zone; it needs Sys.Audit on the node.
func (s *NodeService) Time(ctx context.Context, node string) (time.Time, error) {
	var response struct {
		// Time is in Unix seconds.
		Time codec.Int `json:"time"`
		// Local is Time plus the offset of the time zone.
		Local codec.Int `json:"localtime"`
	}
	if err := s.c.get(ctx, at("nodes", node, "time"), nil, &response); err != nil {
		return time.Time{}, err
	}
	zone := time.FixedZone("", int(cmp.Or(response.Local, response.Time)-response.Time))
	return time.Unix(int64(response.Time), 0).In(zone), nil
}

// CPUModels lists the CPU models available to VMs on a node, including the custom models
// ("custom-…") that the token can see.
//
// PVE does not forward this call to the node. qemu-server's get_cpu_models lists the models for the architecture of
// the responding node unless another is named, and only for its own one the model host.
func (s *NodeService) CPUModels(ctx context.Context, node string) ([]string, error) {
	var models []struct {
		Name string `json:"name"`
	}
	query := url.Values{}
	if armNodes, _ := s.c.View.ARMNodes(ctx); len(armNodes) > 0 { // Older versions reject the parameter.
		architecture, _ := s.c.View.Architecture(ctx, node)
		setNonEmpty(query, "arch", string(architecture))
	}
	if err := s.c.get(ctx, at("nodes", node, "capabilities", "qemu", "cpu"), query, &models); err != nil {
		return nil, err
	}
	names := make([]string, 0, len(models)+1)
	for _, model := range models {
		names = append(names, model.Name)
	}
	if len(query) > 0 && !slices.Contains(names, "host") {
		names = append(names, "host")
	}
	return names, nil
}

// Bridges lists the bridges and SDN VNets on a node that the token may attach guests to.
func (s *NodeService) Bridges(ctx context.Context, node string) ([]Interface, error) {
	var entries []struct {
		Name        string     `json:"iface"`
		Type        string     `json:"type"`
		Active      codec.Bool `json:"active"`
		Autostart   codec.Bool `json:"autostart"`
		CIDR        string     `json:"cidr"`
		Ports       codec.Text `json:"bridge_ports"`
		VLANAware   codec.Bool `json:"bridge_vlan_aware"`
		VNetIsAware codec.Bool `json:"vlanaware"`
		Comments    string     `json:"comments"`
	}
	if err := s.c.get(ctx, at("nodes", node, "network"), url.Values{"type": {"any_bridge"}}, &entries); err != nil {
		return nil, err
	}
	interfaces := make([]Interface, len(entries))
	for i, e := range entries {
		interfaces[i] = Interface{
			Name: e.Name, Type: e.Type, Active: bool(e.Active), Autostart: bool(e.Autostart), CIDR: e.CIDR,
			Ports: string(e.Ports), VLANAware: bool(e.VLANAware || e.VNetIsAware), Comments: strings.TrimRight(e.Comments, "\n"),
		}
	}
	return interfaces, nil
}

// Appliances returns the sorted names of the container templates in PVE's appliance index. Each
// node has its own copy of the index, which it updates daily.
func (s *NodeService) Appliances(ctx context.Context, node string) ([]string, error) {
	var found []struct {
		Template string `json:"template"`
	}
	if err := s.c.get(ctx, at("nodes", node, "aplinfo"), nil, &found); err != nil {
		return nil, err
	}
	names := make([]string, len(found))
	for i, each := range found {
		names[i] = each.Template
	}
	slices.Sort(names)
	return names, nil
}

// NetworkConfig is a node's network configuration, which is stored in one file. Changes are staged
// in a second file until they are all applied together.
type NetworkConfig struct {
	// Interfaces includes the staged changes.
	Interfaces []Object
	// PendingDiff is the diff of the staged changes, or "" if there are none.
	PendingDiff string

	listing *Listing
}

// Listing returns the interfaces for [Derive], so that all checks of one read share what they derive from it.
func (c NetworkConfig) Listing() *Listing { return cmp.Or(c.listing, &Listing{Objects: c.Interfaces}) }

// Interface returns the named interface, or nil if it does not exist.
func (c NetworkConfig) Interface(name string) Object {
	i := slices.IndexFunc(c.Interfaces, func(each Object) bool { return each["iface"] == name })
	if i < 0 {
		return nil
	}
	return c.Interfaces[i]
}

// NetworkConfig reads a node's network configuration.
func (s *NodeService) NetworkConfig(ctx context.Context, node string) (NetworkConfig, error) {
	var response json.RawMessage
	route := at("nodes", node, "network")
	waiting, err := s.c.wire.GetChanges(ctx, route, &response)
	err = s.c.markRemoved(ctx, route, err)
	if err != nil {
		return NetworkConfig{}, err
	}
	all, err := objects(response)
	return NetworkConfig{Interfaces: all, PendingDiff: waiting, listing: &Listing{Objects: all}}, err
}

// NetworkConfig is the cached form of [NodeService.NetworkConfig]. The result is shared and must
// not be modified.
func (v *View) NetworkConfig(ctx context.Context, node string) (NetworkConfig, error) {
	key := viewKey[NetworkConfig]{viewID{what: objectsRead, node: node}}
	return shared(ctx, v, key, func(ctx context.Context) (NetworkConfig, error) { return v.c.Nodes.NetworkConfig(ctx, node) })
}
