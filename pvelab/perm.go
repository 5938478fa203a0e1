package pvelab

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/pveroles"
)

// accessControl holds users, groups, roles, tokens and the access control list.
type accessControl struct {
	users  map[string]*user
	groups map[string]*group
	roles  map[string]*role
	acl    []aclEntry
}

// user is user@realm.
type user struct {
	id, comment, email, firstname, lastname, keys, password string
	enabled                                                 bool
	// expire is a Unix time, 0 for never.
	expire int
	tokens map[string]*token
}

// token is an API token; its key in the user's map is its name.
type token struct {
	comment, secret string
	// expire is a Unix time, 0 for never.
	expire  int
	privsep bool
}

type group struct {
	comment string
	users   map[string]bool
}

// role is a named set of privileges; special ones are built in.
type role struct {
	privs   map[string]bool
	special bool
}

// aclEntry grants a role on a path. kind is "user", "group" or "token".
type aclEntry struct {
	path, kind, id, role string
	propagate            bool
}

const (
	rootUser     = "root@pam"
	roleNoAccess = "NoAccess"
)

func newAccessControl(v version) *accessControl {
	return &accessControl{
		users:  map[string]*user{rootUser: {id: rootUser, enabled: true, tokens: map[string]*token{}}},
		groups: map[string]*group{},
		roles:  builtinRoles(v),
	}
}

// checkUser rejects users that do not exist, are disabled or have expired.
func (a *accessControl) checkUser(id string, now time.Time) error {
	u := a.users[id]
	switch {
	case u == nil:
		return fail("no such user ('%s')", id)
	case !u.enabled:
		return fail("user '%s' is disabled", id)
	case u.expire != 0 && int64(u.expire) < now.Unix():
		return fail("user '%s' access expired", id)
	}
	return nil
}

// privileges returns the privileges of a user or token on a path, mapped to whether each
// propagates. A privilege-separated token has the intersection of its own and its user's
// privileges. The path "" represents one that PVE cannot parse.
func (l *Lab) privileges(id, path string) map[string]bool {
	if id == rootUser {
		return l.allPrivileges()
	}
	if path == "" {
		return nil
	}
	owner, name, isToken := splitTokenID(id)
	if !isToken {
		return l.grantedTo(id, path)
	}
	u := l.access.users[owner]
	if u == nil || u.tokens[name] == nil {
		return nil
	}
	users := l.privileges(owner, path)
	if !u.tokens[name].privsep {
		return users
	}
	own := l.grantedTo(id, path)
	if owner == rootUser {
		return own
	}
	both := map[string]bool{}
	for p, propagates := range own {
		if usersPropagate, ok := users[p]; ok {
			both[p] = propagates && usersPropagate
		}
	}
	return both
}

func (l *Lab) allPrivileges() map[string]bool {
	return l.access.roles["Administrator"].privs
}

// grantedTo collects the privileges of the roles assigned to a user or token along the path and on
// pools that contain the path's object.
func (l *Lab) grantedTo(id, path string) map[string]bool {
	roles := l.withPools(id, path, l.access.rolesOn(id, path))
	privs := map[string]bool{}
	for name, propagates := range roles {
		r := l.access.roles[name]
		if r == nil {
			continue
		}
		for p := range r.privs {
			privs[p] = privs[p] || propagates
		}
	}
	return privs
}

// withPools adds the roles on pools that contain the path's guest, storage or VNet. NoAccess on the path
// or on a pool overrides all other roles, and roles from pools do not propagate.
func (l *Lab) withPools(id, path string, roles map[string]bool) map[string]bool {
	if _, ok := roles[roleNoAccess]; ok {
		return roles
	}
	for name, p := range l.pools {
		if !p.containsPath(path) {
			continue
		}
		for role := range l.access.rolesOn(id, "/pool/"+name) {
			if role == roleNoAccess {
				return map[string]bool{roleNoAccess: false}
			}
			if _, ok := roles[role]; !ok {
				roles[role] = false
			}
		}
	}
	return roles
}

