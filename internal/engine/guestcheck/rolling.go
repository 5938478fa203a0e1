package guestcheck

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// plannedGroups contains what the plans of one run have recorded about each rolling update group, by group name.
type plannedGroups struct {
	mu     sync.Mutex
	groups map[string]*plannedGroup
}

type plannedGroup struct {
	// shared has the settings that all members of the group must agree on, such as max_unavailable, each with the first
	// known value that a member has configured.
	shared map[string]sharedSetting
	// replaced is the set of running members that the run replaces.
	replaced map[int]bool
	// restarted has the running members that an update may take down. It maps each VMID to the guest's name in
	// messages.
	restarted map[int]string
	// roster has the group's members and their state. It is read once, before the apply takes the first member down,
	// and is nil until then.
	roster *rolling.Roster
	// tried has the VMIDs of the members whose ready_url was requested.
	tried []int
}

type sharedSetting struct{ value, member string }

// Groups checks a guest against the other members of its anti-affinity group and its rolling update group. It also runs
// for plans without changes.
func Groups(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	checkReservedTags(c, f)
	if c.Client == nil {
		return
	}
	checkAntiAffinity(ctx, c, f)
	group := settings.TextOf(guests.RollingFields(c.Config)["group"])
	if group == "" {
		return
	}
	checkCommands(c, f)
	checkClientKey(c, f)
	warnOfExpiry(c, f)
	checkHookVM(ctx, c, f)
	run := runfacts.Of[plannedGroups](c.Data.Facts)
	run.mu.Lock()
	defer run.mu.Unlock()
	if run.groups == nil {
		run.groups = map[string]*plannedGroup{}
	}
	if run.groups[group] == nil {
		run.groups[group] = &plannedGroup{shared: map[string]sharedSetting{}, replaced: map[int]bool{}, restarted: map[int]string{}}
	}
	planned := run.groups[group]
	checkAgreement(c, f, group, planned)
	switch {
	case c.Creates() && c.Predecessor != 0:
		checkReplaced(ctx, c, f, group, planned)
	case mayGoDown(c):
		planned.restarted[c.State.VMID()] = c.Kind.Describe(c.State)
		warnOfOtherMembers(ctx, c, f, group, planned)
		warnOfTLSFailure(ctx, c, f, planned)
		rejectReplacementBesideUpdate(f, group, planned)
	default:
		delete(planned.restarted, c.State.VMID())
	}
}

// checkReservedTags rejects a configured tag that looks like one of the tags in which the provider records a group.
func checkReservedTags(c *guestplan.Change, f *guestplan.Findings) {
	for _, tag := range c.Config.List(guests.TagsName) {
		if records.IsGroupTag(tag) {
			f.AddAttributeError(settings.At(guests.TagsName), "The tag "+tag+" is reserved", "The provider writes tags of this form for rolling_update and anti_affinity. Set those attributes, or choose another tag.")
		}
	}
}

// checkAgreement rejects a member of a rolling update group whose max_unavailable, pause or allow_replace differs from
// that of another member.
func checkAgreement(c *guestplan.Change, f *guestplan.Findings, group string, planned *plannedGroup) {
	running := c.Config.Clone()
	running.SetNullAt("power")
	running.SetNullAt(guestschema.HA.Name)
	fields, policy := guests.RollingFields(c.Config), guests.PolicyOf(running)
	member := fmt.Sprintf("%s %q", c.Kind, c.Plan.Text(c.Kind.NameAttribute))
	for _, setting := range [][2]string{
		{"max_unavailable", fmt.Sprint(policy.MaxUnavailable)}, {"pause", policy.Pause.String()}, {"allow_replace", fmt.Sprint(settings.IsTrue(fields["allow_replace"]))},
	} {
		name, value := setting[0], setting[1]
		switch first, exists := planned.shared[name]; {
		case fields[name].IsUnknown():
		case !exists:
			planned.shared[name] = sharedSetting{value, member}
		case first.value != value:
			f.AddAttributeError(settings.At(guestschema.RollingName).AtName(name), fmt.Sprintf("The members of the group %q disagree on %s", group, name),
				fmt.Sprintf("It is %s for %s, and %s for %s. Set the same value for all members, for example from a local value.", value, member, first.value, first.member))
		}
	}
}

// mayGoDown reports whether the update may take a running member down.
func mayGoDown(c *guestplan.Change) bool {
	runs := c.State.Provisioned() && c.State.Status() == guests.PowerRunning && guests.ShouldRun(c.Plan)
	moves := c.Moves() || c.Plan.Values["provisioned"].IsUnknown()
	stopsToMigrate := c.Kind.Kind == guestconfig.KindContainer && moves
	stopsToMove := stopsToMigrate || c.Decided.StopsToMove
	restarts := c.Decided.Rebuild.Runs() || c.Decided.Restarts
	goesDown := restarts || stopsToMove || c.Decided.Disconnects
	return runs && goesDown
}

