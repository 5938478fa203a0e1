package objects

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// PVE deletes or narrows a bridge, VNet, zone, mapping or storage under its guests and backup jobs, so the provider keeps
// what they need. This rule is the same for a deletion, a replacement and an update, which differ only in their [Loss].
//
// The plan fails for a guest that the provider cannot manage, and for a dependent whose own plan keeps using the object. It
// cannot judge any other: the CLI may plan or import that one later, or it belongs to another provider block or another
// state. So the apply decides.
// It goes on if the dependent's plan has promised to leave, and otherwise waits for what the apply does with the guests.

// Blocker is a guest or backup job for which an object is kept.
type Blocker struct {
	// VMID identifies a guest, and Object any other dependent.
	VMID   int
	Object run.ResourceID
	// IsManaged is set if the run may change or destroy the dependent: a guest with its ownership marker, or any object.
	IsManaged bool
	Tie       run.Tie
	// MustLeaveFirst is set if the guest needs the object even to be changed or destroyed.
	MustLeaveFirst bool
	// ForGuests is set if the dependent needs the object only while one of these guests stays on its node.
	ForGuests []int
}

func (b *Blocker) isGuest() bool { return b.Object == run.ResourceID{} }

func (b *Blocker) id() run.ResourceID {
	if b.isGuest() {
		return run.GuestID(b.VMID)
	}
	return b.Object
}

// guests returns the guests whose changes can end the use.
func (b *Blocker) guests() []int {
	if b.isGuest() {
		return []int{b.VMID}
	}
	return b.ForGuests
}

func thingOf(id run.ResourceID) claim.Thing { return claim.Named(id.Type, id.ID) }

// RecordOutlook tells the objects of a run what the plan of an existing guest does. It adds an error if the run takes
// something that the guest goes on using.
func RecordOutlook(ctx context.Context, data *tfbase.ProviderData, vmid int, outlook run.Outlook, diags *diag.Diagnostics) {
	recordOutlook(ctx, data, run.GuestID(vmid), outlook, diags)
}

func recordOutlook(ctx context.Context, data *tfbase.ProviderData, id run.ResourceID, outlook run.Outlook, diags *diag.Diagnostics) {
	promise := &handover.Promise{Thing: thingOf(id)}
	if outlook.MayEndATie() {
		promise.Content, _ = json.Marshal(outlook) // Strings and booleans cannot fail.
	}
	handover.PlanOf(ctx).Promise = promise
	for _, objection := range data.Run().RecordOutlook(id, outlook) {
		objection.Report(ctx, diags)
	}
}

// recordOutlook is [RecordOutlook] for an existing object with [Kind.Outlook].
func (r *Resource) recordOutlook(ctx context.Context, c *Change) {
	if r.Kind.Outlook == nil || !r.Ready() || !c.State.Exists() {
		return
	}
	outlook := run.Outlook{IsDestroyed: true}
	if c.Plan.Exists() {
		outlook = r.Kind.Outlook(c.State, c.Plan)
	}
	recordOutlook(ctx, r.Data, r.resourceID(c.State), outlook, c.Diags)
}

// recordApplied ends the promise of an object's plan, which a failed update or deletion has not kept.
func (r *Resource) recordApplied(state settings.Document) {
	if r.Kind.Outlook != nil {
		r.Data.Run().RecordApplied(r.resourceID(state))
	}
}

func (r *Resource) resourceID(state settings.Document) run.ResourceID {
	return run.ResourceID{Type: r.Kind.Name, ID: r.Kind.id(state)}
}

// promisedOutlook returns what the plan of a dependent has promised. The zero value promises nothing.
func promisedOutlook(ctx context.Context, id run.ResourceID) (outlook run.Outlook) {
	_ = json.Unmarshal(handover.PromiseFor(ctx, thingOf(id)), &outlook)
	return outlook
}

// isEndedBy reports whether the use ends with the given outlooks of the dependent and its guests.
func (b *Blocker) isEndedBy(outlookOf func(run.ResourceID) run.Outlook) bool {
	stays := func(vmid int) bool { return !outlookOf(run.GuestID(vmid)).Ends(run.Tie{IsOfNode: true}) }
	return outlookOf(b.id()).Ends(b.Tie) || (len(b.ForGuests) > 0 && !slices.ContainsFunc(b.ForGuests, stays))
}

