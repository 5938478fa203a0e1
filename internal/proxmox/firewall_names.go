package proxmox

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Where a name of the firewall can be, as references say it.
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

// FirewallName is what rules name, and IP sets as their members: an IP set, an alias
// or a security group.
type FirewallName struct {
	Kind string `json:"type"`
	Name string `json:"name"`
	// Scope is where it is; in a rule it may be left open.
	Scope string `json:"scope"`
}

// SetName names an IP set.
func SetName(name, scope string) FirewallName { return FirewallName{nameOfSet, name, scope} }

// AliasName names an alias.
func AliasName(name, scope string) FirewallName { return FirewallName{nameOfAlias, name, scope} }

// GroupName names a security group, which is the cluster's.
func GroupName(name string) FirewallName { return FirewallName{nameOfGroup, name, NameOfCluster} }

// IsSet reports whether it is an IP set.
func (n FirewallName) IsSet() bool { return n.Kind == nameOfSet }

// String says what it is.
func (n FirewallName) String() string {
	return map[string]string{nameOfSet: "the IP set ", nameOfAlias: "the alias ", nameOfGroup: "the security group "}[n.Kind] + n.Name
}

// FirewallNames are names that there are, indexed by how a rule can write them.
type FirewallNames map[FirewallName]bool

// IndexNames indexes names that there are.
func IndexNames(there []FirewallName) FirewallNames {
	index := make(FirewallNames, len(there))
	for _, name := range there {
		index[name.folded(name.Scope)], index[name.folded("")] = true, true
	}
	return index
}

// Has reports whether a name in a rule can mean one of them.
func (index FirewallNames) Has(name FirewallName) bool { return index[name.folded(name.Scope)] }

// MeansAny is [FirewallNames.Has] for a single name.
func (n FirewallName) MeansAny(there []FirewallName) bool { return IndexNames(there).Has(n) }

// folded is the name in lower case, in a scope. PVE knows aliases in any case.
func (n FirewallName) folded(scope string) FirewallName {
	return FirewallName{n.Kind, strings.ToLower(n.Name), scope}
}

var nameReference = regexp.MustCompile(`^(\+?)(?:(guest|dc|sdn)/)?([A-Za-z][A-Za-z0-9_-]+)$`)

// NameIn is what one end of a rule, or a member of an IP set, names.
func NameIn(text string) (name FirewallName, ok bool) {
	match := nameReference.FindStringSubmatch(text)
	switch {
	case match == nil:
		return FirewallName{}, false
	case match[1] == "+":
		return SetName(match[3], match[2]), true
	}
	return AliasName(match[3], match[2]), true
}

// Names are what the rule names.
func (r FirewallRule) Names() []FirewallName {
	if r.Type == nameOfGroup {
		return []FirewallName{GroupName(r.Action)}
	}
	var names []FirewallName
	for _, end := range []string{r.Source, r.Destination} {
		if name, ok := NameIn(end); ok {
			names = append(names, name)
		}
	}
	return names
}

// Names lists what the rules of a scope may name.
func (s *FirewallService) Names(ctx context.Context, scope FirewallScope) ([]FirewallName, error) {
	if !scope.OfGuest() {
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

// NamedBy finds whose rules and IP sets name something of a scope's, by that: what is
// a guest's only the guest itself can name, what is the cluster's everybody. PVE
// removes it all the same, and the rules do nothing from then on. Of a firewall that
// cannot be read it is taken that it names all.
func (s *FirewallService) NamedBy(ctx context.Context, scope FirewallScope, names []FirewallName) (map[FirewallName][]string, error) {
	scopes := []FirewallScope{scope}
	if !scope.OfGuest() {
		ctx = s.c.Proving(ctx) // That nobody names it is believed.
		var err error
		if scopes, err = s.scopes(ctx); err != nil {
			return nil, err
		}
	}
	var mu sync.Mutex
	found := map[FirewallName][]string{}
	readEach(scopes, func(each FirewallScope) {
		used, err := s.namesUsed(ctx, each, names)
		who := each.String()
		if err != nil {
			used, who = names, fmt.Sprintf("%s perhaps, which cannot be read (%s)", each, err)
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

// scopes are all firewalls that there are. A guest's is the cluster's file, so that
// any node tells of it.
func (s *FirewallService) scopes(ctx context.Context) ([]FirewallScope, error) {
	groups, err := s.Groups(ctx)
	if err != nil {
		return nil, err
	}
	resources, err := s.c.Cluster.Resources(ctx, "")
	if err != nil {
		return nil, err
	}
	all := []FirewallScope{{Kind: FirewallCluster}}
	for name := range groups {
		all = append(all, FirewallScope{Kind: FirewallGroup, Group: name})
	}
	var online string
	for _, each := range resources {
		if each.Type != "node" {
			continue
		}
		all = append(all, FirewallScope{Kind: FirewallNode, Node: each.Node})
		if each.Status == nodeOnline {
			online = each.Node
		}
	}
	for _, each := range resources {
		switch guestconfig.Kind(each.Type) {
		case guestconfig.KindVM:
			all = append(all, FirewallScope{Kind: FirewallVM, Node: online, VMID: each.VMID})
		case guestconfig.KindContainer:
			all = append(all, FirewallScope{Kind: FirewallContainer, Node: online, VMID: each.VMID})
		}
	}
	return all, nil
}

// namesUsed are those of some names that a firewall names.
func (s *FirewallService) namesUsed(ctx context.Context, scope FirewallScope, names []FirewallName) ([]FirewallName, error) {
	list, err := s.Rules(ctx, scope)
	if err != nil {
		return nil, err
	}
	var has []FirewallName
	for _, rule := range list.Rules {
		has = append(has, rule.Names()...)
	}
	if slices.ContainsFunc(names, func(name FirewallName) bool { return name.Kind == nameOfAlias }) {
		members, err := s.membersNamed(ctx, scope)
		if err != nil {
			return nil, err
		}
		has = append(has, members...)
	}
	sought := IndexNames(names)
	has = slices.DeleteFunc(has, func(in FirewallName) bool { return !sought.Has(in) })
	if len(has) > 0 && scope.OfGuest() {
		there, err := s.Names(ctx, scope)
		if err != nil {
			return nil, err
		}
		// Where the rule does not say which is meant, the guest's own is, and without it
		// the cluster's.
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

// membersNamed are the aliases in a scope's IP sets.
func (s *FirewallService) membersNamed(ctx context.Context, scope FirewallScope) ([]FirewallName, error) {
	if !scope.OfGuest() && scope.Kind != FirewallCluster {
		return nil, nil
	}
	sets, _, err := s.Sets(ctx, scope)
	if err != nil {
		return nil, err
	}
	var named []FirewallName
	for set := range sets {
		members, _, err := s.Members(ctx, scope, set)
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, err
		}
		for _, member := range members {
			if name, ok := NameIn(member.CIDR); ok {
				named = append(named, name)
			}
		}
	}
	return named, nil
}
