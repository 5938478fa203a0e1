package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
)

// PVE deletes a container's firewall and ACL entries with the container. A reinstall copies both to the temporary
// holder container before it stops the old container, and to the new container before its first start. They are
// stored as the holder's own firewall and ACL, not in its notes: notes are limited in size, and anyone who can edit
// them could make the provider grant any role.

// restoredACL has the VMIDs of the containers whose interrupted reinstall this run finishes: see [RecordACLRestored].
var restoredACL runfacts.Set[int]

// RecordACLRestored records that this run finishes an interrupted reinstall of a container. A refresh since the
// interruption may have dropped the container's ACL entries from the state, although they exist again after the
// reinstall.
func RecordACLRestored(c *proxmox.Client, vmid int) { restoredACL.Add(c.Facts, vmid) }

// IsACLRestored reports whether [RecordACLRestored] was called for one of the guests.
func IsACLRestored(c *proxmox.Client, vmids ...int) bool {
	return slices.ContainsFunc(vmids, func(vmid int) bool { return restoredACL.Has(c.Facts, vmid) })
}

// guestAccess is a guest's firewall and ACL entries.
type guestAccess struct {
	options map[string]string
	aliases []proxmox.FirewallAlias
	sets    map[string]ipSet
	rules   []proxmox.FirewallRule
	acl     []proxmox.ACLEntry
}

type ipSet struct {
	comment string
	members []proxmox.FirewallMember
}

func (a guestAccess) isEmpty() bool {
	return len(a.options)+len(a.aliases)+len(a.sets)+len(a.rules)+len(a.acl) == 0
}

// HasAccessToKeep reports whether a container has a firewall or ACL entries, for which its reinstall needs a holder
// container. It is false if they cannot be read.
func HasAccessToKeep(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) bool {
	access, err := readAccess(ctx, c, guest)
	return err == nil && !access.isEmpty()
}

func firewallOf(guest proxmox.Guest) proxmox.FirewallScope {
	return proxmox.FirewallScope{Kind: proxmox.FirewallContainer, VMID: guest.VMID, Node: guest.Node}
}

// readAccess reads a container's firewall and ACL entries.
func readAccess(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (guestAccess, error) {
	a, err := readFirewall(ctx, c, firewallOf(guest))
	if err == nil {
		a.acl, err = c.Access.GuestACL(ctx, guest.VMID)
	}
	if err == nil {
		// The firewall and the ACL both read as empty while PVE destroys the container. PVE removes the ownership
		// marker first, so check that the marker is still there.
		_, err = c.Gate.Own(ctx, guest)
	}
	if err != nil {
		return guestAccess{}, fmt.Errorf("cannot read the firewall and the ACL of %s: %w", guest, err)
	}
	return a, nil
}

func readFirewall(ctx context.Context, c *proxmox.Client, scope proxmox.FirewallScope) (guestAccess, error) {
	options, err := c.Firewall.Options(ctx, scope)
	if err != nil {
		return guestAccess{}, err
	}
	rules, err := c.Firewall.Rules(ctx, scope)
	if err != nil {
		return guestAccess{}, err
	}
	a := guestAccess{options: options.Values, rules: rules.Rules, sets: map[string]ipSet{}}
	if a.aliases, _, err = c.Firewall.Aliases(ctx, scope); err != nil {
		return guestAccess{}, err
	}
	comments, _, err := c.Firewall.Sets(ctx, scope)
	if err != nil {
		return guestAccess{}, err
	}
	for name, comment := range comments {
		members, _, err := c.Firewall.Members(ctx, scope, name)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return guestAccess{}, err
		}
		a.sets[name] = ipSet{comment, members}
	}
	return a, nil
}

