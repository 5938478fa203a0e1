package access

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// caller is the provider's own user and token, with the ACL and the roles that it can read.
type caller struct {
	user, token string
	// separated is set for a token with privilege separation: it has only the privileges that both
	// it and its user have.
	separated bool
	// groups are the user's groups, with the "@" of ACL entries.
	groups  []string
	entries []proxmox.Object
	// roles maps each role to its privileges.
	roles map[string][]string
}

// callerOf reads the provider's own permissions. They are not known if it may not see its own user.
func callerOf(ctx context.Context, client *proxmox.Client) (me *caller, known bool) {
	me = &caller{}
	me.user, me.token = client.Caller()
	me.user, me.token = inuse.UserIDs.Encode(me.user), inuse.UserIDs.Encode(me.token)
	var failed [3]error
	var users []proxmox.Object
	users, failed[0] = client.View.List(ctx, usersPath, nil, withTokens)
	me.entries, failed[1] = inuse.ACLEntries(ctx, client)
	me.roles, failed[2] = rolesOf(ctx, client)
	for _, each := range users {
		if each["userid"] != me.user {
			continue
		}
		groups, _ := settings.NameList.Split(each["groups"])
		me.setGroups(groups)
		known = failed == [3]error{}
		for _, token := range tokensOf(each) {
			if token["full-tokenid"] == me.token && token["privsep"] == "1" {
				me.separated = true
			}
		}
	}
	return me, known
}

// isCaller reports whether the ACL entries of a principal can affect the provider's privileges.
func isCaller(ctx context.Context, client *proxmox.Client, principal string) bool {
	me, token := client.Caller()
	group, isGroup := strings.CutPrefix(principal, "@")
	if !isGroup {
		return principal != "" && (principal == me || principal == token)
	}
	own, err := client.View.List(ctx, userPath, map[string]string{"userid": inuse.UserIDs.Encode(me)}, nil)
	return err != nil || len(own) != 1 || slices.Contains(strings.Fields(own[0]["groups"]), group)
}

// setGroups replaces the user's groups.
func (me *caller) setGroups(groups []string) {
	me.groups = nil
	for _, each := range groups {
		me.groups = append(me.groups, "@"+each)
	}
}

// hasPrivilege reports whether the provider has a privilege on a path.
func (me *caller) hasPrivilege(at, privilege string) bool {
	byUser := me.user == "root@pam" || me.grants(at, privilege, []string{me.user}, me.groups)
	return byUser && (!me.separated || me.grants(at, privilege, []string{me.token}))
}

// grants reports whether the ACL grants a privilege on a path. At each level of the path the first
// rank of principals that has entries decides, so a user's entries override those of its groups.
// Entries on a deeper path override all above it.
func (me *caller) grants(at, privilege string, ranks ...[]string) bool {
	var roles []string
	steps := strings.Split(strings.TrimSuffix(at, "/"), "/")
	for i := range steps {
		here := "/" + strings.Join(steps[1:i+1], "/")
		for _, whom := range ranks {
			if said := me.rolesAt(here, here == at, whom); said != nil {
				roles = said
				break
			}
		}
	}
	return !slices.Contains(roles, "NoAccess") &&
		slices.ContainsFunc(roles, func(role string) bool { return slices.Contains(me.roles[role], privilege) })
}

// rolesAt returns the roles that entries on exactly this path grant to the principals. Unless there
// is set, only propagating entries count.
func (me *caller) rolesAt(path string, there bool, whom []string) []string {
	var roles []string
	for _, line := range me.entries {
		reaches := there || line["propagate"] == "1"
		if line["path"] == path && slices.Contains(whom, line["principal"]) && reaches {
			roles = append(roles, line["role"])
		}
	}
	return roles
}

// rejectLockout rejects a change that would take from the provider the privilege it needs to revert it.
func rejectLockout(ctx context.Context, c *objects.Change, at, privilege string, change func(me *caller)) {
	if why := lostBy(ctx, c.Client, at, privilege, change); why != "" {
		addLockout(c, why)
	}
}

// lostBy returns a sentence if a change would take a privilege from the provider, or else "".
func lostBy(ctx context.Context, client *proxmox.Client, at, privilege string, change func(me *caller)) string {
	me, known := callerOf(ctx, client)
	if !known || !me.hasPrivilege(at, privilege) {
		return ""
	}
	if change(me); me.hasPrivilege(at, privilege) {
		return ""
	}
	return fmt.Sprintf("The provider would lose %s on %s, and could not revert the change.", privilege, at)
}

func addLockout(c *objects.Change, why string) {
	c.Diags.AddError("This change of access control would lock the provider out", why+" First grant the provider's user or token permissions that do not depend on this resource, "+
		"in a separate apply, or apply this change with other credentials.")
}

// cannotLogIn reports whether a user or token is planned to be disabled or expired.
func cannotLogIn(plan settings.Document) bool {
	expires, err := time.Parse(time.RFC3339, plan.Text("expires_at"))
	isExpired := err == nil && expires.Before(time.Now())
	return settings.IsFalse(plan.Values["enabled"]) || isExpired
}
