package firewall

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// defines returns the sorted names that a ruleset defines in a scope.
func (r ruleset) defines(scope proxmox.FirewallScope) []proxmox.FirewallName {
	where := proxmox.NameOfCluster
	if scope.IsGuest() {
		where = proxmox.NameOfGuest
	}
	var names []proxmox.FirewallName
	for _, name := range r.setNames() {
		names = append(names, proxmox.SetName(name, where))
	}
	for _, name := range slices.Sorted(maps.Keys(r.aliases)) {
		names = append(names, proxmox.AliasName(name, where))
	}
	return names
}

// mentions returns the names that the rules and sets of a ruleset refer to.
func (r ruleset) mentions() []proxmox.FirewallName {
	var names []proxmox.FirewallName
	for _, rule := range r.rules {
		names = append(names, rule.Names()...)
	}
	for _, set := range r.setNames() {
		for _, member := range slices.Sorted(maps.Keys(r.sets[set])) {
			if name, ok := proxmox.ParseFirewallName(member); ok {
				names = append(names, name)
			}
		}
	}
	return names
}

// missing returns the names that the firewall refers to but that will not exist: it does not define
// them, and no existing definition remains. If the token cannot list the names, the check is left
// to PVE.
func missing(ctx context.Context, client *proxmox.Client, scope proxmox.FirewallScope, want, was ruleset) ([]proxmox.FirewallName, error) {
	open := slices.DeleteFunc(want.mentions(), proxmox.IndexNames(want.defines(scope)).Has)
	if len(open) == 0 {
		return nil, nil
	}
	there, err := client.Firewall.Names(ctx, scope)
	if apierrors.IsPermission(err) {
		return nil, nil
	}
	there = slices.DeleteFunc(there, proxmox.IndexNames(was.defines(scope)).Has)
	return slices.DeleteFunc(open, proxmox.IndexNames(there).Has), err
}

// checkNames rejects references to names that will not exist, before anything is changed. PVE
// rejects such a rule only when it is written, and does not report a missing security group at all.
func (j *job) checkNames(ctx context.Context) error {
	names, err := missing(ctx, j.client, j.scope, j.want, j.was)
	if err != nil || len(names) == 0 {
		return err
	}
	return missingError(names)
}

// missingError means that rules or IP sets refer to names that will not exist.
type missingError []proxmox.FirewallName

func (e missingError) Error() string {
	return "Its rules or IP sets refer to " + join(e) + ", which does not exist or is being removed. Nothing was changed.\n\n" +
		"Add it to the configuration. If another resource creates it, add that resource to depends_on.\n\nIf depends_on creates a dependency cycle, because the cluster's rules use a " +
		"security group that uses the cluster's IP sets or aliases, split the cluster's firewall in two resources with scope = { cluster = true }: one with " +
		"ip_sets and aliases, on which the group depends, and one with rules and options, which depends on the group."
}

func join(names []proxmox.FirewallName) string {
	var texts []string
	seen := map[string]bool{}
	for _, name := range names {
		if text := name.String(); !seen[text] {
			texts, seen[text] = append(texts, text), true
		}
	}
	return strings.Join(texts, " and ")
}

// removed returns the IP sets and aliases that the plan removes.
func (c *check) removed(was ruleset) []proxmox.FirewallName {
	return slices.DeleteFunc(was.defines(c.scope), proxmox.IndexNames(c.want.defines(c.scope)).Has)
}

// names rejects rules that refer to names that the same plan removes. Other missing names may be
// created before the apply.
func (c *check) names(ctx context.Context) {
	was := c.state.ruleset()
	gone := proxmox.IndexNames(c.removed(was))
	if !c.fullyKnown() || !slices.ContainsFunc(c.want.mentions(), gone.Has) {
		return
	}
	names, err := missing(ctx, c.client, c.scope, c.want, was)
	if err != nil {
		explain.AddWarning(c.diags, "check that the IP sets and aliases in the rules still exist", err)
		return
	}
	names = slices.DeleteFunc(names, func(name proxmox.FirewallName) bool { return !gone.Has(name) })
	if len(names) > 0 {
		c.diags.AddAttributeError(path.Root("rules"), "Cannot remove an IP set or alias: rules still refer to it",
			fmt.Sprintf("The rules or IP sets of %s still refer to %s. Remove these references too, or keep the IP set or alias in the configuration.", c.scope, join(names)))
	}
}

// keep warns that a name is kept because others use it, and records it for the next plan.
func (j *job) keep(name proxmox.FirewallName, users []string) {
	j.kept = append(j.kept, name)
	then := "The next apply deletes it, once no rule refers to it."
	if j.destroying {
		then = "Terraform no longer manages it: delete it in Proxmox VE once no rule refers to it."
	}
	j.diags.AddWarning("An IP set, alias or security group was not deleted: it is in use",
		fmt.Sprintf("%s of %s was not deleted. It is still used by %s, whose rules would have no effect without it. %s",
			capitalize(name.String()), j.scope, strings.Join(users, ", "), then))
}

func capitalize(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
