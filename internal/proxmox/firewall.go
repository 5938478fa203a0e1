package proxmox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
	"terraform-provider-proxmox/internal/runfacts"
)

// FirewallService reads and changes the firewall of guests, nodes, the cluster,
// VNets and security groups.
type FirewallService struct {
	c *Client

	// agreed has, by path, the first content that all nodes behind a load balancer agreed on: see [FirewallService.get].
	agreed sync.Map
}

// FirewallKind is the kind of object that a firewall belongs to.
type FirewallKind string

// The kinds of firewalls.
const (
	FirewallVM        FirewallKind = "vm"
	FirewallContainer FirewallKind = "container"
	FirewallNode      FirewallKind = "node"
	FirewallCluster   FirewallKind = "cluster"
	FirewallGroup     FirewallKind = "security_group"
	FirewallVNet      FirewallKind = "vnet"
)

// FirewallScope identifies one firewall.
type FirewallScope struct {
	Kind FirewallKind
	// VMID identifies the guest.
	VMID int
	// Node is the firewall's node. For a guest it can be any online node, because guest firewall
	// files are stored cluster-wide.
	Node string
	// Group is a security group's name, in lower case as PVE stores it.
	Group string
	// VNet is the name of an SDN VNet.
	VNet string
}

// IsGuest reports whether the scope belongs to a guest.
func (s FirewallScope) IsGuest() bool { return s.Kind == FirewallVM || s.Kind == FirewallContainer }

// GuestKind returns the kind of guest that the scope belongs to.
func (s FirewallScope) GuestKind() guestconfig.Kind {
	if s.Kind == FirewallContainer {
		return guestconfig.KindContainer
	}
	return guestconfig.KindVM
}

// String returns the scope's name, such as vm/110, node/pve1, cluster or security_group/web. It
// does not depend on a guest's node.
func (s FirewallScope) String() string {
	switch s.Kind {
	case FirewallVM, FirewallContainer:
		return string(s.Kind) + "/" + strconv.Itoa(s.VMID)
	case FirewallNode:
		return string(s.Kind) + "/" + s.Node
	case FirewallGroup:
		return string(s.Kind) + "/" + s.Group
	case FirewallVNet:
		return string(s.Kind) + "/" + s.VNet
	case FirewallCluster:
	}
	return string(s.Kind)
}

// path returns an API path within the scope. A security group's rules are at the group's own path.
func (s FirewallScope) path(rest ...string) wire.Route {
	switch s.Kind {
	case FirewallVM, FirewallContainer:
		return at(append([]string{"nodes", s.Node, string(s.GuestKind()), strconv.Itoa(s.VMID), "firewall"}, rest...)...)
	case FirewallNode:
		return at(append([]string{"nodes", s.Node, "firewall"}, rest...)...)
	case FirewallGroup:
		if len(rest) > 0 && rest[0] == "rules" {
			rest = rest[1:]
		}
		return at(append([]string{"cluster", "firewall", "groups", s.Group}, rest...)...)
	case FirewallVNet:
		return at(append([]string{"cluster", "sdn", "vnets", s.VNet, "firewall"}, rest...)...)
	case FirewallCluster:
	}
	return at(append([]string{"cluster", "firewall"}, rest...)...)
}

// FirewallRule is one rule. Empty fields match everything.
type FirewallRule struct {
	// Type is in, out, forward or group. For group, Action is the security group's name; otherwise
	// it is ACCEPT, DROP or REJECT.
	Type, Action string
	// Enabled is false for a rule that is stored but has no effect.
	Enabled bool
	Macro   string
	// Protocol is a name or number from /etc/protocols. Ports are comma-separated numbers, ranges
	// with a colon, or names from /etc/services.
	Protocol, SourcePort, DestinationPort, ICMPType string
	// Source and Destination are addresses, networks, a range, an alias, or "+" followed by the
	// name of an IP set.
	Source, Destination string
	Interface           string
	LogLevel            string
	Comment             string
}