// warnOfOtherMembers warns if other members of the group are already unavailable, and so block this guest's update. It
// also warns of members whose ready checks this guest's update cannot run.
func warnOfOtherMembers(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, group string, planned *plannedGroup) {
	if planned.roster == nil {
		roster, err := rolling.RosterOf(ctx, c.Client, group)
		if err != nil {
			return // The apply reads the group again, and reports the error.
		}
		planned.roster = &roster
	}
	here, fields, policy := settings.At(guestschema.RollingName), guests.RollingFields(c.Plan), guests.PolicyOf(c.Plan)
	if blockers := planned.roster.Blockers(c.State.VMID(), policy.MaxUnavailable); len(blockers) > 0 && !fields["max_unavailable"].IsUnknown() {
		f.AddAttributeWarning(here, "A rolling update group is blocked already",
			fmt.Sprintf("%s cannot go down while these members of the group %q are unavailable:\n\n%s\n\n"+
				"Its update fails unless they are ready by then, or this apply makes them ready. A member that fails its own checks is updated beside them if max_unavailable leaves room.", c.Kind.Describe(c.State), group, rolling.Lines(blockers)))
	}
	const named = 5
	guest := proxmox.Guest{Kind: c.Kind.Kind, VMID: c.State.VMID()}
	if names := planned.roster.Uncheckable(ctx, c.Client, guest, named, policy.Checks, guests.PolicyOf(c.State).Checks); len(names) > 0 {
		f.AddAttributeWarning(here, "Members of a rolling update group cannot check each other",
			fmt.Sprintf("%s cannot run the checks of other members of the group %q, such as %s. It may go down while they fail them.\n\n"+
				"Give all members the same checks. In ready_url, %s and %s stand for the member that is checked.",
				c.Kind.Describe(c.State), group, strings.Join(names, ", "), rolling.NamePlaceholder, rolling.AddressPlaceholder))
	}
}

const replaceRemedy = "Terraform destroys all guests that it replaces before it creates one, so replacements cannot take turns. " +

	"Set reinstall, which rolls a new template or image out in place, or replace fewer members in one apply, with -target. " +
	"With create_before_destroy, or to accept the downtime, set rolling_update.allow_replace = true."

// checkReplaced rejects a replacement that takes more members down than the rolling update group allows. It runs in the
// plan of the new guest, because -replace causes that plan too.
func checkReplaced(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, group string, planned *plannedGroup) {
	delete(planned.restarted, c.Predecessor)
	if allowed := guests.RollingFields(c.Config)["allow_replace"]; settings.IsTrue(allowed) || allowed.IsUnknown() {
		return
	}
	running, unavailable, err := rolling.Members(ctx, c.Client, group)
	explain.AddError(&f.Diagnostics, fmt.Sprintf("list the members of the group %q", group), err)
	if !running[c.Predecessor] {
		return
	}
	planned.replaced[c.Predecessor] = true
	limit, _ := guests.RollingFields(c.Config)["max_unavailable"].(types.Int64)
	if allowed := max(1, int(limit.ValueInt64())); len(planned.replaced)+len(unavailable) > allowed {
		detail := fmt.Sprintf("max_unavailable is %d, and this plan replaces at least %d running members, among them %s %d.", allowed, len(planned.replaced), c.Kind, c.Predecessor)
		if len(unavailable) > 0 {
			detail += " These are already unavailable: " + strings.Join(unavailable, ", ") + "."
		}
		f.AddAttributeError(settings.At(guestschema.RollingName), fmt.Sprintf("The plan replaces too many members of the group %q", group), detail+"\n\n"+replaceRemedy)
		return
	}
	rejectReplacementBesideUpdate(f, group, planned)
}

// rejectReplacementBesideUpdate rejects a plan that replaces one running member of a rolling update group and takes
// another member down for an update. The update would not know that the replaced member is missing.
func rejectReplacementBesideUpdate(f *guestplan.Findings, group string, planned *plannedGroup) {
	for replaced := range planned.replaced {
		for _, restarted := range planned.restarted {
			f.AddAttributeError(settings.At(guestschema.RollingName), fmt.Sprintf("The plan replaces a member of the group %q while it takes others down", group),
				fmt.Sprintf("It replaces guest %d, and may take %s down at the same time.\n\n%s", replaced, restarted, replaceRemedy))
			return
		}
	}
}
