package access

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

const mayRemove = "A realm sync may remove users, groups or permissions"

// changedRealms has the realms that this run creates or changes. A dry run would use their old settings.
var changedRealms runfacts.Set[string]

func recordChangedRealm(_ context.Context, c *objects.Change) {
	if c.Plan.Exists() {
		changedRealms.Add(c.Client.Facts, c.Plan.Text("name"))
	}
}

// syncLine matches the lines of a sync's log about a user or group.
var syncLine = lazyregexp.New(`^(remove|purge|adding|updating|overwriting) (user|group)s? '(.*)'(?: ACL entries)?$`)

// skipLine matches the lines about a user or group whose name PVE cannot store. The sync still ends with OK.
var skipLine = lazyregexp.New(`^(?:group name '(.*)' contains invalid|user name '(.*)' is too |value '(.*)' does not look like a valid user name)`)

// skippedInApply has, by realm, the names that a sync has skipped whose plan could not make a dry run.
var skippedInApply runfacts.Map[string, []string]

func warnOfSkippedInApply(_ context.Context, c *objects.Change) {
	skipped, _ := skippedInApply.Get(c.Client.Facts, c.State.Text("realm"))
	warnOfSkipped(c, c.State.Text("realm"), skipped)
}

func warnOfSkipped(c *objects.Change, realm string, skipped []string) {
	if len(skipped) > 0 {
		c.Diags.AddWarning("A realm sync skips users or groups", "The sync of realm "+realm+" skips "+objects.JoinNames(skipped)+
			". Rename them in the directory, or exclude them with the realm's filter and group_filter. A group's name may have only ASCII letters, digits, "+
			"dots, hyphens and underscores. A user's may have 64 characters, and no space, colon or slash.")
	}
}

// noteSkipped records the user or group that a line of the log skips, if any.
func (p *syncPreview) noteSkipped(line string) {
	found := skipLine.FindStringSubmatch(line)
	if found == nil {
		return
	}
	if found[1] != "" {
		p.skipped = append(p.skipped, "group "+strconv.Quote(strings.TrimSuffix(found[1], "-"+p.realm)))
	} else if p.params.Get("scope") != "groups" {
		p.skipped = append(p.skipped, "user "+strconv.Quote(strings.TrimSuffix(found[2]+found[3], "@"+p.realm)))
	}
}

// syncPreview has what a sync concerns. Users and groups are written as the principals of ACL entries.
type syncPreview struct {
	realm  string
	params url.Values
	// vanished are those that the directory lacks, and listed those that it has.
	// Unless isCertain is set, both have all of the realm.
	vanished, listed map[string]bool
	isCertain        bool
	// members has the members of the realm's groups.
	members map[string][]string
	entries []proxmox.Object
	// skipped names the users and groups that PVE cannot store.
	skipped []string
}

