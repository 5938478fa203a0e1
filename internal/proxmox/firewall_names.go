package proxmox

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The scopes of firewall names, as written in references.
const (
	NameOfGuest   = "guest"
	NameOfCluster = "dc"
)

// Kinds of names.
const (
	nameOfSet   = "ipset"
	nameOfAlias = "alias"
	nameOfGroup = "group"
)

// FirewallName is an IP set, alias or security group that a rule or an IP set member can refer to.
type FirewallName struct {
	Kind string `json:"type"`
	Name string `json:"name"`
	// Scope is where the name is defined. A rule may omit it.
	Scope string `json:"scope"`
}

// SetName returns the name of an IP set.
func SetName(name, scope string) FirewallName { return FirewallName{nameOfSet, name, scope} }

// AliasName returns the name of an alias.
func AliasName(name, scope string) FirewallName { return FirewallName{nameOfAlias, name, scope} }

// GroupName returns the name of a security group, which always has cluster scope.
func GroupName(name string) FirewallName { return FirewallName{nameOfGroup, name, NameOfCluster} }

// IsSet reports whether the name refers to an IP set.
func (n FirewallName) IsSet() bool { return n.Kind == nameOfSet }

// String describes the name for use in messages.
func (n FirewallName) String() string {
	return map[string]string{nameOfSet: "the IP set ", nameOfAlias: "the alias ", nameOfGroup: "the security group "}[n.Kind] + n.Name
}

// FirewallNames is a set of existing names, indexed by each form in which a rule can write them.
type FirewallNames map[FirewallName]bool

// IndexNames builds an index of existing names.
func IndexNames(there []FirewallName) FirewallNames {
	index := make(FirewallNames, len(there))
	for _, name := range there {
		index[name.folded(name.Scope)], index[name.folded("")] = true, true
	}
	return index
}

// Has reports whether a name in a rule can refer to one of the indexed names.
func (index FirewallNames) Has(name FirewallName) bool { return index[name.folded(name.Scope)] }

// folded returns the name in lower case with the given scope. PVE matches aliases
// case-insensitively.
func (n FirewallName) folded(scope string) FirewallName {
	return FirewallName{n.Kind, strings.ToLower(n.Name), scope}
}

var nameReference = lazyregexp.New(`^(\+?)(?:(guest|dc|sdn)/)?([A-Za-z][A-Za-z0-9_-]+)$`)

// ParseFirewallName returns the name that a rule's source or destination, or an IP set member, refers to.
func ParseFirewallName(text string) (name FirewallName, ok bool) {
	match := nameReference.FindStringSubmatch(text)
	switch {
	case match == nil:
		return FirewallName{}, false
	case match[1] == "+":
		return SetName(match[3], match[2]), true
	}
	return AliasName(match[3], match[2]), true
}

// Names returns the names that the rule refers to.
func (r FirewallRule) Names() []FirewallName {
	if r.Type == nameOfGroup {
		return []FirewallName{GroupName(r.Action)}
	}
	var names []FirewallName
	for _, end := range []string{r.Source, r.Destination} {
		if name, ok := ParseFirewallName(end); ok {
			names = append(names, name)
		}
	}
	return names
}

// Names lists the names that a scope's rules can refer to.
func (s *FirewallService) Names(ctx context.Context, scope FirewallScope) ([]FirewallName, error) {
	if !scope.IsGuest() {
		scope = FirewallScope{Kind: FirewallCluster}
	}
	var names []FirewallName
	if err := s.c.get(ctx, scope.path("refs"), nil, &names); err != nil {
		return nil, err
	}
	groups, err := s.Groups(ctx)
	for name := range groups {
		names = append(names, GroupName(name))
	}
	return names, err
}