// WillLeave reports whether the apply has yet to destroy the dependent, or to take it off the object.
func (b *Blocker) WillLeave(ctx context.Context, data *tfbase.ProviderData) bool {
	return !b.MustLeaveFirst && b.isEndedBy(func(id run.ResourceID) run.Outlook {
		if data.Run().Fate(id).IsApplied {
			return run.Outlook{}
		}
		return promisedOutlook(ctx, id)
	})
}

// PlannedUID returns the uid of the guest whose plan has promised an update, or "".
func (b *Blocker) PlannedUID(ctx context.Context) string { return promisedOutlook(ctx, b.id()).UID }

// Reloads reports whether the guest's plan expects the object to be replaced in its drives: see [run.Outlook.Reloaded].
func (b *Blocker) Reloads(ctx context.Context) bool {
	return run.Outlook{Dropped: promisedOutlook(ctx, b.id()).Reloaded}.Ends(b.Tie)
}

// isPlannedToLeave reports whether the plans so far end the use.
func (b *Blocker) isPlannedToLeave(data *tfbase.ProviderData) bool {
	return b.isEndedBy(func(id run.ResourceID) run.Outlook {
		if outlook := data.Run().Fate(id).Outlook; outlook != nil {
			return *outlook
		}
		return run.Outlook{}
	})
}

// hasStayingGuest reports whether the plan of one of [Blocker.ForGuests] keeps it on its node, or the use needs none.
func (b *Blocker) hasStayingGuest(data *tfbase.ProviderData) bool {
	return len(b.ForGuests) == 0 || slices.ContainsFunc(b.ForGuests, func(vmid int) bool {
		outlook := data.Run().Guest(vmid).Outlook
		return outlook != nil && !outlook.IsDestroyed && !outlook.LeavesNode && !outlook.MayLeaveNode
	})
}

// awaitPromises waits for the promised changes of guests that are under way, because one may fail. The CLI holds a guest's
// update back until a deletion is done, so only an update waits for those.
func (d deletionCheck) awaitPromises(ctx context.Context, users []User) {
	var vmids []int
	for _, user := range users {
		if user.Blocker == nil || !user.Blocker.isGuest() {
			continue
		}
		promised := promisedOutlook(ctx, user.Blocker.id())
		if promised.IsDestroyed || (d.way() == byUpdate && promised.Ends(user.Blocker.Tie)) {
			vmids = append(vmids, user.Blocker.VMID)
		}
	}
	d.data.Run().AwaitWork(ctx, vmids)
}

// AwaitBlockers waits for what the apply does with the guests that block a change. The CLI does not order a guest and an
// object that it names by a literal. It reports whether to look for the dependents again.
func AwaitBlockers(ctx context.Context, data *tfbase.ProviderData, users []User) (mayHaveLeft bool) {
	var vmids []int
	for _, user := range users {
		if user.Blocker == nil || !user.Blocker.IsManaged {
			return false
		}
		vmids = append(vmids, user.Blocker.guests()...)
	}
	data.Run().AwaitWork(ctx, vmids)
	isApplied := func(user User) bool { return data.Run().Fate(user.Blocker.id()).IsApplied }
	isGuestApplied := func(vmid int) bool { return data.Run().Guest(vmid).IsApplied }
	return ctx.Err() == nil && (slices.ContainsFunc(users, isApplied) || slices.ContainsFunc(vmids, isGuestApplied))
}

// judgeInPlan adds an error if one of [Blocked.Users] is certain to go on using the object, or leaves that error to the
// dependent's own plan.
func (b *Blocked) judgeInPlan(ctx context.Context, data *tfbase.ProviderData, diags *diag.Diagnostics) {
	isUnmanaged := func(user User) bool { return user.Blocker.seemsUnmanaged(data) }
	isOutOfRange := func(user User) bool { return !user.Blocker.IsManaged && !data.MayManage(user.Blocker.VMID) }
	allAreManaged := func() bool { return !slices.ContainsFunc(b.Users, isUnmanaged) }
	if slices.ContainsFunc(b.Users, isOutOfRange) || (b.followsGuests(ctx, data) && !data.Run().AwaitBeforeDestroy(ctx, allAreManaged)) {
		b.refuseUnmanaged(func(user User) bool { return isUnmanaged(user) || isOutOfRange(user) }, diags)
		return
	}
	if data.Command.Destroys { // The refresh of a destroy is an ordinary plan.
		return
	}
	var staying, undecided []User
	for _, user := range b.Users {
		switch isLeaving := user.isDestroyed(data) || user.Blocker.isPlannedToLeave(data); {
		case b.objectTo(user, data):
			staying = append(staying, user)
		case !isLeaving && (b.needsWarning(user) || isUnmanaged(user)):
			undecided = append(undecided, user)
		}
	}
	switch {
	case len(staying) > 0:
		b.refuseStaying(staying, diags)
	case len(undecided) > 0:
		b.warnOfUndecided(undecided, diags)
		if !allAreManaged() && !handover.IsRepeated(ctx) {
			var refusals diag.Diagnostics
			b.refuseUnmanaged(isUnmanaged, &refusals)
			recordObstacles(data, refusals, allAreManaged)
		}
	}
}

