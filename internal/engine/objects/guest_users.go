package objects

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// PVE deletes a bridge, VNet, mapping or storage under its guests, so the provider keeps the object for them.
//
// The plan fails for an unmanaged guest, and for one whose own plan keeps using the object. It cannot judge any other
// guest: the CLI may plan that one later, or it belongs to another provider block or another state. So the apply decides.
// It goes on if the guest's plan has promised to leave, and otherwise waits for what the apply does with the guest.

// Blocker is a guest for which an object is kept.
type Blocker struct {
	VMID int
	// IsManaged is set if the guest has its ownership marker, so that the run may change or destroy it.
	IsManaged bool
	Tie       run.Tie
	// MustLeaveFirst is set if the guest needs the object even to be changed or destroyed.
	MustLeaveFirst bool
}

func guestThing(vmid int) claim.Thing { return claim.Named("guest", strconv.Itoa(vmid)) }

// RecordOutlook tells the objects of a run what the plan of an existing guest does. It adds an error if the run deletes
// an object that the guest goes on using.
func RecordOutlook(ctx context.Context, data *tfbase.ProviderData, vmid int, outlook run.Outlook, diags *diag.Diagnostics) {
	promise := &handover.Promise{Thing: guestThing(vmid)}
	if outlook.IsDestroyed || outlook.LeavesNode || len(outlook.Dropped) > 0 {
		promise.Content, _ = json.Marshal(outlook) // Strings and booleans cannot fail.
	}
	handover.PlanOf(ctx).Promise = promise
	for _, objection := range data.Run().RecordOutlook(vmid, outlook) {
		objection.Report(ctx, diags)
	}
}

// promisedOutlook returns what the guest's plan has promised. The zero value promises nothing.
func (b *Blocker) promisedOutlook(ctx context.Context) (outlook run.Outlook) {
	_ = json.Unmarshal(handover.PromiseFor(ctx, guestThing(b.VMID)), &outlook)
	return outlook
}

// WillLeave reports whether the apply has yet to destroy the guest, or to take it off the object.
func (b *Blocker) WillLeave(ctx context.Context, data *tfbase.ProviderData) bool {
	return !b.MustLeaveFirst && b.promisedOutlook(ctx).Ends(b.Tie) && !data.Run().Guest(b.VMID).IsApplied
}

// awaitDestroys waits for the promised destroys of guests that are under way, because one may fail.
func awaitDestroys(ctx context.Context, data *tfbase.ProviderData, users []User) {
	var vmids []int
	for _, user := range users {
		if user.Blocker != nil && user.Blocker.promisedOutlook(ctx).IsDestroyed {
			vmids = append(vmids, user.Blocker.VMID)
		}
	}
	data.Run().AwaitWork(ctx, vmids)
}

// AwaitBlockers waits for what the apply does with the guests that block a deletion. The CLI does not order a guest and an
// object that it names by a literal. It reports whether to look for the guests again.
func AwaitBlockers(ctx context.Context, data *tfbase.ProviderData, users []User) (mayHaveLeft bool) {
	var vmids []int
	for _, user := range users {
		if user.Blocker == nil || !user.Blocker.IsManaged {
			return false
		}
		vmids = append(vmids, user.Blocker.VMID)
	}
	data.Run().AwaitWork(ctx, vmids)
	return ctx.Err() == nil && slices.ContainsFunc(vmids, func(vmid int) bool { return data.Run().Guest(vmid).IsApplied })
}

// RefuseInPlan adds an error if one of [Blocked.Users] is certain to go on using the object, or leaves that error to the
// guest's own plan.
func (b *Blocked) RefuseInPlan(ctx context.Context, data *tfbase.ProviderData, isRecreated bool, diags *diag.Diagnostics) {
	isUnmanaged := func(user User) bool {
		return !user.Blocker.IsManaged && data.Run().Guest(user.Blocker.VMID).InState == nil
	}
	if !data.Run().Await(ctx, func() bool { return !slices.ContainsFunc(b.Users, isUnmanaged) }) {
		unmanaged := slices.DeleteFunc(slices.Clone(b.Users), func(user User) bool { return !isUnmanaged(user) })
		b.refuseFor(unmanaged, "These guests use it, and the provider does not manage them: %s. Change or destroy them first, in Proxmox VE or in an earlier apply.", diags)
		return
	}
	// The CLI may replace a guest along with the object, which the guest's first plan does not show. The refresh of a destroy
	// is an ordinary plan.
	if isRecreated || data.Command.Destroys {
		return
	}
	const isKept = "This plan leaves guests on it: %s. Keep it in the configuration, or change or destroy its guests too."
	var staying []User
	for _, user := range b.Users {
		report := func(ctx context.Context, diags *diag.Diagnostics) {
			tfbase.OnceInPlans(ctx, data.Facts, "users of "+b.Object, func() { b.refuseFor([]User{user}, isKept, diags) })
		}
		if data.Run().RecordObjection(user.Blocker.VMID, run.Objection{Tie: user.Blocker.Tie, Report: report}) {
			staying = append(staying, user)
		}
	}
	if len(staying) > 0 {
		b.refuseFor(staying, isKept, diags)
	}
}

// refuseFor adds the plan's error. The argument situation has a verb for the guests.
func (b *Blocked) refuseFor(guests []User, situation string, diags *diag.Diagnostics) {
	labels := make([]string, len(guests))
	for i, guest := range guests {
		labels[i] = guest.Label
	}
	diags.AddError(b.summary(), fmt.Sprintf(situation, JoinNames(slices.Compact(labels)))+"\n\n"+b.Advice)
}