// ReferencedBy returns, for each of a scope's names, the firewalls whose rules or IP sets refer to it. A
// guest's names can be used only by that guest, and the cluster's by any firewall. PVE deletes a
// name even if it is in use, after which those rules have no effect. A firewall that cannot be read
// is assumed to refer to all names, unless it has vanished. A deletion calls [View.ForDeletion] first.
func (s *FirewallService) ReferencedBy(ctx context.Context, scope FirewallScope, names []FirewallName) (map[FirewallName][]string, error) {
	scopes := []FirewallScope{scope}
	if !scope.IsGuest() {
		// The caller relies on an empty result. There is none while a node is offline, because that node's firewall cannot be read.
		ctx = s.c.withQuorum(ctx)
		var err error
		if scopes, err = ReadFresh(ctx, s.c, "firewalls", s.scopes); err != nil {
			return nil, err
		}
	}
	ctx, end := s.c.View.BeginScan(ctx)
	defer end()
	var mu sync.Mutex
	found := map[FirewallName][]string{}
	readEach(scopes, func(each FirewallScope) {
		used, err := s.namesUsed(ctx, each, names)
		if s.HasVanished(ctx, each, err) {
			return
		}
		who := each.String()
		if err != nil {
			used, who = names, fmt.Sprintf("possibly %s, which cannot be read (%s)", each, err)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, name := range used {
			found[name] = append(found[name], who)
		}
	})
	for _, who := range found {
		slices.Sort(who)
	}
	return found, ctx.Err()
}

// HasVanished reports whether a read of a firewall has failed because its guest, security group or VNet was deleted
// after it was listed.
func (s *FirewallService) HasVanished(ctx context.Context, scope FirewallScope, cause error) bool {
	switch scope.Kind {
	case FirewallVM, FirewallContainer:
		return s.c.HasVanished(ctx, scope.VMID, cause)
	case FirewallGroup:
		return apierrors.IsNotFound(cause)
	case FirewallVNet:
		return apierrors.IsVNetNotApplied(cause)
	default:
		return false
	}
}

// scopes returns all firewalls. Guest firewall files are stored cluster-wide, so any node can serve
// them.
func (s *FirewallService) scopes(ctx context.Context) ([]FirewallScope, error) {
	groups, err := s.Groups(ctx)
	if err != nil {
		return nil, err
	}
	resources, err := s.c.Cluster.Resources(ctx, "")
	if err != nil {
		return nil, err
	}
	vnets, err := s.VNets(ctx)
	if err != nil {
		return nil, err
	}
	all := append([]FirewallScope{{Kind: FirewallCluster}}, vnets...)
	for name := range groups {
		all = append(all, FirewallScope{Kind: FirewallGroup, Group: name})
	}
	var online string
	for _, each := range resources {
		if each.Type != "node" {
			continue
		}
		all = append(all, FirewallScope{Kind: FirewallNode, Node: each.Node})
		// A node's status is unknown while its pvestatd does not report.
		isFallback := online == "" && each.Status != nodeOffline
		if each.Status == nodeOnline || isFallback {
			online = each.Node
		}
	}
	for _, each := range resources {
		if kind := guestconfig.Kind(each.Type); kind == guestconfig.KindVM || kind == guestconfig.KindContainer {
			all = append(all, scopeOfGuest(each, online))
		}
	}
	return all, nil
}

// namesUsed returns the subset of names that a firewall refers to.
func (s *FirewallService) namesUsed(ctx context.Context, scope FirewallScope, names []FirewallName) ([]FirewallName, error) {
	has, err := s.referencesOf(ctx, scope, hasAlias(names))
	if err != nil {
		return nil, err
	}
	sought := IndexNames(names)
	has = slices.DeleteFunc(has, func(in FirewallName) bool { return !sought.Has(in) })
	if len(has) > 0 && scope.IsGuest() {
		there, err := s.Names(ctx, scope)
		if err != nil {
			return nil, err
		}
		// A name without a scope resolves to the guest's own if that exists, and to the cluster's
		// otherwise.
		others := IndexNames(slices.DeleteFunc(there, func(name FirewallName) bool { return name.Scope == names[0].Scope }))
		has = slices.DeleteFunc(has, func(in FirewallName) bool { return in.Scope == "" && others.Has(in) })
	}
	written := make(map[FirewallName]bool, len(has))
	for _, in := range has {
		written[in.folded(in.Scope)] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(name FirewallName) bool {
		return !written[name.folded(name.Scope)] && !written[name.folded("")]
	}), nil
}

// memberAliases returns the aliases used in a scope's IP sets.
func (s *FirewallService) memberAliases(ctx context.Context, scope FirewallScope) ([]FirewallName, error) {
	if !scope.IsGuest() && scope.Kind != FirewallCluster {
		return nil, nil
	}
	sets, _, err := s.Sets(ctx, scope)
	if err != nil {
		return nil, err
	}
	named, err := ReadAll(slices.Collect(maps.Keys(sets)), func(set string) (named []FirewallName, _ error) {
		members, _, err := s.Members(ctx, scope, set)
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, err
		}
		for _, member := range members {
			if name, ok := ParseFirewallName(member.CIDR); ok {
				named = append(named, name)
			}
		}
		return named, nil
	})
	return slices.Concat(named...), err
}
