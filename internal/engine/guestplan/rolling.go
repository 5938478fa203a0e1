package guestplan

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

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

// plannedGroups contains what the plans of one run have shown of each rolling update group.
type plannedGroups struct {
	mu     sync.Mutex
	groups map[string]*plannedGroup
}

type plannedGroup struct {
	// shared contains the first known value of each setting that all members must agree on.
	shared map[string]sharedSetting
	// replaced is the set of running members that the run replaces.
	replaced map[int]bool
	// restarted names the running members that updates may take down, by VMID.
	restarted map[int]string
	// roster is read once, before an apply gives the first turn. It is nil until then.
	roster *rolling.Roster
	// tried counts the members whose ready_url was requested.
	tried int
}

type sharedSetting struct{ value, member string }

// planGroups plans rolling_update and anti_affinity, except for what [Draft.planReadiness] adds.
func (d *Draft) planGroups() {
	d.Plan.Values[guestschema.RollingName], d.Plan.Values[guestschema.AntiAffinityName] = d.Config.Values[guestschema.RollingName], d.Config.Values[guestschema.AntiAffinityName]
	guests.SetRolling(d.Plan, guestschema.ClientKeyName, types.StringNull())
	// An update waits for a member that an earlier one left not ready, unless it is stopped.
	prior := guests.RollingFields(d.State)["ready"]
	guests.SetRolling(d.Plan, "ready", types.BoolValue(!settings.IsFalse(prior) || d.State.Status() != guests.PowerStopped || !guests.ShouldRun(d.Plan)))
	if d.Creates() { // It may replace a member, and fail its checks.
		guests.SetRolling(d.Plan, "ready", types.BoolUnknown())
	}
}

// checkGroups checks a guest against the other members of its groups, and announces its turn. It
// runs for plans without changes too.
func checkGroups(ctx context.Context, r *guests.Resource, d *Draft) {
	d.checkReservedTags()
	if d.Client == nil {
		return
	}
	checkAntiAffinity(ctx, r, d)
	group := settings.TextOf(guests.RollingFields(d.Config)["group"])
	if group == "" {
		return
	}
	d.checkCommands()
	d.checkClientKey()
	d.warnOfExpiry()
	checkHookVM(ctx, r, d)
	run := runfacts.Of[plannedGroups](r.Data.Facts)
	run.mu.Lock()
	defer run.mu.Unlock()
	if run.groups == nil {
		run.groups = map[string]*plannedGroup{}
	}
	if run.groups[group] == nil {
		run.groups[group] = &plannedGroup{shared: map[string]sharedSetting{}, replaced: map[int]bool{}, restarted: map[int]string{}}
	}
	planned := run.groups[group]
	d.checkAgreement(group, planned)
	switch {
	case d.Creates() && d.Predecessor != 0:
		d.checkReplaced(ctx, group, planned)
	case d.mayGoDown():
		planned.restarted[d.State.VMID()] = d.Kind.Describe(d.State)
		d.announceTurn()
		d.warnOfOthers(ctx, group, planned)
		warnOfUncheckable(ctx, r, d, planned)
		d.checkMixed(group, planned)
	default:
		delete(planned.restarted, d.State.VMID())
	}
}

// checkReservedTags rejects a tag that the provider would mistake for one of its own.
func (d *Draft) checkReservedTags() {
	for _, tag := range d.Config.List(guests.TagsName) {
		if records.IsGroupTag(tag) {
			d.Diags.AddAttributeError(settings.At(guests.TagsName), "The tag "+tag+" is reserved", "The provider writes tags of this form for rolling_update and anti_affinity. Set those attributes, or choose another tag.")
		}
	}
}