// writeAccess gives a container exactly this firewall and these ACL entries. It resumes an
// interrupted copy. The warnings list the ACL entries that the token may not grant.
func writeAccess(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, want guestAccess) (warnings []string, err error) {
	err = c.Retry(ctx, func() (again bool, _ error) {
		has, err := readAccess(ctx, c, guest)
		if err != nil {
			return false, err
		}
		w := &accessWriter{c: c, guest: guest, scope: firewallOf(guest), has: has, want: want}
		w.clearRules(ctx)
		w.writeAliases(ctx)
		w.writeSets(ctx)
		w.writeRules(ctx)
		w.writeOptions(ctx)
		w.writeACL(ctx)
		warnings = w.warnings
		return apierrors.CanRetryGuardedChange(w.err), w.err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot copy the firewall and the ACL to %s: %w", guest, err)
	}
	return warnings, nil
}

// accessWriter is one attempt of [writeAccess]. It sends no more requests after the first error. It
// sends no digests, because nobody else edits a stopped, unfinished container.
type accessWriter struct {
	c         *proxmox.Client
	guest     proxmox.Guest
	scope     proxmox.FirewallScope
	has, want guestAccess
	warnings  []string
	err       error
}

// change checks that the container is ours and makes one API call, unless an earlier call has failed. The argument what
// names the changed object in errors.
func (w *accessWriter) change(ctx context.Context, what string, call func(*proxmox.Owned) error) {
	if w.err != nil {
		return
	}
	own, err := w.c.Gate.Own(ctx, w.guest)
	if err == nil {
		err = call(own)
	}
	if err != nil {
		w.err = fmt.Errorf("%s: %w", what, err)
	}
}

// clearRules removes firewall rules from the top until the remaining rules are a suffix of the wanted list, because
// PVE inserts rules only at the top.
func (w *accessWriter) clearRules(ctx context.Context) {
	has, want := w.has.rules, w.want.rules
	same := 0
	for same < min(len(has), len(want)) && has[len(has)-1-same] == want[len(want)-1-same] {
		same++
	}
	for range len(has) - same {
		w.change(ctx, "delete a rule", func(own *proxmox.Owned) error { return w.c.Firewall.Remove(ctx, own, w.scope, 0, "") })
	}
	w.has.rules = has[len(has)-same:]
}

func (w *accessWriter) writeRules(ctx context.Context) {
	for i, rule := range slices.Backward(w.want.rules[:len(w.want.rules)-len(w.has.rules)]) {
		w.change(ctx, fmt.Sprintf("rule %d", i), func(own *proxmox.Owned) error { return w.c.Firewall.Insert(ctx, own, w.scope, rule) })
	}
}

func (w *accessWriter) writeAliases(ctx context.Context) {
	for _, alias := range without(w.has.aliases, w.want.aliases) {
		w.change(ctx, "alias "+alias.Name, func(own *proxmox.Owned) error { return w.c.Firewall.DeleteAlias(ctx, own, w.scope, alias.Name, "") })
	}
	for _, alias := range without(w.want.aliases, w.has.aliases) {
		w.change(ctx, "alias "+alias.Name, func(own *proxmox.Owned) error { return w.c.Firewall.CreateAlias(ctx, own, w.scope, alias) })
	}
}

func (w *accessWriter) writeSets(ctx context.Context) {
	firewall := w.c.Firewall
	for _, name := range without(slices.Sorted(maps.Keys(w.has.sets)), slices.Collect(maps.Keys(w.want.sets))) {
		w.change(ctx, "IP set "+name, func(own *proxmox.Owned) error { return firewall.DeleteSet(ctx, own, w.scope, name) })
	}
	for _, name := range slices.Sorted(maps.Keys(w.want.sets)) {
		what, want := "IP set "+name, w.want.sets[name]
		has, exists := w.has.sets[name]
		if !exists {
			w.change(ctx, what, func(own *proxmox.Owned) error { return firewall.CreateSet(ctx, own, w.scope, name) })
		}
		if has.comment != want.comment {
			w.change(ctx, what, func(own *proxmox.Owned) error { return firewall.CommentSet(ctx, own, w.scope, name, want.comment, "") })
		}
		for _, member := range without(has.members, want.members) {
			w.change(ctx, what, func(own *proxmox.Owned) error { return firewall.RemoveMember(ctx, own, w.scope, name, member.CIDR, "") })
		}
		for _, member := range without(want.members, has.members) {
			w.change(ctx, what, func(own *proxmox.Owned) error { return firewall.AddMember(ctx, own, w.scope, name, member) })
		}
	}
}

func (w *accessWriter) writeOptions(ctx context.Context) {
	if maps.Equal(w.has.options, w.want.options) {
		return
	}
	unset := without(slices.Collect(maps.Keys(w.has.options)), slices.Collect(maps.Keys(w.want.options)))
	w.change(ctx, "firewall options", func(own *proxmox.Owned) error {
		return w.c.Firewall.SetOptions(ctx, own, w.scope, w.want.options, unset, "")
	})
}

func (w *accessWriter) writeACL(ctx context.Context) {
	for _, entry := range without(w.has.acl, w.want.acl) {
		w.change(ctx, "ACL entry "+entry.String(), func(own *proxmox.Owned) error { return w.c.Access.DeleteGuestACL(ctx, own, entry) })
	}
	for _, entry := range without(w.want.acl, w.has.acl) {
		w.change(ctx, "ACL entry "+entry.String(), func(own *proxmox.Owned) error {
			err := w.c.Access.AddGuestACL(ctx, own, entry)
			if !apierrors.IsPermission(err) && !w.mayBeDenied(ctx, err) {
				return err
			}
			w.warnings = append(w.warnings, fmt.Sprintf("the ACL entry %s was lost because the token is not allowed to grant it; add it again manually: %v", entry, err))
			return nil
		})
	}
}

// mayBeDenied reports whether PVE may have rejected an ACL entry because the token lacks Permissions.Modify. PVE
// reports that as an internal error, not as a missing permission.
func (w *accessWriter) mayBeDenied(ctx context.Context, err error) bool {
	if !errors.As(err, new(*apierrors.Error)) || apierrors.CanRetryChange(err) || apierrors.IsUnavailable(err) {
		return false
	}
	path := proxmox.GuestACLPath(w.guest.VMID)
	granted, err := w.c.Access.Permissions(ctx, path)
	return err == nil && !granted.Has(path, "Permissions.Modify")
}

// without returns the items of the first slice that are not in the second, in order.
func without[T comparable](list, other []T) []T {
	known := make(map[T]bool, len(other))
	for _, item := range other {
		known[item] = true
	}
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return known[item] })
}
