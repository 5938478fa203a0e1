package pvelab

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// accessState is the state of the access and pool endpoints, other than the accessControl that
// permission checks read.
type accessState struct {
	pools map[string]*pool
	// secondFactor has the TOTP entries of the users whose password alone yields only a partial ticket.
	secondFactor map[string]*totpEntry
	// directories are the LDAP servers, by realm.
	directories map[string]Directory
}

func (l *Lab) initAccess() {
	l.pools, l.secondFactor, l.directories = map[string]*pool{}, map[string]*totpEntry{}, map[string]Directory{}
	l.objects = map[string]*objectFile{realmFile: builtinRealms()}
}

func (l *Lab) routeAccess() {
	l.handle("GET", "/access", accessIndex)
	l.handle("GET", "/access/ticket", nullResponse)
	l.handle("POST", "/access/ticket", createTicket)
	l.handle("GET", "/access/permissions", permissionsRead)
	l.routeUsers()
	l.routeTokens()
	l.routeGroups()
	l.routeRoles()
	l.handle("GET", "/access/acl", aclList)
	l.handle("PUT", "/access/acl", aclUpdate)
	l.routeRealms()
	l.routePools()
}

// nullResponse is a handler that responds with null.
func nullResponse(*call) (any, error) { return nil, nil }

// prefixed wraps an error as PVE's config locks do: a plain 500 whose message starts with the
// operation that failed. An exception's status precedes its own message.
func prefixed(what string, err error) error {
	if err == nil {
		return nil
	}
	return fail("%s: %s", what, exceptionText(err))
}

// exceptionText formats an error as Perl does when it interpolates it into another message.
func exceptionText(err error) string {
	e, ok := errors.AsType[*apiError](err)
	if !ok || e.status == http.StatusInternalServerError {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", e.status, e.Error())
}

func accessIndex(*call) (any, error) {
	return subdirs("subdir", words("users groups roles acl domains openid tfa ticket password")...), nil
}

var noAuthentication = httpError(http.StatusUnauthorized, "authentication failure")

func createTicket(c *call) (any, error) {
	l := c.lab
	name := c.params.str("username")
	if realm := c.params.str("realm"); realm != "" {
		name += "@" + realm
	}
	u := l.access.users[name]
	password := c.params.str("password")
	if u == nil || !u.enabled || u.expired(l.clock.Now()) {
		return nil, noAuthentication
	}
	isResponse := c.params.has("tfa-challenge") && !c.params.has("path")
	if isResponse && (c.params.has("otp") || !l.meetsChallenge(name, c.params.str("tfa-challenge"), password)) {
		return nil, noAuthentication
	}
	isComplete := isResponse || l.ticketUser(password) == name
	if !isComplete && (u.password == "" || u.password != password) {
		return nil, noAuthentication
	}
	if path := c.params.str("path"); path != "" {
		if !l.hasPrivileges(name, path, c.params.list("privs")) {
			return nil, noAuthentication
		}
		return map[string]any{"username": name, "cap": l.capabilities(name)}, nil
	}
	if l.secondFactor[name] != nil && !isComplete {
		return partialTicket(l, name), nil
	}
	ticket, csrf := l.issueTicket(name)
	out := map[string]any{"username": name, "ticket": ticket, "CSRFPreventionToken": csrf, "cap": l.capabilities(name)}
	if l.clusterName != "" && l.hasPrivileges(name, "/", []string{"Sys.Audit"}) {
		out["clustername"] = l.clusterName
	}
	return out, nil
}

func (l *Lab) hasPrivileges(id, path string, privs []string) bool {
	held := l.privileges(id, path)
	for _, p := range privs {
		if _, ok := held[p]; !ok {
			return false
		}
	}
	return true
}

// capabilityREs select the privileges for each section of the web interface.
var capabilityREs = map[string]*regexp.Regexp{
	"vms":     regexp.MustCompile(`^(VM\.|Permissions\.Modify)`),
	"access":  regexp.MustCompile(`^((User|Group)\.|Permissions\.Modify)`),
	"storage": regexp.MustCompile(`^(Datastore\.|Permissions\.Modify)`),
	"nodes":   regexp.MustCompile(`^(Sys\.|Permissions\.Modify)`),
	"sdn":     regexp.MustCompile(`^(SDN\.|Permissions\.Modify)`),
	"dc":      regexp.MustCompile(`^(Sys\.Audit|Sys\.Modify|SDN\.)`),
	"mapping": regexp.MustCompile(`^(Mapping\.|Permissions\.Modify)`),
}

// capabilities returns a user's privileges by section of the web interface.
func (l *Lab) capabilities(user string) map[string]map[string]int {
	out := map[string]map[string]int{}
	for section := range capabilityREs {
		out[section] = map[string]int{}
	}
	paths := words("/ /nodes /access/groups /vms /storage /sdn /mapping")
	for _, path := range append(paths, l.aclPaths()...) {
		section, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
		if section == "" {
			section = "dc"
		}
		for priv := range l.privileges(user, path) {
			l.addCapability(out, section, priv)
		}
	}
	return out
}

func (l *Lab) addCapability(out map[string]map[string]int, section, priv string) {
	if section == "pool" {
		for _, s := range []string{"vms", "storage"} {
			if capabilityREs[s].MatchString(priv) {
				out[s][priv] = 1
			}
		}
		return
	}
	if re := capabilityREs[section]; re != nil && re.MatchString(priv) {
		out[section][priv] = 1
	}
}

// aclPaths returns the paths in the access control list and their ancestors.
func (l *Lab) aclPaths() []string {
	set := map[string]bool{"/": true}
	for _, e := range l.access.acl {
		var path strings.Builder
		for _, seg := range splitPath(e.path) {
			path.WriteString("/" + seg)
			set[path.String()] = true
		}
	}
	return sortedKeys(set)
}

func permissionsRead(c *call) (any, error) {
	l := c.lab
	id := c.auth.id()
	if c.params.has("userid") {
		id = c.params.str("userid")
	}
	owner, _, isToken := strings.Cut(id, "!")
	if own := id == c.auth.id() || isToken && owner == c.auth.id(); !own {
		if err := c.require("/access", "Sys.Audit"); err != nil {
			return nil, err
		}
	}
	paths := append(words("/ /access /access/groups /nodes /pool /sdn /storage /vms"), l.aclPaths()...)
	for _, p := range l.pools {
		paths = append(paths, p.memberPaths()...)
	}
	if c.params.str("path") != "" {
		paths = []string{c.params.str("path")}
	}
	out := map[string]map[string]int{}
	for _, path := range paths {
		privs := map[string]int{}
		for priv, propagates := range l.privileges(id, path) {
			privs[priv] = boolInt(propagates)
		}
		if len(privs) > 0 || c.params.str("path") != "" {
			out[path] = privs
		}
	}
	return out, nil
}
