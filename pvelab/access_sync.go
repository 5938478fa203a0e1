package pvelab

import (
	"cmp"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Directory is what the LDAP server of a realm returns.
type Directory struct {
	// Users are names without the realm, and Groups has the members of each group.
	Users  []string            `json:"users,omitempty"`
	Groups map[string][]string `json:"groups,omitempty"`
	// Down is set while the server refuses connections.
	Down bool `json:"down,omitempty"`
}

// SetDirectory sets what a realm synchronizes. Until then its directory is empty.
func (f *Faults) SetDirectory(realm string, directory Directory) {
	f.lab.locked(func() { f.lab.directories[realm] = directory })
}

func (a *admin) setDirectory(w http.ResponseWriter, r *http.Request) {
	var directory Directory
	err := decodeStrict(r, &directory)
	if err == nil {
		a.lab.faults.SetDirectory(r.PathValue("realm"), directory)
	}
	reply(w, directory, err)
}

// realmSync is one synchronization. A dry run only writes the log.
type realmSync struct {
	lab               *Lab
	log               logger
	realm             string
	remove            []string
	isDry, enablesNew bool
}

func syncRealm(c *call) (any, error) {
	l, realm := c.lab, c.params.str("realm")
	conf := l.objectFile(realmFile).byID[realm]
	if conf == nil {
		return nil, badParams(map[string]string{"realm": "Realm does not exist."})
	}
	if kind := conf.str("type"); kind != "ldap" && kind != "ad" {
		return nil, fail("Cannot sync realm type '%s'! Only LDAP/AD realms can be synced.", kind)
	}
	// The parameters full and purge have no effect, because remove-vanished has a default.
	defaults := parsePairs(conf.str("sync-defaults-options"))
	scope, remove := cmp.Or(c.params.str("scope"), defaults["scope"]), cmp.Or(c.params.str("remove-vanished"), defaults["remove-vanished"], "none")
	if scope == "" {
		return nil, badParams(map[string]string{"scope": "Not passed as parameter and not defined in realm default sync options."})
	}
	s := &realmSync{lab: l, realm: realm, remove: strings.Split(remove, ";"), isDry: c.params.boolean("dry-run"), enablesNew: defaults["enable-new"] != "0"}
	if c.params.has("enable-new") {
		s.enablesNew = c.params.boolean("enable-new")
	}
	kind := "auth-realm-sync"
	if s.isDry {
		kind += "-test"
	}
	return l.startTask(c, c.node, kind, realm, func(t *task) error {
		err := t.sleep(time.Second)
		if s.log = t.logf; err == nil {
			l.locked(func() { err = s.run(scope) })
		}
		return err
	}), nil
}

func (s *realmSync) run(scope string) error {
	directory := s.lab.directories[s.realm]
	s.log("starting sync for realm %s", s.realm)
	if directory.Down {
		return fail("Connection refused")
	}
	directory = s.withValidNames(directory, scope)
	if scope != "groups" {
		s.users(directory)
	}
	if scope != "users" {
		s.groups(directory)
	}
	return nil
}

var (
	syncedUserName  = regexp.MustCompile(`^[^\s:/]+$`)
	syncedGroupName = regexp.MustCompile(`^[\w.-]+$`)
)

// withValidNames leaves out the users and groups that PVE cannot store, and logs them. It reads the users in every scope.
func (s *realmSync) withValidNames(directory Directory, scope string) Directory {
	valid := Directory{Groups: map[string][]string{}}
	for _, name := range directory.Users {
		switch id := name + "@" + s.realm; {
		case len(id) > 64:
			s.log("user name '%s' is too long (%d > 64)", id, len(id))
		case !syncedUserName.MatchString(name):
			s.log("value '%s' does not look like a valid user name", id)
		default:
			valid.Users = append(valid.Users, name)
		}
	}
	for _, name := range sortedKeys(directory.Groups) {
		if syncedGroupName.MatchString(name) {
			valid.Groups[name] = directory.Groups[name]
		} else if scope != "users" {
			s.log("group name '%s-%s' contains invalid characters", name, s.realm)
		}
	}
	return valid
}

// vanish handles a user or group that the directory lacks, and reports whether it is to be deleted.
func (s *realmSync) vanish(kind, id string) bool {
	deletes, purges := slices.Contains(s.remove, "entry"), slices.Contains(s.remove, "acl")
	if deletes {
		s.log("remove %s '%s'", kind, id)
	}
	if purges {
		s.log("purge %ss '%s' ACL entries", kind, id)
	}
	if !s.isDry { // PVE keeps the entries of a missing user or group, but not those of a missing token.
		s.lab.dropACL(func(e aclEntry) bool {
			return purges && e.kind == kind && e.id == id || deletes && e.kind == "token" && strings.HasPrefix(e.id, id+"!")
		})
	}
	return deletes && !s.isDry
}

func (s *realmSync) logWrite(kind, id string, exists bool) {
	switch {
	case !exists:
		s.log("adding %s '%s'", kind, id)
	case slices.Contains(s.remove, "properties"):
		s.log("overwriting %s '%s'", kind, id)
	default:
		s.log("updating %s '%s'", kind, id)
	}
}

func (s *realmSync) users(directory Directory) {
	all := s.lab.access.users
	for _, id := range sortedKeys(all) {
		if name, ours := strings.CutSuffix(id, "@"+s.realm); ours && !slices.Contains(directory.Users, name) && s.vanish("user", id) {
			delete(all, id)
			s.lab.leaveGroups(id)
		}
	}
	for _, name := range slices.Sorted(slices.Values(directory.Users)) {
		id := name + "@" + s.realm
		old := all[id]
		switch s.logWrite("user", id, old != nil); {
		case s.isDry:
		case old == nil:
			all[id] = &user{id: id, enabled: s.enablesNew, tokens: map[string]*token{}}
		case slices.Contains(s.remove, "properties"):
			all[id] = &user{id: id, enabled: old.enabled, tokens: old.tokens}
		}
	}
}

// groups replaces the members of each group that the directory has, whatever is to be removed.
func (s *realmSync) groups(directory Directory) {
	all := s.lab.access.groups
	for _, id := range sortedKeys(all) {
		name, ours := strings.CutSuffix(id, "-"+s.realm)
		if _, stays := directory.Groups[name]; ours && !stays && s.vanish("group", id) {
			delete(all, id)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(directory.Groups)) {
		id := name + "-" + s.realm
		if s.logWrite("group", id, all[id] != nil); s.isDry {
			continue
		}
		if all[id] == nil || slices.Contains(s.remove, "properties") {
			all[id] = &group{}
		}
		all[id].users = map[string]bool{}
		for _, member := range directory.Groups[name] {
			if member += "@" + s.realm; s.lab.access.users[member] != nil {
				all[id].users[member] = true
			}
		}
	}
}
