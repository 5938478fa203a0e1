package firewall

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
)

const actionAccept = "ACCEPT"

// referenceOf returns the set ("+name") or alias that a rule's source or destination refers to,
// without a "guest/" or "dc/" prefix. Alias names are lowercased, since PVE ignores their case.
func referenceOf(end string) string {
	set := strings.HasPrefix(end, "+")
	name := strings.TrimPrefix(end, "+")
	for _, prefix := range []string{"guest/", "dc/"} {
		name = strings.TrimPrefix(name, prefix)
	}
	if set {
		return "+" + name
	}
	if aliasForm.MatchString(name) {
		return strings.ToLower(name)
	}
	return ""
}

// usage records whether rules allow or block traffic by a name.
type usage struct{ allows, blocks bool }

// usages tells what the names of one firewall are used for.
type usages struct {
	isOfGuest bool
	byRules   map[string]usage
	// sets has, by alias, the resource's sets that contain it now or afterwards.
	sets map[string][]membership
}

// usages returns the usage of each name in the current and the wanted rules.
func (j *job) usages() usages {
	all := map[string]usage{}
	u := usages{isOfGuest: j.scope.IsGuest(), byRules: all, sets: map[string][]membership{}}
	for _, rule := range slices.Concat(j.cur.rules.Rules, j.want.rules) {
		if !rule.Enabled {
			continue
		}
		for _, name := range []string{referenceOf(rule.Source), referenceOf(rule.Destination)} {
			all[name] = usage{allows: all[name].allows || rule.Action == actionAccept, blocks: all[name].blocks || rule.Action != actionAccept}
		}
	}
	add := func(set, member string, isException bool) {
		if alias := referenceOf(member); alias != "" {
			u.sets[alias] = append(u.sets[alias], membership{"+" + set, isException})
		}
	}
	for set, has := range j.cur.sets {
		for member, entry := range has {
			add(set, member, bool(entry.NoMatch))
		}
	}
	for set, wanted := range j.want.sets {
		for member, isException := range wanted {
			add(set, member, isException)
		}
	}
	return u
}

// of returns the usage of a name, given what the rules do with it. A network device's source filter allows traffic, and the
// cluster's names are assumed to unless a rule blocks by them.
func (u usages) of(name string, found usage) usage {
	isSourceFilter := u.isOfGuest && strings.HasPrefix(name, "+"+filterSet)
	isAssumedToAllow := !u.isOfGuest && !found.blocks
	if isSourceFilter || isAssumedToAllow {
		found.allows = true
	}
	return found
}

// membership is an alias in a set.
type membership struct {
	// set is the name as a rule refers to it.
	set         string
	isException bool
}

// ofAlias is [usages.of] for an alias, which also acts through its sets. As an exception it does the opposite of the set.
func (u usages) ofAlias(alias string) usage {
	found := u.byRules[alias]
	for _, in := range u.sets[alias] {
		ofSet := u.of(in.set, u.byRules[in.set])
		if in.isException {
			ofSet = usage{allows: ofSet.blocks, blocks: ofSet.allows}
		}
		found = usage{allows: found.allows || ofSet.allows, blocks: found.blocks || ofSet.blocks}
	}
	return u.of(alias, found)
}

// nameChange is one change to the addresses of a set or alias.
type nameChange struct {
	name string
	// sets are those through which an alias acts too.
	sets []membership
	// grows is set if the change adds addresses, shrinks if it removes some. An alias change may do
	// both.
	grows, shrinks bool
	usage          usage
	do             func(context.Context, nameWriter) error
}

// phase returns the phase in which to apply the change. If a name both allows and blocks traffic,
// its ACCEPT rules are disabled during the change.
func (c nameChange) phase() phase {
	switch {
	case c.grows && c.shrinks:
		return turning
	case c.usage.blocks:
		return map[bool]phase{true: early, false: late}[c.grows]
	case c.usage.allows:
		return map[bool]phase{true: late, false: early}[c.grows]
	}
	return early
}

type nameChanges []nameChange

func (all nameChanges) at(m phase) bool {
	for _, c := range all {
		if c.phase() == m {
			return true
		}
	}
	return false
}

// mixed returns the changing names that both allow and block traffic, and the sets that contain them.
func (all nameChanges) mixed() map[string]bool {
	found := map[string]bool{}
	for _, c := range all {
		if c.usage.allows && c.usage.blocks {
			found[c.name] = true
			for _, in := range c.sets {
				found[in.set] = true
			}
		}
	}
	return found
}

