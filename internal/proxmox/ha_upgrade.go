package proxmox

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// PVE 9 converts each HA group that has guests to a rule, once all nodes are upgraded, online and not in maintenance mode. Until then
// the groups work as in PVE 8, the rules are listed as they will be, and no rule can be created or changed.

// ConvertedHARule returns the name of the rule that an HA group becomes.
func ConvertedHARule(group string) string { return "ha-group-" + group }

// HasHAGroups reports whether the cluster has HA groups rather than rules. It needs Sys.Audit on /.
func (v *View) HasHAGroups(ctx context.Context) (bool, error) {
	return shared(ctx, v, viewKey[bool]{viewID{what: objectsRead, id: string(haGroupsPath) + " exists"}}, func(ctx context.Context) (bool, error) {
		_, err := v.c.HA.Groups(ctx)
		if apierrors.IsNotFound(err) {
			return false, nil
		}
		return err == nil, err
	})
}

// orUnconvertedGroups returns the groups in place of listed rules that only stand for them.
func (s *HAService) orUnconvertedGroups(ctx context.Context, rules []HARule) ([]HARule, error) {
	if !slices.ContainsFunc(rules, func(rule HARule) bool { return strings.HasPrefix(rule.Name, ConvertedHARule("")) }) {
		return rules, nil
	}
	if hasGroups, err := s.c.View.HasHAGroups(ctx); !hasGroups {
		return rules, err
	}
	return s.groupsAsRules(ctx)
}
