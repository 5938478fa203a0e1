package proxmox

import (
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
	// Status is "online", "offline", or "unknown" for a node that is online and has
	// told no figures yet, or for minutes.
	Status string `json:"status"`
	// SSLFingerprint is the SHA-256 fingerprint of the node's own certificate.
	SSLFingerprint string `json:"ssl_fingerprint"`
	// What follows needs Sys.Audit on the node and is 0 otherwise. Memory is in
	// bytes, Uptime in seconds.
	MaxCPU codec.Int `json:"maxcpu"`
	Mem    codec.Int `json:"mem"`
	MaxMem codec.Int `json:"maxmem"`
	Uptime codec.Int `json:"uptime"`
}

// The statuses of nodes that have told their figures, and of those that the one which
// answers is not in touch with.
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
	// Ports are a bridge's ports, separated by blanks.
	Ports     string
	VLANAware bool
	Comments  string
}

// List lists the nodes.
func (s *NodeService) List(ctx context.Context) ([]Node, error) {
	var nodes []Node
	err := s.c.get(ctx, at("nodes"), nil, &nodes)
	return nodes, err
}

// Version reads the version of one node; it needs no privilege.
func (s *NodeService) Version(ctx context.Context, node string) (Version, error) {
	return s.c.version(ctx, at("nodes", node, "version"))
}

// Time reads a node's clock, to the second; it needs Sys.Audit on the node.
func (s *NodeService) Time(ctx context.Context, node string) (time.Time, error) {
	var answer struct {
		// Time is in seconds since 1970, UTC.
		Time codec.Int `json:"time"`
	}
	if err := s.c.get(ctx, at("nodes", node, "time"), nil, &answer); err != nil {
		return time.Time{}, err
	}
	return time.Unix(int64(answer.Time), 0), nil
}

// CPUModels names the processors that VMs on a node may have, the cluster's own among
// them ("custom-…") as far as the token may see them.
func (s *NodeService) CPUModels(ctx context.Context, node string) ([]string, error) {
	var models []struct {
		Name string `json:"name"`
	}
	if err := s.c.get(ctx, at("nodes", node, "capabilities", "qemu", "cpu"), nil, &models); err != nil {
		return nil, err
	}
	names := make([]string, len(models))
	for i, model := range models {
		names[i] = model.Name
	}
	return names, nil
}

// Bridges lists what guests on a node may be attached to: bridges, and the
// VNets of its software-defined network, as far as the token may use them.
func (s *NodeService) Bridges(ctx context.Context, node string) ([]Interface, error) {
	var entries []struct {
		Name      string     `json:"iface"`
		Type      string     `json:"type"`
		Active    codec.Bool `json:"active"`
		Autostart codec.Bool `json:"autostart"`
		CIDR      string     `json:"cidr"`
		Ports     codec.Text `json:"bridge_ports"`
		VLANAware codec.Bool `json:"bridge_vlan_aware"`
		Comments  string     `json:"comments"`
	}
	if err := s.c.get(ctx, at("nodes", node, "network"), url.Values{"type": {"any_bridge"}}, &entries); err != nil {
		return nil, err
	}
	interfaces := make([]Interface, len(entries))
	for i, e := range entries {
		interfaces[i] = Interface{
			Name: e.Name, Type: e.Type, Active: bool(e.Active), Autostart: bool(e.Autostart), CIDR: e.CIDR,
			Ports: string(e.Ports), VLANAware: bool(e.VLANAware), Comments: strings.TrimRight(e.Comments, "\n"),
		}
	}
	return interfaces, nil
}

// Appliances names the container templates of PVE's own list, sorted. Each node has a copy
// of it, which it renews once a day.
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

// NetworkConfig is the configuration of a node's network, in one file. Changes wait in
// another one until somebody has the node apply all of them.
type NetworkConfig struct {
	// Interfaces are as they are once that is done.
	Interfaces []Object
	// Waiting is the difference that it makes, as diff writes it; "" where nothing waits.
	Waiting string
}

// Interface finds an interface, nil where there is none.
func (c NetworkConfig) Interface(name string) Object {
	i := slices.IndexFunc(c.Interfaces, func(each Object) bool { return each["iface"] == name })
	if i < 0 {
		return nil
	}
	return c.Interfaces[i]
}

// NetworkConfig reads the configuration of a node's network.
func (s *NodeService) NetworkConfig(ctx context.Context, node string) (NetworkConfig, error) {
	var answer json.RawMessage
	waiting, err := s.c.wire.GetChanges(ctx, at("nodes", node, "network"), &answer)
	if err != nil {
		return NetworkConfig{}, err
	}
	all, err := objects(answer)
	return NetworkConfig{Interfaces: all, Waiting: waiting}, err
}

// NetworkConfig is [NodeService.NetworkConfig], read once for all who ask within the view's
// life. It is shared: not to be changed.
func (v *View) NetworkConfig(ctx context.Context, node string) (NetworkConfig, error) {
	key := viewKey[NetworkConfig]{viewPlace{what: objectsRead, node: node}}
	return shared(ctx, v, key, func(ctx context.Context) (NetworkConfig, error) { return v.c.Nodes.NetworkConfig(ctx, node) })
}