// checkAgreement rejects a member whose settings for the group differ from another's.
func (d *Draft) checkAgreement(group string, planned *plannedGroup) {
	running := d.Config.Clone()
	running.SetNullAt("power")
	running.SetNullAt(guestschema.HA.Name)
	fields, policy := guests.RollingFields(d.Config), guests.PolicyOf(running)
	member := fmt.Sprintf("%s %q", d.Kind, d.Plan.Text(d.Kind.NameAttribute))
	for _, setting := range [][2]string{
		{"max_unavailable", fmt.Sprint(policy.MaxUnavailable)}, {"pause", policy.Pause.String()}, {"allow_replace", fmt.Sprint(settings.IsTrue(fields["allow_replace"]))},
	} {
		name, value := setting[0], setting[1]
		switch first, exists := planned.shared[name]; {
		case fields[name].IsUnknown():
		case !exists:
			planned.shared[name] = sharedSetting{value, member}
		case first.value != value:
			d.Diags.AddAttributeError(settings.At(guestschema.RollingName).AtName(name), fmt.Sprintf("The members of the group %q disagree on %s", group, name),
				fmt.Sprintf("It is %s for %s, and %s for %s. Set the same value for all members, for example from a local value.", value, member, first.value, first.member))
		}
	}
}

// mayGoDown reports whether the update may take a running member down.
func (d *Draft) mayGoDown() bool {
	runs := d.State.Provisioned() && d.State.Status() == guests.PowerRunning && guests.ShouldRun(d.Plan) && len(d.Replaces) == 0
	moves := d.Moves() || d.Plan.Values["provisioned"].IsUnknown()
	stopsToMove := d.Kind.Kind == guestconfig.KindContainer && moves
	goesDown := d.RunsReinstall || d.Decided.Restarts || stopsToMove || runs && d.disconnects()
	return runs && goesDown
}

// announceTurn warns that the member is taken down in its turn. The CLI folds the warnings of a group.
func (d *Draft) announceTurn() {
	policy := guests.PolicyOf(d.Plan)
	ready := "it runs: set wait_for, ready_command or ready_url to check more"
	if policy.Checks.Digest(d.Kind.Kind) != "" {
		ready = "its wait_for and its ready checks hold"
	}
	limit := fmt.Sprint(policy.MaxUnavailable)
	if guests.RollingFields(d.Plan)["max_unavailable"].IsUnknown() {
		limit = "max_unavailable"
	}
	d.Diags.AddAttributeWarning(settings.At(guestschema.RollingName), fmt.Sprintf("Members of the group %q go down %s at a time", policy.Group, limit),
		fmt.Sprintf("If its update needs downtime, %s waits for its turn. A member is ready again when %s. The first one that does not become ready halts the group.", d.Kind.Describe(d.State), ready))
}

// warnOfOthers warns of members that keep this one from going down already, and of those whose
// checks it cannot run.
func (d *Draft) warnOfOthers(ctx context.Context, group string, planned *plannedGroup) {
	if planned.roster == nil {
		roster, err := rolling.RosterOf(ctx, d.Client, group)
		if err != nil {
			return // The apply reads the group again, and reports it.
		}
		planned.roster = &roster
	}
	here, fields, policy := settings.At(guestschema.RollingName), guests.RollingFields(d.Plan), guests.PolicyOf(d.Plan)
	if blockers := planned.roster.Blockers(d.State.VMID(), policy.MaxUnavailable); len(blockers) > 0 && !fields["max_unavailable"].IsUnknown() {
		d.Diags.AddAttributeWarning(here, "A rolling update group is blocked already",
			fmt.Sprintf("%s cannot go down while these members of the group %q are unavailable:\n\n%s\n\n"+
				"Its update fails unless they are ready by then, or this apply makes them ready. A member that fails its own checks is updated beside them if max_unavailable leaves room.", d.Kind.Describe(d.State), group, rolling.Lines(blockers)))
	}
	const named = 5
	guest := proxmox.Guest{Kind: d.Kind.Kind, VMID: d.State.VMID()}
	if names := planned.roster.Uncheckable(ctx, d.Client, guest, named, policy.Checks, guests.PolicyOf(d.State).Checks); len(names) > 0 {
		d.Diags.AddAttributeWarning(here, "Members of a rolling update group cannot check each other",
			fmt.Sprintf("%s cannot run the checks of other members of the group %q, such as %s. It may go down while they fail them.\n\n"+
				"Give all members the same checks. In ready_url, %s and %s stand for the member that is checked.",
				d.Kind.Describe(d.State), group, strings.Join(names, ", "), rolling.NamePlaceholder, rolling.AddressPlaceholder))
	}
}

