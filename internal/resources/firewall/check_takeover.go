package firewall

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// secondOwner warns if a new resource finds its own settings in a firewall that any workspace can
// manage. PVE does not record who wrote them.
func (c *check) secondOwner(ctx context.Context) {
	if c.scope.IsGuest() || handover.PlanOf(ctx).InState(thingOf(c.scope.String())) {
		return
	}
	var found, undone []string
	if c.scope.Kind == proxmox.FirewallCluster && c.want.options[keyEnable] == "1" {
		if has, err := c.client.Firewall.Options(ctx, c.scope); err == nil && isActive(c.scope.Kind, has.Values) {
			found, undone = append(found, "is already enabled"), append(undone, "turns the firewall off for all nodes and guests")
		}
	}
	if c.sharesRules {
		found, undone = append(found, "already has rules of this configuration"), append(undone, "deletes the rules")
	}
	if len(found) > 0 {
		c.diags.AddWarning("A new resource takes over an existing firewall",
			fmt.Sprintf("The firewall of %s %s, and destroying this resource %s. ", c.scope, strings.Join(found, " and "), strings.Join(undone, " and "))+
				`To share it with another workspace, set options in one workspace only, and give each ownership = "tagged" and a tag of its own.`)
	}
}

// takeoverOfNames names what existing IP sets and aliases lose when the resource begins to manage them.
// The state has nothing of them, so the plan shows no removal. What cannot be read is left to the apply.
func (c *check) takeoverOfNames(ctx context.Context) {
	isUndecided := hasUnknown(c.planned.IPSets) || hasUnknown(c.planned.Spoofing) || hasUnknown(c.planned.Aliases)
	if isUndecided || c.isOfUnlocatedGuest() {
		return
	}
	was := c.state.ruleset()
	aliases := slices.DeleteFunc(addedNames(c.want.aliases, was.aliases), func(name string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(was.aliases)), func(own string) bool { return strings.EqualFold(own, name) })
	})
	lost := slices.Concat(c.lostMembers(ctx, addedNames(c.want.sets, was.sets)), c.lostAddresses(ctx, aliases))
	if len(lost) > 0 {
		c.diags.AddWarning("Existing IP sets or aliases are overwritten by this apply",
			fmt.Sprintf("The apply takes over IP sets or aliases of %s, and removes what the configuration lacks: %s. ", c.scope, strings.Join(lost, ", "))+
				"Add to the configuration what should stay, or choose another name.")
	}
}

// addedNames returns the sorted keys that only want has.
func addedNames[T any](want, was map[string]T) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(name string) bool {
		_, had := was[name]
		return had
	})
}

func (c *check) lostMembers(ctx context.Context, added []string) (lost []string) {
	if len(added) == 0 {
		return nil
	}
	existing, _, _ := c.client.Firewall.Sets(ctx, c.scope)
	for _, name := range added {
		if _, exists := existing[name]; !exists {
			continue
		}
		has, _, _ := c.client.Firewall.Members(ctx, c.scope, name)
		for _, member := range has {
			if except, stays := c.want.sets[name][normalizeNetwork(member.CIDR)]; !stays || except != bool(member.NoMatch) {
				lost = append(lost, member.CIDR+" in IP set "+name)
			}
		}
	}
	return lost
}

func (c *check) lostAddresses(ctx context.Context, added []string) (lost []string) {
	if len(added) == 0 {
		return nil
	}
	existing, _, _ := c.client.Firewall.Aliases(ctx, c.scope)
	addresses := map[string]string{}
	for _, alias := range existing {
		addresses[strings.ToLower(alias.Name)] = alias.CIDR // PVE ignores the case of the name.
	}
	for _, name := range added {
		if address, exists := addresses[strings.ToLower(name)]; exists && normalizeNetwork(address) != c.want.aliases[name] {
			lost = append(lost, address+" of alias "+name)
		}
	}
	return lost
}

// takesOverUnchanged reports whether a new resource is known to find its options, rules, IP sets and
// aliases as it configures them, so that it blocks no traffic that passes now.
func (c *check) takesOverUnchanged(ctx context.Context) bool {
	j := &job{client: c.client, scope: c.scope, own: c.planned.marker(), want: c.want, diags: c.diags}
	if !c.state.ID.IsNull() || j.read(ctx) != nil {
		return false
	}
	has := j.found()
	has.comments = c.want.comments // They filter nothing.
	return has.equal(c.want)
}
