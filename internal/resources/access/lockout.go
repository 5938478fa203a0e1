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

// caller is whom the provider acts as, with the access control as it sees it.
type caller struct {
	user, token string
	// separated is set for a token that has only what both have, its user and itself.
	separated bool
	// groups are the user's, as lines name them.
	groups []string
	lines  []proxmox.Object
	// roles are the privileges of each.
	roles map[string][]string
}

// callerOf looks who the provider is. It is not known where the provider may not see its
// own user.
func callerOf(ctx context.Context, client *proxmox.Client) (me *caller, known bool) {
	me = &caller{}
	me.user, me.token = client.Caller()
	me.user, me.token = inuse.UserIDs.Encode(me.user), inuse.UserIDs.Encode(me.token)
	var failed [3]error
	var users []proxmox.Object
	users, failed[0] = client.View.List(ctx, usersPath, nil, withTokens)
	me.lines, failed[1] = inuse.ACLEntries(ctx, client)
	me.roles, failed[2] = rolesOf(ctx, client)
	for _, each := range users {
		if each["userid"] != me.user {
			continue
		}
		groups, _ := settings.NameList.Split(each["groups"])
		me.join(groups)
		known = failed == [3]error{}
		for _, token := range tokensOf(each) {
			me.separated = me.separated || token["full-tokenid"] == me.token && token["privsep"] == "1"
		}
	}
	return me, known
}

// isCaller reports whether ACL entries of a principal can decide what the provider may do.
func isCaller(ctx context.Context, client *proxmox.Client, principal string) bool {
	me, token := client.Caller()
	group, isGroup := strings.CutPrefix(principal, "@")
	if !isGroup {
		return principal != "" && (principal == me || principal == token)
	}
	own, err := client.View.List(ctx, userPath, map[string]string{"userid": inuse.UserIDs.Encode(me)}, nil)
	return err != nil || len(own) != 1 || slices.Contains(strings.Fields(own[0]["groups"]), group)
}

// join has the user be in these groups alone.
func (me *caller) join(groups []string) {
	me.groups = nil
	for _, each := range groups {
		me.groups = append(me.groups, "@"+each)
	}
}

// holds reports whether the provider has a privilege on a path.
func (me *caller) holds(at, privilege string) bool {
	byUser := me.user == "root@pam" || me.given(at, privilege, []string{me.user}, me.groups)
	return byUser && (!me.separated || me.given(at, privilege, []string{me.token}))
}

// given reports whether the access control gives a privilege on a path, to the first of some
// of whom it says anything. What it says further down takes the place of all that it says
// above, and what it says of a user that of the user's groups.
func (me *caller) given(at, privilege string, ranks ...[]string) bool {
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

// rolesAt are the roles that lines of just this path give to some: there, or below it.
func (me *caller) rolesAt(path string, there bool, whom []string) []string {
	var roles []string
	for _, line := range me.lines {
		if line["path"] == path && slices.Contains(whom, line["principal"]) && (there || line["propagate"] == "1") {
			roles = append(roles, line["role"])
		}
	}
	return roles
}

// keepWay refuses a change after which the provider lacks what it takes to undo it.
func keepWay(ctx context.Context, c *objects.Change, at, privilege string, change func(me *caller)) {
	me, known := callerOf(ctx, c.Client)
	if !known || !me.holds(at, privilege) {
		return
	}
	change(me)
	if !me.holds(at, privilege) {
		addLockout(c, fmt.Sprintf("The provider would lose %s on %s, and could not revert the change.", privilege, at))
	}
}

func addLockout(c *objects.Change, why string) {
	c.Diags.AddError("This change of access control would lock the provider out", why+" Grant it other permissions in a separate apply first, or apply this change with other credentials.")
}

// cannotSignIn reports whether a user or a token is planned to be shut out.
func cannotSignIn(plan settings.Document) bool {
	expires, err := time.Parse(time.RFC3339, plan.Text("expires_at"))
	return settings.IsFalse(plan.Values["enabled"]) || err == nil && expires.Before(time.Now())
}
