package proxmox

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// PVE has no call that finds the users of an IP set, alias or security group, so every firewall has to be read.
// Parallel deletions share those reads: see [View.ForDeletion].

// referencesKey is the key of the names that a firewall refers to. Only a search for aliases needs the members of the IP sets.
func referencesKey(scope FirewallScope, withMembers bool) viewKey[[]FirewallName] {
	return viewKey[[]FirewallName]{viewID{what: "firewall references", id: fmt.Sprint(scope, " ", withMembers), showsUsers: true}}
}

func hasAlias(names []FirewallName) bool {
	return slices.ContainsFunc(names, func(name FirewallName) bool { return name.Kind == nameOfAlias })
}

func scopeOfGuest(guest Resource, node string) FirewallScope {
	if guestconfig.Kind(guest.Type) == guestconfig.KindContainer {
		return FirewallScope{Kind: FirewallContainer, Node: node, VMID: guest.VMID}
	}
	return FirewallScope{Kind: FirewallVM, Node: node, VMID: guest.VMID}
}

// referencesOf returns the names in a firewall's rules and, if withMembers is set, in its IP sets.
func (s *FirewallService) referencesOf(ctx context.Context, scope FirewallScope, withMembers bool) ([]FirewallName, error) {
	names, err := shared(ctx, s.c.View, referencesKey(scope, withMembers), func(ctx context.Context) ([]FirewallName, error) {
		return s.readReferences(ctx, scope, withMembers)
	})
	return slices.Clone(names), err
}

func (s *FirewallService) readReferences(ctx context.Context, scope FirewallScope, withMembers bool) ([]FirewallName, error) {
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