// recordObstacles records errors that the apply reports unless a later plan lifts them.
func recordObstacles(data *tfbase.ProviderData, refusals diag.Diagnostics, isLifted func() bool) {
	for _, each := range refusals {
		data.Run().RecordObstacle(run.Obstacle{Summary: each.Summary(), Detail: each.Detail(), IsLifted: isLifted})
	}
}

// seemsUnmanaged reports whether a guest has no marker, and the CLI has not shown a state of it so far, as for an import.
func (b *Blocker) seemsUnmanaged(data *tfbase.ProviderData) bool {
	return !b.IsManaged && data.Run().Guest(b.VMID).InState == nil
}

// followsGuests reports whether the apply destroys guests before it comes to the object: all of them in a destroy, and
// those that are replaced along with the object.
func (b *Blocked) followsGuests(ctx context.Context, data *tfbase.ProviderData) bool {
	if b.way == byDeletion && b.isRemoved {
		return data.PlansDestroy(ctx)
	}
	return b.way != byUpdate
}

// RefuseUnlessDestroyed is for the plan of a change that can work only if the run destroys some dependents. It calls
// refuse for those that are certain to stay, or leaves that to their own plans, and warns of the others. The apply has
// to check them again.
func RefuseUnlessDestroyed(ctx context.Context, data *tfbase.ProviderData, users []User, diags *diag.Diagnostics, refuse func(labels string, diags *diag.Diagnostics)) {
	var staying, undecided []string
	for _, user := range users {
		objection := run.Objection{Tie: run.Tie{LastsUntilDestroy: true}, Report: func(_ context.Context, diags *diag.Diagnostics) { refuse(user.Label, diags) }}
		switch {
		case user.isDestroyed(data):
		case !data.MayManage(user.vmid()) || data.Run().RecordObjection(user.Resource, objection):
			staying = append(staying, user.Label)
		default:
			undecided = append(undecided, user.Label)
		}
	}
	if len(staying) > 0 {
		refuse(JoinNames(distinct(staying)), diags)
		return
	}
	if len(undecided) == 0 || handover.IsRepeated(ctx) {
		return
	}
	var refusals diag.Diagnostics
	refuse(JoinNames(distinct(undecided)), &refusals)
	recordObstacles(data, refusals, func() bool {
		return !slices.ContainsFunc(users, func(user User) bool { return !user.isDestroyed(data) })
	})
	for _, each := range refusals {
		diags.AddWarning("The apply fails unless it destroys some guests first",
			"The plan cannot tell whether it does. Otherwise the apply reports this before it makes the change:\n\n"+each.Summary()+". "+each.Detail())
	}
}

// objectTo lets the plan of a dependent fail if it keeps using the object, and reports whether an earlier plan does.
func (b *Blocked) objectTo(user User, data *tfbase.ProviderData) (isKept bool) {
	// The CLI may replace a guest along with the object, which the guest's first plan does not show.
	if b.way == byReplacement && user.Blocker.isGuest() && !user.Blocker.Tie.LastsUntilDestroy {
		return false
	}
	report := func(ctx context.Context, diags *diag.Diagnostics) {
		if user.Blocker.hasStayingGuest(data) {
			tfbase.OnceInPlans(ctx, data.Facts, "users of "+b.Object, func() { b.refuseStaying([]User{user}, diags) })
		}
	}
	return data.Run().RecordObjection(user.Blocker.id(), run.Objection{Tie: user.Blocker.Tie, Report: report}) && user.Blocker.hasStayingGuest(data)
}

// needsWarning is false for the managed guests of a deleted object, which are usually removed with it.
func (b *Blocked) needsWarning(user User) bool { return b.way != byDeletion || !user.Blocker.isGuest() }