const replaceRemedy = "Terraform destroys all guests that it replaces before it creates one, so replacements cannot take turns. " +
	"Set reinstall, which rolls a new template or image out in place, or replace fewer members in one apply, with -target. " +
	"With create_before_destroy, or to accept the downtime, set rolling_update.allow_replace = true."

// checkReplaced rejects a replacement that takes more members down than the group allows. It runs
// in the plan of the successor, which -replace has too.
func (d *Draft) checkReplaced(ctx context.Context, group string, planned *plannedGroup) {
	delete(planned.restarted, d.Predecessor)
	if allowed := guests.RollingFields(d.Config)["allow_replace"]; settings.IsTrue(allowed) || allowed.IsUnknown() {
		return
	}
	running, unavailable, err := rolling.Members(ctx, d.Client, group)
	explain.AddError(d.Diags, fmt.Sprintf("list the members of the group %q", group), err)
	if !running[d.Predecessor] {
		return
	}
	planned.replaced[d.Predecessor] = true
	limit, _ := guests.RollingFields(d.Config)["max_unavailable"].(types.Int64)
	if allowed := max(1, int(limit.ValueInt64())); len(planned.replaced)+len(unavailable) > allowed {
		detail := fmt.Sprintf("max_unavailable is %d, and this plan replaces at least %d running members, among them %s %d.", allowed, len(planned.replaced), d.Kind, d.Predecessor)
		if len(unavailable) > 0 {
			detail += " These are already unavailable: " + strings.Join(unavailable, ", ") + "."
		}
		d.Diags.AddAttributeError(settings.At(guestschema.RollingName), fmt.Sprintf("The plan replaces too many members of the group %q", group), detail+"\n\n"+replaceRemedy)
		return
	}
	d.checkMixed(group, planned)
}

// checkMixed rejects a plan that replaces one running member and takes another down in an update,
// which would not know that the first is missing.
func (d *Draft) checkMixed(group string, planned *plannedGroup) {
	for replaced := range planned.replaced {
		for _, restarted := range planned.restarted {
			d.Diags.AddAttributeError(settings.At(guestschema.RollingName), fmt.Sprintf("The plan replaces a member of the group %q while it takes others down", group),
				fmt.Sprintf("It replaces guest %d, and may take %s down at the same time.\n\n%s", replaced, restarted, replaceRemedy))
			return
		}
	}
}

// needsRestart reports whether PVE is certain to leave a planned change pending, so that a member
// takes its turn before the change is written.
func (d *Draft) needsRestart() bool {
	if !d.Decided.Restarts || d.Actual == nil {
		return false
	}
	prior := settings.Fields(d.Actual)
	planned := d.PlannedSettings()
	waits := func(l settings.Live) bool {
		return settings.MayWait(l) && settings.WaitsWithout(settings.ItemsOf(prior["hotplug"]))(l)
	}
	differs := func(name string) bool { return !sameValue(planned[name], prior[name]) }
	forCloudInit := guests.RebootsForCloudInit(d.Plan) && slices.ContainsFunc(cloudInitInputs(d.Kind, d.Plan, d.State), differs)
	forEarlierChanges := len(d.Kind.RebootsFor(d.Plan, d.State.RebootRequired())) > 0
	return forCloudInit || forEarlierChanges || len(pendingAttributes(d.Kind, planned, prior, waits)) > 0
}

func sameValue(a, b attr.Value) bool { return a != nil && b != nil && a.Equal(b) }

// ChecksReadiness reports whether a plan or a state tells a guest that works from one that only runs.
func ChecksReadiness(d settings.Document) bool {
	checks := []attr.Value{d.Values["wait_for"], d.Values[guestschema.RollingName], guests.RollingFields(d)["ready_command"], guests.RollingFields(d)["ready_url"]}
	undecided := slices.ContainsFunc(checks, func(check attr.Value) bool { return check != nil && check.IsUnknown() })
	return guests.Waits(d) || undecided || guests.PolicyOf(d).Checks.Digest(guestconfig.KindVM) != ""
}

// WillRun reports whether the guest may run after the update. resumes is set if the update starts a
// guest that an earlier one has stopped.
func (d *Draft) WillRun(resumes bool) bool {
	isOrComesUp := resumes || d.State.Status() == guests.PowerRunning || d.changesPower()
	return guests.ShouldRun(d.Plan) && isOrComesUp
}
