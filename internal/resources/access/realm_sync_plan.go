package access

import (
	"context"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// changedRealms has the realms that this run creates or changes. A dry run would use their old settings.
var changedRealms runfacts.Set[string]

func announceRealm(_ context.Context, c *objects.Change) {
	if c.Plan.Exists() {
		changedRealms.Add(c.Client.Facts, c.Plan.Text("name"))
	}
}

// vanishedLine matches the lines of a sync's log about a user or group that the directory lacks.
var vanishedLine = regexp.MustCompile(`^(?:remove|purge) (user|group)s? '(.*)'(?: ACL entries)?$`)

// syncPreview has what a sync concerns. Users and groups are written as the principals of ACL entries.
type syncPreview struct {
	params url.Values
	// vanished are those that the directory lacks or, unless isCertain is set, all of the realm.
	vanished  []string
	isCertain bool
	// filled are the realm's groups that have members.
	filled  []string
	entries []proxmox.Object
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
		return
	}
	preview, err := previewSync(ctx, c)
	if err != nil {
		explain.AddError(c.Diags, "preview the sync of realm "+name, err)
		return
	}
	removed := preview.removed()
	if preview.isCertain {
		c.Plan.Values[removesName] = settings.TextSetOf(removed...)
	}
	if settings.IsTrue(c.Plan.Values["dry_run"]) {
		return
	}
	switch me, _ := c.Client.Caller(); {
	case len(removed) == 0:
	case !preview.isCertain:
		c.Diags.AddWarning("A realm sync may remove users, groups or permissions", "The sync of realm "+name+" removes those of these that the directory lacks: "+
			objects.JoinNames(removed)+". To see which, apply the realm first with -target, and use values that are known in the plan.")
	case slices.Contains(preview.vanished, me):
		addLockout(c, "The directory lacks the provider's own user, so the sync would remove it or its permissions.")
	default:
		c.Diags.AddWarning("A realm sync will remove users, groups or permissions", "The sync of realm "+name+" removes "+objects.JoinNames(removed)+
			". To keep them, add them to the directory, or set remove_vanished = \"none\".")
	}
	if groups := preview.refilled(); len(groups) > 0 {
		c.Diags.AddWarning("A realm sync may take permissions from members of groups", "Members that the directory does not list leave these groups, which have permissions: "+
			objects.JoinNames(groups)+". A dry run does not name them. To keep all members, set scope = \"users\".")
	}
}

func previewSync(ctx context.Context, c *objects.Change) (*syncPreview, error) {
	name := c.Plan.Text("realm")
	params, err := syncParams(ctx, c.Client, c.Plan)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, err
	}
	p := &syncPreview{params: params, isCertain: err == nil && !changedRealms.Has(c.Client.Facts, name)}
	for key, widest := range map[string]string{"scope": "both", "remove-vanished": "acl;entry"} {
		if rows.IsUnknown(c.Plan.Values[strings.ReplaceAll(key, "-", "_")]) {
			params.Set(key, widest)
			p.isCertain = false
		}
	}
	if err := p.readRealm(ctx, c.Client, name); err != nil || !p.isCertain {
		return p, err
	}
	params.Set("dry-run", "1")
	return p, resending(func() error {
		log, err := c.Client.Objects.LogOf(ctx, syncPath, map[string]string{"realm": name}, params)
		p.vanished = nil
		for _, line := range log {
			if found := vanishedLine.FindStringSubmatch(line); found != nil {
				p.vanished = append(p.vanished, map[string]string{"group": "@"}[found[1]]+found[2])
			}
		}
		return err
	})
}

// readRealm reads the users, groups and ACL entries within the sync's scope.
func (p *syncPreview) readRealm(ctx context.Context, client *proxmox.Client, name string) error {
	var failed [3]error
	var users, groups []proxmox.Object
	if p.params.Get("scope") != "groups" {
		users, failed[0] = client.View.List(ctx, usersPath, nil, withTokens)
	}
	if p.params.Get("scope") != "users" {
		groups, failed[1] = client.View.List(ctx, "/access/groups", nil, nil)
	}
	for _, user := range users {
		if strings.HasSuffix(user["userid"], "@"+name) {
			p.vanished = append(p.vanished, user["userid"])
		}
	}
	for _, group := range groups {
		if !strings.HasSuffix(group["groupid"], "-"+name) {
			continue
		}
		if p.vanished = append(p.vanished, "@"+group["groupid"]); group["users"] != "" {
			p.filled = append(p.filled, "@"+group["groupid"])
		}
	}
	p.entries, failed[2] = inuse.ACLEntries(ctx, client)
	return errors.Join(failed[:]...)
}

// removed returns the users and groups that are deleted, and then the ACL entries. A deleted user loses its
// entries and tokens even without the option acl.
func (p *syncPreview) removed() []string {
	options := p.params.Get("remove-vanished")
	deletes, purges := strings.Contains(options, "entry"), strings.Contains(options, "acl")
	var principals, entries []string
	isVanished := map[string]bool{}
	for _, principal := range p.vanished {
		isVanished[principal] = true
		if group, isGroup := strings.CutPrefix(principal, "@"); deletes && isGroup {
			principals = append(principals, "group "+group)
		} else if deletes {
			principals = append(principals, "user "+principal)
		}
	}
	for _, entry := range p.entries {
		owner := entry["principal"]
		if at := strings.LastIndex(owner, "!"); deletes && at > strings.LastIndex(owner, "@") {
			owner = owner[:at]
		}
		if (deletes || purges) && isVanished[owner] {
			entries = append(entries, "role "+entry["role"]+" of "+entry["principal"]+" on "+entry["path"])
		}
	}
	slices.Sort(principals)
	slices.Sort(entries)
	return append(slices.Compact(principals), entries...)
}

// refilled returns the groups with members and permissions whose members the sync replaces.
func (p *syncPreview) refilled() []string {
	var groups []string
	for _, group := range p.filled {
		hasEntry := slices.ContainsFunc(p.entries, func(entry proxmox.Object) bool { return entry["principal"] == group })
		if hasEntry && (!p.isCertain || !slices.Contains(p.vanished, group)) {
			groups = append(groups, group[1:])
		}
	}
	slices.Sort(groups)
	return groups
}
