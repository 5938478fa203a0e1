package pvelab

import (
	"slices"
	"strings"
	"time"
)

func (l *Lab) routeUsers() {
	l.handle("GET", "/access/users", userList)
	l.handle("POST", "/access/users", userCreate)
	l.handle("GET", "/access/users/{userid}", userRead)
	l.handle("PUT", "/access/users/{userid}", onlyRootForRoot(userUpdate))
	l.handle("DELETE", "/access/users/{userid}", userDelete)
	l.handle("PUT", "/access/password", passwordChange)
}

// expired reports whether the account has expired. An expire of 0 means never.
func (u *user) expired(now time.Time) bool { return u.expire != 0 && int64(u.expire) < now.Unix() }

// realmOf returns the part of a user ID after its last "@".
func realmOf(id string) string { return id[strings.LastIndex(id, "@")+1:] }

func (l *Lab) userByID(id string) (*user, error) {
	if u := l.access.users[id]; u != nil {
		return u, nil
	}
	return nil, fail("no such user ('%s')", id)
}

// asAPI returns the user's fields from user.cfg. PVE omits empty ones.
func (u *user) asAPI() map[string]any {
	out := map[string]any{"enable": boolInt(u.enabled), "expire": u.expire}
	for k, v := range map[string]string{
		"comment": u.comment, "email": u.email, "firstname": u.firstname, "lastname": u.lastname, "keys": u.keys,
	} {
		if v != "" {
			out[k] = v
		}
	}
	if u.comment != "" || u.keys != "" {
		out["email"] = u.email // A field of user.cfg is present whenever a later field is.
	}
	return out
}

func (l *Lab) groupsOf(id string) []string {
	out := []string{}
	for _, name := range sortedKeys(l.access.groups) {
		if l.access.groups[name].users[id] {
			out = append(out, name)
		}
	}
	return out
}

func userList(c *call) (any, error) {
	out := []map[string]any{}
	for _, id := range sortedKeys(c.lab.access.users) {
		u := c.lab.access.users[id]
		if !c.seesUser(id) || c.params.has("enabled") && u.enabled != c.params.boolean("enabled") {
			continue
		}
		entry := u.asAPI()
		entry["userid"] = id
		if t := c.lab.realmType(realmOf(id)); t != "" {
			entry["realm-type"] = t
		}
		if c.params.boolean("full") {
			entry["groups"], entry["tokens"] = strings.Join(c.lab.groupsOf(id), ","), nil
			if len(u.tokens) > 0 {
				entry["tokens"] = u.tokenList()
			}
		}
		out = append(out, entry)
	}
	return out, nil
}

// seesUser reports whether the caller can see a user in the list. That takes being that user, or a
// privilege on all groups or on one of the user's groups.
func (c *call) seesUser(id string) bool {
	if id == c.auth.id() || c.canAny("/access/groups", "User.Modify", "Sys.Audit") {
		return true
	}
	return slices.ContainsFunc(c.lab.groupsOf(id), func(g string) bool {
		return c.canAny("/access/groups/"+g, "User.Modify", "Sys.Audit")
	})
}

func userRead(c *call) (any, error) {
	u, err := c.lab.userByID(c.params.str("userid"))
	if err != nil {
		return nil, err
	}
	out := u.asAPI()
	out["groups"], out["tokens"] = c.lab.groupsOf(u.id), nil
	if len(u.tokens) > 0 {
		tokens := map[string]any{}
		for name, t := range u.tokens {
			tokens[name] = t.asAPI()
		}
		out["tokens"] = tokens
	}
	return out, nil
}

// knownUser returns a user ID as it is stored, since some realms are case-insensitive.
func (l *Lab) knownUser(id string) string {
	if l.objectFile(realmFile).byID[realmOf(id)].str("case-sensitive") != "0" {
		return id
	}
	for known := range l.access.users {
		if strings.EqualFold(known, id) {
			return known
		}
	}
	return id
}

func userCreate(c *call) (any, error) {
	id := c.lab.knownUser(c.params.str("userid"))
	if err := c.requireRootIf(realmOf(id) == "pam" && c.params.has("password")); err != nil {
		return nil, err
	}
	if c.lab.access.users[id] != nil {
		return nil, fail("create user failed: user '%s' already exists", id)
	}
	u := &user{id: id, enabled: true, tokens: map[string]*token{}}
	if c.params.has("password") {
		// The realm must exist only if a password is set. Otherwise PVE accepts any realm.
		if err := c.lab.storePassword(u, c.params.str("password")); err != nil {
			return nil, prefixed("create user failed", err)
		}
	}
	c.lab.access.users[id] = u
	if err := c.changeUser(u); err != nil {
		delete(c.lab.access.users, id)
		return nil, prefixed("create user failed", err)
	}
	if isWide(id) {
		c.lab.encodeUserIDs()
	}
	return nullResponse(c)
}