// planSync shows what a sync removes. The CLI holds the plan that the apply repeats to that value, so a saved
// plan removes nothing else.
func planSync(ctx context.Context, c *objects.Change) {
	if c.State.Exists() && syncRequest(c.State) == syncRequest(c.Plan) {
		c.Plan.Values[removesName] = c.State.Values[removesName]
		return
	}
	c.Plan.SetUnknown(removesName)
	name := c.Plan.Text("realm")
	if name == "" {
		if c.Plan.Text("remove_vanished") != "none" && !settings.IsTrue(c.Plan.Values["dry_run"]) {
			c.Diags.AddWarning(mayRemove, "The realm is unknown in the plan, so no dry run is possible. To see what the sync removes, refer to the realm's name.")
		}
		return
	}
	preview, err := previewSync(ctx, c)
	if err != nil {
		explain.AddError(c.Diags, "preview the sync of realm "+name, err)
		return
	}
	warnOfSkipped(c, name, preview.skipped)
	removed := preview.removed()
	if preview.isCertain {
		c.Plan.Values[removesName] = settings.TextSetOf(removed...)
	}
	if settings.IsTrue(c.Plan.Values["dry_run"]) {
		return
	}
	if why := preview.lockout(ctx, c.Client); why != "" {
		c.Diags.AddError("The sync of realm "+name+" would lock the provider out", why)
		return
	}
	switch {
	case len(removed) == 0:
	case !preview.isCertain:
		c.Diags.AddWarning(mayRemove, "The sync of realm "+name+" removes those of these that the directory lacks: "+
			objects.JoinNames(removed)+". To see which, apply the realm first with -target, and use values that are known in the plan.")
	default:
		c.Diags.AddWarning("A realm sync removes users, groups or permissions", "The sync of realm "+name+" removes "+objects.JoinNames(removed)+
			". To keep them, add them to the directory, or set remove_vanished = \"none\".")
	}
	if groups, leaving := preview.refilled(); len(groups) > 0 {
		c.Diags.AddWarning("A realm sync may take permissions from members of groups", "Members that the directory does not list leave these groups, which have permissions: "+
			objects.JoinNames(groups)+". A dry run does not name them. "+leaving+"To keep all members, set scope = \"users\".")
	}
}

func previewSync(ctx context.Context, c *objects.Change) (*syncPreview, error) {
	name := c.Plan.Text("realm")
	params, err := syncParams(ctx, c.Client, c.Plan)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, err
	}
	p := &syncPreview{realm: name, params: params, isCertain: err == nil && !changedRealms.Has(c.Client.Facts, name)}
	for key, widest := range map[string]string{"scope": "both", "remove-vanished": "acl;entry"} {
		if rows.IsUnknown(c.Plan.Values[strings.ReplaceAll(key, "-", "_")]) {
			params.Set(key, widest)
			p.isCertain = false
		}
	}
	return p, p.read(ctx, c.Client)
}

// read reads what the sync concerns, with a dry run if isCertain is set.
func (p *syncPreview) read(ctx context.Context, client *proxmox.Client) error {
	if err := p.readRealm(ctx, client); err != nil || !p.isCertain {
		return err
	}
	p.params.Set("dry-run", "1")
	return resending(func() error {
		log, err := client.Objects.LogOf(ctx, syncPath, map[string]string{"realm": p.realm}, p.params)
		if err == nil {
			p.readDryRun(log)
		}
		return err
	})
}

// readDryRun narrows the preview to what a dry run has logged. PVE logs each user and group that it keeps,
// so all others of the realm count as vanished, and an unknown line hides no removal.
func (p *syncPreview) readDryRun(log proxmox.TaskLog) {
	p.listed = map[string]bool{}
	for _, line := range log {
		p.noteSkipped(line)
		found := syncLine.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		verb, principal := found[1], found[3]
		if found[2] == "group" {
			principal = "@" + principal
		}
		if verb == "remove" || verb == "purge" {
			p.vanished[principal] = true // The lists omit what the token may not see.
		} else {
			p.listed[principal] = true
			delete(p.vanished, principal)
		}
	}
}

// readRealm reads the users, groups and ACL entries within the sync's scope.
func (p *syncPreview) readRealm(ctx context.Context, client *proxmox.Client) error {
	var failed [3]error
	var users, groups []proxmox.Object
	if p.params.Get("scope") != "groups" {
		users, failed[0] = client.View.List(ctx, usersPath, nil, withTokens)
	}
	if p.params.Get("scope") != "users" {
		groups, failed[1] = client.View.List(ctx, "/access/groups", nil, nil)
	}
	all := map[string]bool{}
	p.vanished, p.listed, p.members = all, all, map[string][]string{}
	for _, user := range users {
		if p.isOfRealm(user["userid"]) {
			all[user["userid"]] = true
		}
	}
	for _, group := range groups {
		if id := "@" + group["groupid"]; strings.HasSuffix(id, "-"+p.realm) {
			all[id], p.members[id] = true, strings.FieldsFunc(group["users"], func(r rune) bool { return r == ',' })
		}
	}
	p.entries, failed[2] = inuse.ACLEntries(ctx, client)
	return errors.Join(failed[:]...)
}