// nameWriter creates, changes and removes the IP sets and aliases of a job.
type nameWriter struct{ *job }

// nameChanges returns the changes to existing sets and aliases.
func (n nameWriter) nameChanges() nameChanges {
	var all nameChanges
	used := n.usages()
	for _, name := range n.want.setNames() {
		if has, exists := n.cur.sets[name]; exists {
			all = append(all, n.memberChanges(name, has, used.of("+"+name, used.byRules["+"+name]))...)
		}
	}
	for name, cidr := range n.want.aliases {
		has, exists := n.cur.aliases[name]
		if !exists || has.CIDR == cidr {
			continue
		}
		alias := referenceOf(name)
		change := nameChange{name: alias, sets: used.sets[alias], usage: used.ofAlias(alias), do: updateAlias(name, cidr)}
		change.grows, change.shrinks = !plan.Contains(has.CIDR, cidr), !plan.Contains(cidr, has.CIDR)
		all = append(all, change)
	}
	return all
}

func (n nameWriter) memberChanges(set string, has map[string]proxmox.FirewallMember, use usage) nameChanges {
	var all nameChanges
	add := func(grows bool, do func(context.Context, nameWriter) error) {
		all = append(all, nameChange{name: "+" + set, grows: grows, shrinks: !grows, usage: use, do: do})
	}
	for cidr, except := range n.want.sets[set] {
		member, exists := has[cidr]
		switch {
		case !exists:
			add(!except, addMember(set, cidr, except))
		case bool(member.NoMatch) != except:
			add(!except, updateMember(set, cidr, except))
		}
	}
	for cidr, member := range has {
		if _, wanted := n.want.sets[set][cidr]; !wanted {
			add(bool(member.NoMatch), removeMember(set, member.CIDR))
		}
	}
	return all
}

func addMember(set, cidr string, except bool) func(context.Context, nameWriter) error {
	return func(ctx context.Context, n nameWriter) error {
		member := proxmox.FirewallMember{CIDR: cidr, NoMatch: codec.Bool(except), Comment: n.takeComment(subject{set: set, member: cidr})}
		return n.change(ctx, func(p proxmox.FirewallPermission) error {
			return n.client.Firewall.AddMember(ctx, p, n.scope, set, member)
		})
	}
}

func updateMember(set, cidr string, except bool) func(context.Context, nameWriter) error {
	return func(ctx context.Context, n nameWriter) error {
		return n.editMember(ctx, set, cidr, func(member *proxmox.FirewallMember) { member.NoMatch = codec.Bool(except) })
	}
}

func (n nameWriter) memberDigest(ctx context.Context, set string) (string, error) {
	return n.digestOf(len(n.cur.sets[set]), func() (string, error) { return n.readSet(ctx, set) })
}

// editMember reads a member, edits it and writes it back, because PVE clears fields that an update
// omits.
func (n nameWriter) editMember(ctx context.Context, set, cidr string, edit func(*proxmox.FirewallMember)) error {
	digest, err := n.memberDigest(ctx, set)
	if err != nil {
		return err
	}
	member, exists := n.cur.sets[set][cidr]
	if !exists {
		return errRulesChanged
	}
	edit(&member)
	n.cur.sets[set][cidr] = member
	return n.change(ctx, func(p proxmox.FirewallPermission) error {
		return n.client.Firewall.UpdateMember(ctx, p, n.scope, set, member, digest)
	})
}

func removeMember(set, cidr string) func(context.Context, nameWriter) error {
	return func(ctx context.Context, n nameWriter) error {
		digest, err := n.memberDigest(ctx, set)
		if err != nil {
			return err
		}
		return n.change(ctx, func(p proxmox.FirewallPermission) error {
			return n.client.Firewall.RemoveMember(ctx, p, n.scope, set, cidr, digest)
		})
	}
}

func updateAlias(name, cidr string) func(context.Context, nameWriter) error {
	return func(ctx context.Context, n nameWriter) error {
		return n.editAlias(ctx, name, func(alias *proxmox.FirewallAlias) { alias.CIDR = cidr })
	}
}