// containsPath reports whether the path is that of a member.
func (p *pool) containsPath(path string) bool {
	if strings.HasPrefix(path, "/sdn/") {
		return slices.ContainsFunc(p.networks, func(n poolNetwork) bool { return n.covers(path) })
	}
	if id, ok := strings.CutPrefix(path, "/vms/"); ok {
		return p.vms[params{"vmid": id}.integer("vmid")]
	}
	id, ok := strings.CutPrefix(path, "/storage/")
	return ok && p.storages[id]
}

// rolesOn returns the roles of a user or token on a path, mapped to whether each propagates. They
// come from the nearest level that has an entry, where the user's or token's own entries override
// those of its groups.
func (a *accessControl) rolesOn(id, path string) map[string]bool {
	roles := map[string]bool{}
	for _, level := range levels(path) {
		found := map[string]bool{}
		groups := map[string]bool{}
		for _, e := range a.acl {
			if e.path != level || level != path && !e.propagate {
				continue
			}
			switch {
			case e.kind == "group" && a.inGroup(e.id, id):
				groups[e.role] = e.propagate
			case e.kind != "group" && e.id == id:
				found[e.role] = e.propagate
			}
		}
		if len(found) == 0 {
			found = groups
		}
		if len(found) > 0 {
			roles = found
		}
	}
	if propagates, ok := roles[roleNoAccess]; ok {
		return map[string]bool{roleNoAccess: propagates}
	}
	return roles
}

func (a *accessControl) inGroup(group, user string) bool {
	g := a.groups[group]
	return g != nil && g.users[user]
}

// levels lists a path's ancestors and itself, from "/" down.
func levels(path string) []string {
	out := []string{"/"}
	var at strings.Builder
	for _, seg := range splitPath(path) {
		at.WriteString("/" + seg)
		out = append(out, at.String())
	}
	return out
}

var cleanPathRE = regexp.MustCompile(`^[[:alnum:].\-_/]+$`)

// normalizePath removes repeated and trailing slashes. For a path with invalid characters it
// returns "", on which only root has privileges, and false.
func normalizePath(path string) (string, bool) {
	if path == "" {
		return "", false
	}
	clean := "/" + strings.Join(splitPath(path), "/")
	if !cleanPathRE.MatchString(clean) {
		return "", false
	}
	return clean, true
}

// can reports whether the caller has all of the privileges on the path.
func (c *call) can(path string, privs ...string) bool {
	held := c.lab.privileges(c.auth.id(), path)
	for _, p := range privs {
		if _, ok := held[p]; !ok {
			return false
		}
	}
	return true
}

// canAny reports whether the caller has any of the privileges on the path.
func (c *call) canAny(path string, privs ...string) bool {
	held := c.lab.privileges(c.auth.id(), path)
	for _, p := range privs {
		if _, ok := held[p]; ok {
			return true
		}
	}
	return false
}

// require returns PVE's permission error for the first missing privilege, or nil.
func (c *call) require(path string, privs ...string) error {
	for _, p := range privs {
		c.lab.privilegeChecks.note(c.userAgent, path, []string{p})
		if !c.can(path, p) {
			return denied(path, p)
		}
	}
	return nil
}

// requireAny returns PVE's permission error if the caller has none of the privileges.
func (c *call) requireAny(path string, privs ...string) error {
	c.lab.privilegeChecks.note(c.userAgent, path, privs)
	if c.canAny(path, privs...) {
		return nil
	}
	return denied(path, privs...)
}

// isRootPassword reports whether the caller is root@pam with a ticket. Some settings are denied
// even to root's tokens.
func (c *call) isRootPassword() bool { return c.auth.user == rootUser && c.auth.token == "" }

// principal is the authenticated caller.
type principal struct {
	// user is user@realm, or "" if unauthenticated.
	user string
	// token is the full token ID user@realm!name, or "" for a ticket.
	token string
}

// id returns the principal's name in permission checks and tasks.
func (p principal) id() string {
	if p.token != "" {
		return p.token
	}
	return p.user
}

type tokenSecret struct{ id, secret string }

// builtinRoles returns the built-in roles of a PVE version.
func builtinRoles(v version) map[string]*role {
	roles := map[string]*role{}
	for name, privs := range pveroles.Builtin(v.has(agentPrivileges)) {
		roles[name] = &role{privs: privs, special: true}
	}
	return roles
}