func (p *syncPreview) isOfRealm(user string) bool { return strings.HasSuffix(user, "@"+p.realm) }

func (p *syncPreview) deletes(principal string) bool {
	return p.vanished[principal] && strings.Contains(p.params.Get("remove-vanished"), "entry")
}

// drops reports whether an ACL entry goes. Without the option acl, PVE keeps those of a deleted user or group,
// but not those of the user's tokens.
func (p *syncPreview) drops(entry proxmox.Object) bool {
	principal := entry["principal"]
	if at := strings.LastIndex(principal, "!"); at > strings.LastIndex(principal, "@") {
		return p.deletes(principal[:at])
	}
	return p.vanished[principal] && strings.Contains(p.params.Get("remove-vanished"), "acl")
}

// leaves reports whether a member is known to leave a group. Only a sync of users logs those that the directory has.
func (p *syncPreview) leaves(user, group string) bool {
	isMissingFromDirectory := p.params.Get("scope") == "both" && !p.listed[user]
	return p.listed[group] && (!p.isOfRealm(user) || isMissingFromDirectory)
}

// removed returns the users and groups that are deleted, and then the ACL entries.
func (p *syncPreview) removed() []string {
	var principals, entries []string
	for principal := range p.vanished {
		switch group, isGroup := strings.CutPrefix(principal, "@"); {
		case !p.deletes(principal):
		case isGroup:
			principals = append(principals, "group "+group)
		default:
			principals = append(principals, "user "+principal)
		}
	}
	for _, entry := range p.entries {
		if p.drops(entry) {
			entries = append(entries, "role "+entry["role"]+" of "+entry["principal"]+" on "+entry["path"])
		}
	}
	slices.Sort(principals)
	slices.Sort(entries)
	return append(principals, entries...)
}

// refilled returns the groups with members and permissions whose members the sync replaces, and a sentence
// on the members that are known to leave, or "".
func (p *syncPreview) refilled() (groups []string, sentence string) {
	var leaving []string
	for _, group := range slices.Sorted(maps.Keys(p.members)) {
		hasEntry := slices.ContainsFunc(p.entries, func(entry proxmox.Object) bool { return entry["principal"] == group })
		if !hasEntry || !p.listed[group] || len(p.members[group]) == 0 {
			continue
		}
		groups = append(groups, group[1:])
		for _, user := range p.members[group] {
			if p.isCertain && p.leaves(user, group) {
				leaving = append(leaving, user+" leaves "+group[1:])
			}
		}
	}
	if leaving != nil {
		sentence = "This much is certain: " + objects.JoinNames(leaving) + ". "
	}
	return groups, sentence
}

// lockout returns why the provider could not run another sync after this one, with the remedy, or "".
func (p *syncPreview) lockout(ctx context.Context, client *proxmox.Client) string {
	const remedy = " Correct the directory or the realm's filters, give the provider a user and permissions that the sync leaves, or use other credentials."
	user, _ := client.Caller()
	switch {
	case !p.isCertain:
		return ""
	case p.deletes(inuse.UserIDs.Encode(user)):
		return "The directory lacks the provider's own user, which would be deleted." + remedy
	}
	synced := func(me *caller) {
		me.entries = slices.DeleteFunc(slices.Clone(me.entries), p.drops)
		me.groups = slices.DeleteFunc(me.groups, func(group string) bool { return p.deletes(group) || p.leaves(me.user, group) })
	}
	why := cmp.Or(lostBy(ctx, client, "/access/groups", "User.Modify", synced), lostBy(ctx, client, "/access/realm/"+p.realm, "Realm.AllocateUser", synced))
	if why == "" {
		return ""
	}
	return why + remedy
}
