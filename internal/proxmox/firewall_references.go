package proxmox

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// PVE has no call that finds the users of an IP set, alias or security group, so every firewall has to be read. The
// deletions of a run share one such scan, until it expires like the view's lists or the run writes a reference. The scan
// only rules firewalls out: those that it shows as users are read again, because the run may have changed them since.

// referenceScan is what the firewalls of the cluster refer to.
type referenceScan struct {
	// users has the firewalls by each name that they refer to, in lower case and without its scope.
	users map[FirewallName][]FirewallScope
	// unread has the errors of the firewalls that could not be read.
	unread map[FirewallScope]error
	// guests has the VMIDs of the guests that existed.
	guests map[int]bool
}

// referencesKey is the key of a scan. Only a search for aliases needs the members of the IP sets.
func referencesKey(withMembers bool) viewKey[referenceScan] {
	return viewKey[referenceScan]{viewID{what: "firewall references", id: strconv.FormatBool(withMembers)}}
}

func hasAlias(names []FirewallName) bool {
	return slices.ContainsFunc(names, func(name FirewallName) bool { return name.Kind == nameOfAlias })
}

// addsReference reports whether a write may make a rule or an IP set refer to a name.
func addsReference(params url.Values) bool {
	isName := func(key string) bool {
		_, is := ParseFirewallName(params.Get(key))
		return is
	}
	// The update of a rule has only the changed fields, so a new action may be the name of a group.
	mayNameGroup := params.Has("action") && !slices.Contains([]string{"in", "out", "forward"}, params.Get("type"))
	return mayNameGroup || slices.ContainsFunc([]string{"source", "dest", "cidr"}, isName)
}

// possibleUsers returns the firewalls that may refer to one of the cluster's names. Those that could not be read have
// their error, and the others nil.
func (s *FirewallService) possibleUsers(ctx context.Context, names []FirewallName) (map[FirewallScope]error, error) {
	withMembers := hasAlias(names)
	scan, err := shared(ctx, s.c.View, referencesKey(withMembers), func(ctx context.Context) (referenceScan, error) {
		return s.scanReferences(ctx, withMembers)
	})
	if err != nil {
		return nil, err
	}
	if len(scan.unread) > 0 {
		s.c.View.forget(referencesKey(withMembers)) // Like any other error, these are not cached.
	}
	possible := maps.Clone(scan.unread)
	for _, name := range names {
		for _, user := range scan.users[name.folded("")] {
			possible[user] = nil
		}
	}
	// A clone or a restore brings its firewall with it.
	guests, err := s.c.View.Guests(ctx)
	for _, guest := range guests {
		if !scan.guests[guest.VMID] {
			possible[scopeOfGuest(guest, guest.Node)] = nil
		}
	}
	return possible, err
}

func scopeOfGuest(guest Resource, node string) FirewallScope {
	if guestconfig.Kind(guest.Type) == guestconfig.KindContainer {
		return FirewallScope{Kind: FirewallContainer, Node: node, VMID: guest.VMID}
	}
	return FirewallScope{Kind: FirewallVM, Node: node, VMID: guest.VMID}
}

func (s *FirewallService) scanReferences(ctx context.Context, withMembers bool) (referenceScan, error) {
	scopes, err := s.scopes(ctx)
	if err != nil {
		return referenceScan{}, err
	}
	var mu sync.Mutex
	scan := referenceScan{users: map[FirewallName][]FirewallScope{}, unread: map[FirewallScope]error{}, guests: map[int]bool{}}
	readEach(scopes, func(each FirewallScope) {
		names, err := s.referencesOf(ctx, each, withMembers)
		mu.Lock()
		defer mu.Unlock()
		scan.guests[each.VMID] = true
		if err != nil {
			scan.unread[each] = err
			return
		}
		for _, name := range names {
			scan.users[name.folded("")] = append(scan.users[name.folded("")], each)
		}
	})
	return scan, nil
}

// referencesOf returns the names in a firewall's rules and, if withMembers is set, in its IP sets.
func (s *FirewallService) referencesOf(ctx context.Context, scope FirewallScope, withMembers bool) ([]FirewallName, error) {
	list, err := s.Rules(ctx, scope)
	var names []FirewallName
	for _, rule := range list.Rules {
		names = append(names, rule.Names()...)
	}
	if err != nil || !withMembers {
		return names, err
	}
	members, err := s.memberAliases(ctx, scope)
	return append(names, members...), err
}