// editAlias is [nameWriter.editMember] for an alias.
func (n nameWriter) editAlias(ctx context.Context, name string, edit func(*proxmox.FirewallAlias)) error {
	digest, err := n.digestOf(len(n.cur.aliases), func() (string, error) { return n.aliasDigest(ctx) })
	if err != nil {
		return err
	}
	alias, exists := n.cur.aliases[name]
	if !exists {
		return errRulesChanged
	}
	edit(&alias)
	n.cur.aliases[name] = alias
	return n.change(ctx, func(p proxmox.FirewallPermission) error {
		return n.client.Firewall.UpdateAlias(ctx, p, n.scope, alias, digest)
	})
}

// changeNames returns the work that applies the changes of the given phases. They are computed from
// the job's initial read; a concurrent change makes the job start over.
func (n nameWriter) changeNames(moments ...phase) work {
	changes := n.nameChanges()
	return func(ctx context.Context) error {
		for _, m := range moments {
			for _, c := range changes {
				if c.phase() != m {
					continue
				}
				if err := c.do(ctx, n); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

// hasNewNames reports whether a set or an alias has to be created.
func (n nameWriter) hasNewNames() bool {
	for name := range n.want.sets {
		if _, exists := n.cur.sets[name]; !exists {
			return true
		}
	}
	for name := range n.want.aliases {
		if _, exists := n.cur.aliases[name]; !exists {
			return true
		}
	}
	return false
}

// createNames creates the missing aliases and sets, before rules use them.
func (n nameWriter) createNames(ctx context.Context) error {
	for _, name := range names(n.want.aliases, nil) {
		if _, exists := n.cur.aliases[name]; exists {
			continue
		}
		alias := proxmox.FirewallAlias{Name: name, CIDR: n.want.aliases[name], Comment: n.takeComment(subject{alias: name})}
		err := n.change(ctx, func(p proxmox.FirewallPermission) error {
			return n.client.Firewall.CreateAlias(ctx, p, n.scope, alias)
		})
		if err != nil {
			return err
		}
	}
	for _, name := range n.want.setNames() {
		if _, exists := n.cur.sets[name]; exists {
			continue
		}
		if err := n.createSet(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (n nameWriter) createSet(ctx context.Context, name string) error {
	err := n.change(ctx, func(p proxmox.FirewallPermission) error {
		return n.client.Firewall.CreateSet(ctx, p, n.scope, name)
	})
	if err != nil {
		return err
	}
	for cidr, except := range n.want.sets[name] {
		if err := addMember(name, cidr, except)(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// dropNames removes the sets and aliases that the resource no longer wants, once its own rules no
// longer use them. Names that others use are kept: without them their rules would have no effect,
// and a blocklist would stop blocking.
func (n nameWriter) dropNames(ctx context.Context) error {
	n.kept = nil
	var sets, aliases []proxmox.FirewallName
	wanted := proxmox.IndexNames(n.want.defines(n.scope))
	for _, name := range n.was.defines(n.scope) {
		_, isSet := n.cur.sets[name.Name]
		_, isAlias := n.cur.aliases[name.Name]
		switch {
		case wanted.Has(name):
		case name.IsSet() && isSet:
			sets = append(sets, name)
		case !name.IsSet() && isAlias:
			aliases = append(aliases, name)
		}
	}
	// Aliases may be members of the sets.
	if err := n.dropUnused(ctx, sets); err != nil {
		return err
	}
	return n.dropUnused(ctx, aliases)
}

// dropUnused removes those of the names that nothing uses.
func (n nameWriter) dropUnused(ctx context.Context, gone []proxmox.FirewallName) error {
	if len(gone) == 0 {
		return nil
	}
	users, err := n.client.Firewall.ReferencedBy(ctx, n.scope, gone)
	if err != nil {
		return err
	}
	for _, name := range gone {
		if who := users[name]; len(who) > 0 {
			n.keep(name, who)
			continue
		}
		if err := n.drop(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (n nameWriter) drop(ctx context.Context, name proxmox.FirewallName) error {
	if name.IsSet() {
		err := n.change(ctx, func(p proxmox.FirewallPermission) error {
			return n.client.Firewall.DeleteSet(ctx, p, n.scope, name.Name)
		})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return err
	}
	digest, err := n.digestOf(len(n.cur.aliases), func() (string, error) { return n.aliasDigest(ctx) })
	if err != nil {
		return err
	}
	return n.change(ctx, func(p proxmox.FirewallPermission) error {
		return n.client.Firewall.DeleteAlias(ctx, p, n.scope, name.Name, digest)
	})
}
