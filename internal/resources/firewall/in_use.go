package firewall

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// inUse warns if an IP set or alias of the cluster is renamed while other firewalls refer to it. The apply leaves the
// old one in place.
func (c *check) inUse(ctx context.Context) {
	old, ok := c.state.scope(ctx, c.diags)
	staysOnCluster := ok && old.Kind == proxmox.FirewallCluster && c.planned.Scope.Equal(c.state.Scope)
	if staysOnCluster && c.fullyKnown() {
		c.namesInUse(ctx)
	}
}

func (c *check) namesInUse(ctx context.Context) {
	was := c.state.ruleset()
	removed := c.removed(was)
	if adds := len(c.want.sets)+len(c.want.aliases) > len(was.sets)+len(was.aliases)-len(removed); !adds {
		return // A plain removal usually removes the references too, and finding them takes one call per guest.
	}
	users := c.usersOf(ctx, c.scope, removed...)
	var lines []string
	for _, name := range removed {
		// If this resource manages the cluster's rules, they are updated before the name is
		// removed.
		who := slices.DeleteFunc(users[name], func(user string) bool { return user == c.scope.String() && c.want.managed })
		if len(who) > 0 {
			lines = append(lines, fmt.Sprintf("%s is used by %s.", capitalize(name.String()), strings.Join(who, ", ")))
		}
	}
	if len(lines) > 0 {
		c.diags.AddWarning("Renaming an IP set or alias that is in use takes a second apply",
			"Point the rules to the new name, and apply again. The old one is kept until no rule refers to it.\n\n"+strings.Join(lines, "\n"))
	}
}

func (c *check) usersOf(ctx context.Context, scope proxmox.FirewallScope, names ...proxmox.FirewallName) map[proxmox.FirewallName][]string {
	if len(names) == 0 {
		return nil
	}
	users, err := c.client.Firewall.ReferencedBy(ctx, scope, names)
	explain.AddWarningAs(c.diags, explain.UsersUnknown, "check what uses "+join(names), err)
	return users
}
