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

// usages returns the usage of each name in the current and the wanted rules.
func (j *job) usages() map[string]usage {
	all := map[string]usage{}
	for _, rule := range slices.Concat(j.cur.rules.Rules, j.want.rules) {
		if !rule.Enabled {
			continue
		}
		for _, name := range []string{referenceOf(rule.Source), referenceOf(rule.Destination)} {
			all[name] = usage{allows: all[name].allows || rule.Action == actionAccept, blocks: all[name].blocks || rule.Action != actionAccept}
		}
	}
	return all
}

// usage returns the usage of a name. A network device's source filter allows traffic, and the
// cluster's names are assumed to unless a rule blocks by them.
func (j *job) usage(name string, byRules map[string]usage) usage {
	found := byRules[name]
	if j.scope.IsGuest() && strings.HasPrefix(name, "+"+filterSet) || !found.blocks && !j.scope.IsGuest() {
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

// memberships returns, by alias, the resource's sets that contain it now or afterwards.
func (j *job) memberships() map[string][]membership {
	all := map[string][]membership{}
	add := func(set, member string, isException bool) {
		if alias := referenceOf(member); alias != "" {
			all[alias] = append(all[alias], membership{"+" + set, isException})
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
	return all
}

// aliasUsage is [job.usage] for an alias, which also acts through its sets. As an exception it does the opposite of the set.
func (j *job) aliasUsage(alias string, sets []membership, byRules map[string]usage) usage {
	found := byRules[alias]
	for _, in := range sets {
		ofSet := j.usage(in.set, byRules)
		if in.isException {
			ofSet = usage{allows: ofSet.blocks, blocks: ofSet.allows}
		}
		found = usage{allows: found.allows || ofSet.allows, blocks: found.blocks || ofSet.blocks}
	}
	return j.usage(alias, map[string]usage{alias: found})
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
	do             func(context.Context, *job) error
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

// nameChanges returns the changes to existing sets and aliases.
func (j *job) nameChanges() nameChanges {
	var all nameChanges
	usages, memberships := j.usages(), j.memberships()
	for _, name := range j.want.setNames() {
		if has, exists := j.cur.sets[name]; exists {
			all = append(all, j.memberChanges(name, has, j.usage("+"+name, usages))...)
		}
	}
	for name, cidr := range j.want.aliases {
		has, exists := j.cur.aliases[name]
		if !exists || has.CIDR == cidr {
			continue
		}
		alias := referenceOf(name)
		change := nameChange{name: alias, sets: memberships[alias], usage: j.aliasUsage(alias, memberships[alias], usages), do: updateAlias(name, cidr)}
		change.grows, change.shrinks = !plan.Contains(has.CIDR, cidr), !plan.Contains(cidr, has.CIDR)
		all = append(all, change)
	}
	return all
}

func (j *job) memberChanges(set string, has map[string]proxmox.FirewallMember, use usage) nameChanges {
	var all nameChanges
	add := func(grows bool, do func(context.Context, *job) error) {
		all = append(all, nameChange{name: "+" + set, grows: grows, shrinks: !grows, usage: use, do: do})
	}
	for cidr, except := range j.want.sets[set] {
		member, exists := has[cidr]
		switch {
		case !exists:
			add(!except, addMember(set, cidr, except))
		case bool(member.NoMatch) != except:
			add(!except, updateMember(set, cidr, except))
		}
	}
	for cidr, member := range has {
		if _, wanted := j.want.sets[set][cidr]; !wanted {
			add(bool(member.NoMatch), removeMember(set, member.CIDR))
		}
	}
	return all
}

func addMember(set, cidr string, except bool) func(context.Context, *job) error {
	return func(ctx context.Context, j *job) error {
		member := proxmox.FirewallMember{CIDR: cidr, NoMatch: codec.Bool(except), Comment: j.takeComment(subject{set: set, member: cidr})}
		return j.change(ctx, func(p proxmox.FirewallPermission) error {
			return j.client.Firewall.AddMember(ctx, p, j.scope, set, member)
		})
	}
}

func updateMember(set, cidr string, except bool) func(context.Context, *job) error {
	return func(ctx context.Context, j *job) error {
		return j.editMember(ctx, set, cidr, func(member *proxmox.FirewallMember) { member.NoMatch = codec.Bool(except) })
	}
}

func (j *job) memberDigest(ctx context.Context, set string) (string, error) {
	return digestOf(len(j.cur.sets[set]), func() (string, error) { return j.readSet(ctx, set) })
}

// editMember reads a member, edits it and writes it back, because PVE clears fields that an update
// omits.
func (j *job) editMember(ctx context.Context, set, cidr string, edit func(*proxmox.FirewallMember)) error {
	digest, err := j.memberDigest(ctx, set)
	if err != nil {
		return err
	}
	member, exists := j.cur.sets[set][cidr]
	if !exists {
		return errRulesChanged
	}
	edit(&member)
	j.cur.sets[set][cidr] = member
	return j.change(ctx, func(p proxmox.FirewallPermission) error {
		return j.client.Firewall.UpdateMember(ctx, p, j.scope, set, member, digest)
	})
}

func removeMember(set, cidr string) func(context.Context, *job) error {
	return func(ctx context.Context, j *job) error {
		digest, err := j.memberDigest(ctx, set)
		if err != nil {
			return err
		}
		return j.change(ctx, func(p proxmox.FirewallPermission) error {
			return j.client.Firewall.RemoveMember(ctx, p, j.scope, set, cidr, digest)
		})
	}
}

func updateAlias(name, cidr string) func(context.Context, *job) error {
	return func(ctx context.Context, j *job) error {
		return j.editAlias(ctx, name, func(alias *proxmox.FirewallAlias) { alias.CIDR = cidr })
	}
}

// editAlias is [job.editMember] for an alias.
func (j *job) editAlias(ctx context.Context, name string, edit func(*proxmox.FirewallAlias)) error {
	digest, err := digestOf(len(j.cur.aliases), func() (string, error) { return j.aliasDigest(ctx) })
	if err != nil {
		return err
	}
	alias, exists := j.cur.aliases[name]
	if !exists {
		return errRulesChanged
	}
	edit(&alias)
	j.cur.aliases[name] = alias
	return j.change(ctx, func(p proxmox.FirewallPermission) error {
		return j.client.Firewall.UpdateAlias(ctx, p, j.scope, alias, digest)
	})
}

// changeNames returns the work that applies the changes of the given phases. They are computed from
// the job's initial read; a concurrent change makes the job start over.
func (j *job) changeNames(moments ...phase) work {
	changes := j.nameChanges()
	return func(ctx context.Context) error {
		for _, m := range moments {
			for _, c := range changes {
				if c.phase() != m {
					continue
				}
				if err := c.do(ctx, j); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

// hasNewNames reports whether a set or an alias has to be created.
func (j *job) hasNewNames() bool {
	for name := range j.want.sets {
		if _, exists := j.cur.sets[name]; !exists {
			return true
		}
	}
	for name := range j.want.aliases {
		if _, exists := j.cur.aliases[name]; !exists {
			return true
		}
	}
	return false
}

// createNames creates the missing aliases and sets, before rules use them.
func (j *job) createNames(ctx context.Context) error {
	for _, name := range names(j.want.aliases, nil) {
		if _, exists := j.cur.aliases[name]; exists {
			continue
		}
		alias := proxmox.FirewallAlias{Name: name, CIDR: j.want.aliases[name], Comment: j.takeComment(subject{alias: name})}
		err := j.change(ctx, func(p proxmox.FirewallPermission) error {
			return j.client.Firewall.CreateAlias(ctx, p, j.scope, alias)
		})
		if err != nil {
			return err
		}
	}
	for _, name := range j.want.setNames() {
		if _, exists := j.cur.sets[name]; exists {
			continue
		}
		if err := j.createSet(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (j *job) createSet(ctx context.Context, name string) error {
	err := j.change(ctx, func(p proxmox.FirewallPermission) error {
		return j.client.Firewall.CreateSet(ctx, p, j.scope, name)
	})
	if err != nil {
		return err
	}
	for cidr, except := range j.want.sets[name] {
		if err := addMember(name, cidr, except)(ctx, j); err != nil {
			return err
		}
	}
	return nil
}

// dropNames removes the sets and aliases that the resource no longer wants, once its own rules no
// longer use them. Names that others use are kept: without them their rules would have no effect,
// and a blocklist would stop blocking.
func (j *job) dropNames(ctx context.Context) error {
	j.kept = nil
	var sets, aliases []proxmox.FirewallName
	wanted := proxmox.IndexNames(j.want.defines(j.scope))
	for _, name := range j.was.defines(j.scope) {
		switch {
		case !j.nameExists(name) || wanted.Has(name):
		case name.IsSet():
			sets = append(sets, name)
		default:
			aliases = append(aliases, name)
		}
	}
	// Aliases may be members of the sets.
	if err := j.dropUnused(ctx, sets); err != nil {
		return err
	}
	return j.dropUnused(ctx, aliases)
}

// dropUnused removes those of the names that nothing uses.
func (j *job) dropUnused(ctx context.Context, gone []proxmox.FirewallName) error {
	if len(gone) == 0 {
		return nil
	}
	users, err := j.client.Firewall.ReferencedBy(ctx, j.scope, gone)
	if err != nil {
		return err
	}
	for _, name := range gone {
		if who := users[name]; len(who) > 0 {
			j.keep(name, who)
			continue
		}
		if err := j.drop(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (j *job) nameExists(name proxmox.FirewallName) bool {
	if name.IsSet() {
		_, exists := j.cur.sets[name.Name]
		return exists
	}
	_, exists := j.cur.aliases[name.Name]
	return exists
}

func (j *job) drop(ctx context.Context, name proxmox.FirewallName) error {
	if name.IsSet() {
		err := j.change(ctx, func(p proxmox.FirewallPermission) error {
			return j.client.Firewall.DeleteSet(ctx, p, j.scope, name.Name)
		})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return err
	}
	digest, err := digestOf(len(j.cur.aliases), func() (string, error) { return j.aliasDigest(ctx) })
	if err != nil {
		return err
	}
	return j.change(ctx, func(p proxmox.FirewallPermission) error {
		return j.client.Firewall.DeleteAlias(ctx, p, j.scope, name.Name, digest)
	})
}
