package objects

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/tfbase"
)

// plannedUsers carries data from the plan of a destroy or replacement to Delete: the dependent guests and objects that
// the plan found, and its warnings.
const plannedUsers tfbase.PlanField[ShownUsers] = "users"

// ShownUsers is what a plan has found out about the guests and objects that use an object. See [Deletion.Users].
type ShownUsers struct {
	// Of is the id of the object that was checked. The plan of a tainted resource knows only the configured id, which
	// may differ from the id in the state.
	Of    string   `json:"of"`
	Names []string `json:"names,omitempty"`
	// Recreated is set if the object is replaced under the same name.
	Recreated bool `json:"recreated,omitempty"`
	// Loss is what such a replacement takes, or an update.
	Loss Loss `json:"loss,omitzero"`
	// IsReportDue is set if the apply has to warn about the dependents that were left when the object was deleted. See
	// [Effect.Afterwards].
	IsReportDue bool `json:"report_due,omitempty"`
	// Warnings holds the warnings from the plan of a forced replacement, which its apply repeats.
	Warnings []warning `json:"warnings,omitempty"`

	isUpdate bool
}

type warning struct {
	Summary string `json:"summary"`
	Detail  string `json:"detail"`
}

// checkLosses warns about what is lost when an object is deleted. For a forced replacement, it also records the
// warnings, so that the apply can repeat them.
func (d deletionCheck) checkLosses(ctx context.Context) {
	earlier := len(*d.Diags)
	if d.kind.Deletion.Warn != nil {
		d.kind.Deletion.Warn(ctx, d.Change)
	}
	d.announceDroppedOptions(ctx)
	if d.isForced {
		for _, each := range (*d.Diags)[earlier:].Warnings() {
			d.users.Warnings = append(d.users.Warnings, warning{each.Summary(), each.Detail()})
		}
	}
}

// repeatLosses repeats in the apply the warnings that checkLosses has recorded. With -replace, the CLI has discarded
// the plan's warnings.
func (d deletionCheck) repeatLosses(ctx context.Context, private tfbase.PrivateReader) {
	shown := plannedUsers.Get(ctx, private, d.Diags)
	if shown.Of == d.kind.id(d.State) && !d.Diags.HasError() {
		for _, each := range shown.Warnings {
			d.Diags.AddWarning(each.Summary, each.Detail)
		}
	}
}

// IsRecreated reports whether the object is replaced under the same name. Only the functions of [Deletion.Users] may
// call it.
func (c *Change) IsRecreated() bool { return c.users.Recreated }

// recordUsers saves for the apply the dependent guests and objects that the plan has found. If this plan has not looked
// for them, the saved ones stay. That matters for a replacement, which the CLI plans a second time without its state.
func (c *Change) recordUsers(ctx context.Context, private tfbase.PrivateWriter) {
	if c.users != nil {
		plannedUsers.Set(ctx, private, *c.users, c.Diags)
	}
}

// recheckUsers runs right before a deletion. The deletion of a tainted object receives no data from the plan, except
// the promise that it is replaced under its name.
func (d deletionCheck) recheckUsers(ctx context.Context, private tfbase.PrivateReader) {
	shown := plannedUsers.Get(ctx, private, d.Diags)
	if shown.Of != d.kind.id(d.State) {
		shown = d.promisedRecreation(ctx)
	}
	d.compareUsers(ctx, shown)
}

// compareUsers looks up the guests and objects that use the object again. It adds an error if any of them blocks the
// change, or is new since the plan. Without the plan's data, as for an update, it looks only for those that block it.
func (d deletionCheck) compareUsers(ctx context.Context, shown ShownUsers) {
	isPlanned := shown.Of != ""
	isHarmless := shown.Recreated && shown.Loss.IsEmpty() && !d.kind.Deletion.GuardsTainted
	if !isPlanned && isHarmless {
		return
	}
	d.users = &ShownUsers{Recreated: shown.Recreated, Loss: shown.Loss, isUpdate: shown.isUpdate}
	slices.Sort(shown.Names)
	blocked, late := d.findAgain(ctx, shown)
	d.Confirms = len(late) > 0 && isPlanned
	if AwaitBlockers(ctx, d.data, blocked.Users) || d.Confirms {
		blocked, late = d.findAgain(ctx, shown)
	}
	switch {
	case len(blocked.Users) > 0:
		blocked.Refuse(ctx, d.Diags, nil)
	case len(late) > 0 && isPlanned:
		d.Diags.AddError("Cannot delete "+d.kind.describe(d.State)+": it has changed since the plan",
			"The deletion would affect what the plan did not show: "+JoinNames(slices.Compact(late))+". Nothing was deleted. Plan again to delete it anyway.")
	}
}

// AwaitWrites lets a deletion wait with its scan for the writes that its own would follow anyway. Those end one by one, so
// each would otherwise make room for a deletion that scans alone.
func (c *Change) AwaitWrites(ctx context.Context) {
	if c.Rechecks && c.Deletes {
		c.Client.Objects.AwaitWrites(ctx, c.kind.Item)
	}
}

// findAgain returns the dependents that block the change now, and the names of the dependents that the plan did not find.
func (d deletionCheck) findAgain(ctx context.Context, shown ShownUsers) (blocked Blocked, late []string) {
	ctx = d.Client.View.ForDeletion(ctx)
	blocked, d.afterwards = d.blocked(), nil
	for _, use := range d.uses() {
		users, effect := use.Find(ctx, d.Change)
		d.awaitPromises(ctx, users)
		users = slices.DeleteFunc(users, func(user User) bool { return user.Blocker != nil && user.Blocker.WillLeave(ctx, d.data) })
		blocked.addBlockingUsers(use, users, effect)
		if left := d.Staying(users); shown.IsReportDue && effect.Afterwards != "" && len(left) > 0 {
			d.afterwards.AddWarning(effect.Summary, effect.Afterwards+": "+strings.Join(left, ", ")+".")
		}
		for _, user := range users {
			if _, isShown := slices.BinarySearch(shown.Names, user.Name); !isShown {
				late = append(late, user.Name)
			}
		}
	}
	return blocked, late
}