// fields returns the rule's string fields by their PVE names.
func (r *FirewallRule) fields() map[string]*string {
	return map[string]*string{
		"type": &r.Type, "action": &r.Action, "macro": &r.Macro, "proto": &r.Protocol,
		"sport": &r.SourcePort, "dport": &r.DestinationPort, "icmp-type": &r.ICMPType,
		"source": &r.Source, "dest": &r.Destination, "iface": &r.Interface, "log": &r.LogLevel, "comment": &r.Comment,
	}
}

// UnmarshalJSON reads a rule as PVE lists it.
func (r *FirewallRule) UnmarshalJSON(data []byte) error {
	var raw map[string]json.RawMessage
	if err := json.Unmarshal(data, &raw); err != nil {
		return err
	}
	for name, field := range r.fields() {
		if value, ok := raw[name]; ok {
			if err := json.Unmarshal(value, (*codec.Text)(field)); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	var enable codec.Int
	if value, ok := raw["enable"]; ok {
		if err := json.Unmarshal(value, &enable); err != nil {
			return fmt.Errorf("enable: %w", err)
		}
	}
	r.Enabled = enable != 0
	return nil
}

// FirewallRules is an ordered list of rules. Digest covers its content, and is empty for an empty
// list.
type FirewallRules struct {
	Rules  []FirewallRule
	Digest string
}

// Rules reads a scope's rules. PVE returns an empty list for a guest that does not exist.
func (s *FirewallService) Rules(ctx context.Context, scope FirewallScope) (FirewallRules, error) {
	var list FirewallRules
	digest, err := s.list(ctx, scope.path("rules"), &list.Rules)
	list.Digest = digest
	return list, err
}

// Rule reads the rule at a position, and the digest of the whole list.
func (s *FirewallService) Rule(ctx context.Context, scope FirewallScope, position int) (rule FirewallRule, digest string, err error) {
	var raw json.RawMessage
	if err := s.get(ctx, scope.path("rules", strconv.Itoa(position)), &raw); err != nil {
		return rule, "", err
	}
	var list struct {
		Digest string `json:"digest"`
	}
	err = errors.Join(json.Unmarshal(raw, &rule), json.Unmarshal(raw, &list))
	return rule, list.Digest, err
}

// list reads a list in which each entry carries the digest of the whole list.
func (s *FirewallService) list(ctx context.Context, path wire.Route, out any) (digest string, err error) {
	var raw json.RawMessage
	if err := s.get(ctx, path, &raw); err != nil {
		return "", err
	}
	var digests []struct {
		Digest string `json:"digest"`
	}
	for _, into := range []any{&digests, out} {
		if err := json.Unmarshal(raw, into); err != nil {
			return "", fmt.Errorf("GET %s: not a valid PVE API response: %w", path, err)
		}
	}
	if len(digests) == 0 {
		return "", nil
	}
	return digests[0].Digest, nil
}

// FirewallOptions contains the options that are set, by their PVE names. Numbers are given as
// strings.
type FirewallOptions struct {
	Values map[string]string
	Digest string
}

// Options reads a scope's options. Security groups have none.
func (s *FirewallService) Options(ctx context.Context, scope FirewallScope) (FirewallOptions, error) {
	var raw map[string]codec.Text
	if err := s.get(ctx, scope.path("options"), &raw); err != nil {
		return FirewallOptions{}, err
	}
	options := FirewallOptions{Values: map[string]string{}, Digest: string(raw["digest"])}
	for name, value := range raw {
		if name != "digest" {
			options.Values[name] = string(value)
		}
	}
	return options, nil
}

// FirewallAlias is a name for an address or a network.
type FirewallAlias struct {
	Name    string `json:"name"`
	CIDR    string `json:"cidr"`
	Comment string `json:"comment"`
}

// Aliases reads a scope's aliases and their digest. Nodes and security groups
// have none.
func (s *FirewallService) Aliases(ctx context.Context, scope FirewallScope) ([]FirewallAlias, string, error) {
	var list []FirewallAlias
	digest, err := s.list(ctx, scope.path("aliases"), &list)
	return list, digest, err
}

// FirewallMember is an address, network or alias in an IP set. NoMatch excludes it from a larger
// member.
type FirewallMember struct {
	CIDR    string     `json:"cidr"`
	NoMatch codec.Bool `json:"nomatch"`
	Comment string     `json:"comment"`
}

// Members reads an IP set and its digest. A set that does not exist is an error
// ([IsNotFound]).
func (s *FirewallService) Members(ctx context.Context, scope FirewallScope, set string) ([]FirewallMember, string, error) {
	var list []FirewallMember
	digest, err := s.list(ctx, scope.path("ipset", set), &list)
	return list, digest, err
}

// Sets returns the comments of a scope's IP sets by name, and the digest of that list.
func (s *FirewallService) Sets(ctx context.Context, scope FirewallScope) (map[string]string, string, error) {
	var list []struct {
		Name    string `json:"name"`
		Comment string `json:"comment"`
	}
	digest, err := s.list(ctx, scope.path("ipset"), &list)
	sets := make(map[string]string, len(list))
	for _, each := range list {
		sets[each.Name] = each.Comment
	}
	return sets, digest, err
}

// Groups returns the comments of the security groups by name. The result is shared and must not be modified.
func (s *FirewallService) Groups(ctx context.Context) (map[string]string, error) {
	return ReadFresh(ctx, s.c, "security groups", s.readGroups)
}

func (s *FirewallService) readGroups(ctx context.Context) (map[string]string, error) {
	var list []struct {
		Group   string `json:"group"`
		Comment string `json:"comment"`
	}
	if err := s.c.get(ctx, at("cluster", "firewall", "groups"), nil, &list); err != nil {
		return nil, err
	}
	groups := make(map[string]string, len(list))
	for _, each := range list {
		groups[each.Group] = each.Comment
	}
	return groups, nil
}

var groupsKey = viewKey[map[string]string]{viewID{what: "security groups"}}

// SecurityGroups is the cached form of [FirewallService.Groups]. The result is shared and must not be modified.
func (v *View) SecurityGroups(ctx context.Context) (map[string]string, error) {
	return shared(ctx, v, groupsKey, v.c.Firewall.Groups)
}

// VNets returns the firewalls of the applied VNets that the token can see.
func (s *FirewallService) VNets(ctx context.Context) ([]FirewallScope, error) {
	var list []struct {
		VNet string `json:"vnet"`
	}
	if err := s.c.get(ctx, at("cluster", "sdn", "vnets"), url.Values{"running": {"1"}}, &list); err != nil {
		return nil, err
	}
	scopes := make([]FirewallScope, len(list))
	for i, each := range list {
		scopes[i] = FirewallScope{Kind: FirewallVNet, VNet: each.VNet}
	}
	return scopes, nil
}

// FirewallMacros returns the sorted names of the macros that rules can use.
func (v *View) FirewallMacros(ctx context.Context) ([]string, error) {
	return shared(ctx, v, viewKey[[]string]{viewID{what: "macros"}}, func(ctx context.Context) ([]string, error) {
		var list []struct {
			Macro string `json:"macro"`
		}
		if err := v.c.get(ctx, at("cluster", "firewall", "macros"), nil, &list); err != nil {
			return nil, err
		}
		names := map[string]bool{}
		for _, each := range list {
			names[each.Macro] = true
		}
		return slices.Sorted(maps.Keys(names)), nil
	})
}

var firewallTurns runfacts.Turns[string]

// Lock locks a scope's firewall within this process until release is called. Without the lock, two
// concurrent changes to one list would keep forcing each other to start over.
func (s *FirewallService) Lock(ctx context.Context, scope FirewallScope) (release func(), err error) {
	_ = s.c.wire.FindDoubt(ctx) // The reads for a change must know of a load balancer: see [FirewallService.get].
	return firewallTurns.Take(ctx, s.c.Facts, scope.String())
}

// FirewallLogQuery selects the log lines to read. A zero time means no limit.
type FirewallLogQuery struct {
	Since, Until time.Time
	// Start is the number of lines to skip, and Limit the maximum to read. A Limit of 0 reads all.
	Start, Limit int
}

// FirewallLogLine is a line of a firewall's log.
type FirewallLogLine struct {
	// Number counts from 1.
	Number int
	Text   string
}

// Log reads part of a guest's or node's firewall log, and returns the total number of lines. A
// guest's lines come from the node that it is on.
func (s *FirewallService) Log(ctx context.Context, scope FirewallScope, q FirewallLogQuery) ([]FirewallLogLine, int, error) {
	query := url.Values{"start": {strconv.Itoa(q.Start)}, "limit": {strconv.Itoa(q.Limit)}}
	if !q.Since.IsZero() {
		query.Set("since", strconv.FormatInt(q.Since.Unix(), 10))
	}
	if !q.Until.IsZero() {
		query.Set("until", strconv.FormatInt(q.Until.Unix(), 10))
	}
	var raw []struct {
		Number codec.Int `json:"n"`
		Text   string    `json:"t"`
	}
	total, err := s.c.wire.GetPage(ctx, scope.path("log"), query, &raw)
	if err != nil {
		return nil, 0, err
	}
	if len(raw) == 1 && textEmptyLog.MatchString(raw[0].Text) {
		return nil, 0, nil
	}
	lines := make([]FirewallLogLine, len(raw))
	for i, each := range raw {
		lines[i] = FirewallLogLine{Number: int(each.Number), Text: each.Text}
	}
	return lines, total, nil
}

// FirewallLogTimeLayout is the layout of a log line's timestamp.
const FirewallLogTimeLayout = "02/Jan/2006:15:04:05 -0700"

// LocalAddress returns the source address from which this machine reaches the endpoint. It does not
// account for NAT along the route.
func (c *Client) LocalAddress(ctx context.Context) (netip.Addr, error) {
	local, _, err := c.endpointRoute(ctx)
	return local, err
}

// EndpointName returns the configured host name or address of the first endpoint.
func (c *Client) EndpointName() string {
	name, _, err := net.SplitHostPort(c.wire.Host())
	if err != nil {
		return c.wire.Host()
	}
	return name
}

// EndpointAddress returns the address at which this machine reaches the first endpoint.
func (c *Client) EndpointAddress(ctx context.Context) (netip.Addr, error) {
	_, remote, err := c.endpointRoute(ctx)
	return remote, err
}

// endpointRoute returns the local and remote addresses of the route to the endpoint.
func (c *Client) endpointRoute(ctx context.Context) (local, remote netip.Addr, err error) {
	// Dialing UDP sends nothing; it only looks up the route in the kernel.
	conn, err := (&net.Dialer{}).DialContext(ctx, "udp", c.wire.RouteHost())
	if err != nil {
		return local, remote, fmt.Errorf("cannot find the route to %s: %w", c.wire.Host(), err)
	}
	defer func() { _ = conn.Close() }()
	from, ok := conn.LocalAddr().(*net.UDPAddr)
	to, ok2 := conn.RemoteAddr().(*net.UDPAddr)
	if !ok || !ok2 {
		return local, remote, fmt.Errorf("cannot find the route to %s: unexpected addresses %s (local) and %s (remote)", c.wire.Host(), conn.LocalAddr(), conn.RemoteAddr())
	}
	return from.AddrPort().Addr().Unmap(), to.AddrPort().Addr().Unmap(), nil
}