// requireRootIf fails if the call needs root@pam with a ticket, and the caller is somebody else.
func (c *call) requireRootIf(isNeeded bool) error {
	if isNeeded && c.lab.has(rootManagesRoot) && !c.isRootPassword() {
		return deniedText("")
	}
	return nil
}

// onlyRootForRoot wraps a handler that changes a user or its tokens.
func onlyRootForRoot(change func(*call) (any, error)) func(*call) (any, error) {
	return func(c *call) (any, error) {
		if err := c.requireRootIf(c.params.str("userid") == rootUser); err != nil {
			return nil, err
		}
		return change(c)
	}
}

func userUpdate(c *call) (any, error) {
	u := c.lab.access.users[c.params.str("userid")]
	if u == nil {
		return nil, fail("update user failed: no such user ('%s')", c.params.str("userid"))
	}
	return nil, prefixed("update user failed", c.changeUser(u))
}

// changeUser applies the request's parameters to a user.
func (c *call) changeUser(u *user) error {
	p := c.params
	for _, g := range p.list("groups") {
		if c.lab.access.groups[g] == nil {
			return fail("no such group '%s'", g)
		}
	}
	if p.has("groups") && !p.boolean("append") {
		c.lab.leaveGroups(u.id)
	}
	for _, g := range p.list("groups") {
		c.lab.access.groups[g].users[u.id] = true
	}
	if p.has("enable") {
		u.enabled = p.boolean("enable")
	}
	if p.has("expire") {
		u.expire = p.integer("expire")
	}
	for name, field := range map[string]*string{
		"comment": &u.comment, "email": &u.email, "firstname": &u.firstname, "lastname": &u.lastname, "keys": &u.keys,
	} {
		if p.has(name) {
			*field = percentEncoded(p.str(name))
		}
	}
	return nil
}

func (l *Lab) leaveGroups(id string) {
	for _, g := range l.access.groups {
		delete(g.users, id)
	}
}

func userDelete(c *call) (any, error) {
	id := c.params.str("userid")
	if root := c.lab.access.users[id]; id == rootUser {
		// PVE deletes root like any user and then adds it again. Its password belongs to the node.
		c.lab.access.users[id] = &user{id: id, enabled: true, password: root.password, tokens: map[string]*token{}}
	} else {
		delete(c.lab.access.users, id)
	}
	c.lab.leaveGroups(id)
	c.lab.dropACL(func(e aclEntry) bool {
		return e.kind == "user" && e.id == id || e.kind == "token" && strings.HasPrefix(e.id, id+"!")
	})
	return nullResponse(c)
}

// storePassword stores a password if the user's realm supports that. The pam realm uses the node's
// system accounts, of which the lab has only root.
func (l *Lab) storePassword(u *user, password string) error {
	realm := realmOf(u.id)
	switch kind := l.realmType(realm); {
	case kind == "":
		return fail("auth domain '%s' does not exist", realm)
	case kind == "pam" && u.id != rootUser:
		return fail("change password failed: user '%s' does not exist", strings.TrimSuffix(u.id, "@pam"))
	case kind != "pam" && kind != "pve":
		return fail("can't set password on auth type '%s'", kind)
	}
	u.password = password
	return nil
}

// passwordChange requires a ticket. Every caller except root must confirm their own password.
func passwordChange(c *call) (any, error) {
	u, err := c.lab.userByID(c.params.str("userid"))
	if err != nil {
		return nil, err
	}
	if c.auth.user != rootUser {
		const proof = "confirmation-password"
		switch {
		case u.id == rootUser:
			return nil, deniedText("")
		case !c.params.has(proof):
			return nil, badParams(map[string]string{proof: "password is required to modify user"})
		case c.lab.access.users[c.auth.user].password != c.params.str(proof):
			return nil, fail("invalid credentials")
		case u.id != c.auth.user && realmOf(u.id) == "pam":
			return nil, deniedText("")
		}
	}
	return nil, c.lab.storePassword(u, c.params.str("password"))
}
