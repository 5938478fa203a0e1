package pvelab

func (l *Lab) routeTokens() {
	l.handle("GET", "/access/users/{userid}/token", tokenList)
	l.handle("GET", "/access/users/{userid}/token/{tokenid}", tokenRead)
	l.handle("POST", "/access/users/{userid}/token/{tokenid}", onlyRootForRoot(tokenCreate))
	l.handle("PUT", "/access/users/{userid}/token/{tokenid}", onlyRootForRoot(tokenUpdate))
	l.handle("DELETE", "/access/users/{userid}/token/{tokenid}", onlyRootForRoot(tokenDelete))
}

// asAPI returns the token's fields from user.cfg, never its secret.
func (t *token) asAPI() map[string]any {
	out := map[string]any{"expire": t.expire, "privsep": boolInt(t.privsep)}
	if t.comment != "" {
		out["comment"] = t.comment
	}
	return out
}

func (u *user) tokenList() []map[string]any {
	out := []map[string]any{}
	for _, name := range sortedKeys(u.tokens) {
		entry := u.tokens[name].asAPI()
		entry["tokenid"] = name
		out = append(out, entry)
	}
	return out
}

func tokenList(c *call) (any, error) {
	u, err := c.lab.userByID(c.params.str("userid"))
	if err != nil {
		return nil, err
	}
	return u.tokenList(), nil
}

// token returns the token that the request names, and its user.
func (c *call) token() (*user, *token, error) {
	return c.lab.tokenOf(c.params.str("userid"), c.params.str("tokenid"))
}

func (l *Lab) tokenOf(owner, name string) (*user, *token, error) {
	u, err := l.userByID(owner)
	if err != nil {
		return nil, nil, err
	}
	t := u.tokens[name]
	if t == nil {
		return u, nil, fail("no such token '%s' for user '%s'", name, u.id)
	}
	return u, t, nil
}

func tokenRead(c *call) (any, error) {
	_, t, err := c.token()
	if err != nil {
		return nil, err
	}
	return t.asAPI(), nil
}

func tokenCreate(c *call) (any, error) {
	t := &token{privsep: true, secret: newUUID()}
	t.change(c)
	if err := c.requireForToken(t); err != nil {
		return nil, err
	}
	u, err := c.lab.userByID(c.params.str("userid"))
	if err != nil {
		return nil, err
	}
	name := c.params.str("tokenid")
	if u.tokens[name] != nil {
		return nil, badParams(map[string]string{"tokenid": "Token already exists."})
	}
	if err := c.lab.tokenPolicy().admit(t); err != nil {
		return nil, prefixed("generating token failed", err)
	}
	u.tokens[name] = t
	info := t.changeResponse(c.params)
	if !c.params.has("expire") && t.expire == 0 {
		delete(info, "expire")
	}
	return map[string]any{"info": info, "value": t.secret, "full-tokenid": u.id + "!" + name}, nil
}

func tokenUpdate(c *call) (any, error) {
	u, t, err := c.token()
	if err != nil {
		return nil, err
	}
	next := *t
	next.change(c)
	if err := c.requireForToken(&next); err != nil {
		return nil, err
	}
	if err := c.lab.tokenPolicy().checkUpdate(t, &next, c.params.boolean("regenerate")); err != nil {
		return nil, prefixed("updating token info failed", err)
	}
	for _, k := range c.params.list("delete") {
		if k != "comment" {
			return nil, fail("updating token info failed: 400 Parameter verification failed.\ndelete: unknown option '%s'\n", k)
		}
	}
	*t = next
	if len(c.params.list("delete")) > 0 {
		t.comment = ""
	}
	out := t.changeResponse(c.params)
	if c.params.boolean("regenerate") {
		t.secret = newUUID()
		out["value"], out["full-tokenid"] = t.secret, u.id+"!"+c.params.str("tokenid")
	}
	return out, nil
}

func (t *token) change(c *call) {
	p := c.params
	if p.has("privsep") {
		t.privsep = p.boolean("privsep")
	}
	if p.has("expire") {
		t.expire = p.integer("expire")
	}
	if comment := p.str("comment"); comment != "" && comment != "0" || p.has("comment") && c.lab.has(tokenCommentsEmptied) {
		t.comment = percentEncoded(comment)
	}
}

// changeResponse returns the token as in PVE's response to a change: values from the request are strings, the
// others numbers.
func (t *token) changeResponse(p params) map[string]any {
	out := t.asAPI()
	for _, k := range []string{"privsep", "expire"} {
		if p.has(k) {
			out[k] = p.str(k)
		}
	}
	if comment := p.str("comment"); comment != "" && t.comment == percentEncoded(comment) {
		out["comment"] = comment
	}
	return out
}

func tokenDelete(c *call) (any, error) {
	u, _, err := c.token()
	if err != nil {
		return nil, err
	}
	name := c.params.str("tokenid")
	delete(u.tokens, name)
	// PVE ignores ACL entries of nonexistent tokens when it reads user.cfg.
	c.lab.dropACL(func(e aclEntry) bool { return e.kind == "token" && e.id == u.id+"!"+name })
	return nullResponse(c)
}
