package run

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

// Reference is an object as a guest's device names it.
type Reference struct {
	// Device is the kind of device, such as "net", and Name is its bridge, mapping or volume.
	Device, Name string
}

// Tie is how one guest uses an object.
type Tie struct {
	References []Reference
	// IsOfNode is set if the object belongs to the guest's node, so that a migration ends the use.
	IsOfNode bool
}

// Outlook is what the plan of an existing guest does to its references. The zero value keeps them all.
type Outlook struct {
	IsDestroyed bool `json:",omitzero"`
	// LeavesNode is set if the guest migrates, and MayLeaveNode if an unknown value decides that.
	LeavesNode, MayLeaveNode bool `json:",omitzero"`
	// Dropped has the references that are neither in effect nor pending after the apply, and Undecided those that
	// depend on an unknown value.
	Dropped, Undecided []Reference `json:",omitzero"`
}

// Ends reports whether the guest is certain to stop using an object.
func (o Outlook) Ends(tie Tie) bool {
	if o.IsDestroyed || (tie.IsOfNode && o.LeavesNode) {
		return true
	}
	isKept := func(each Reference) bool { return !slices.Contains(o.Dropped, each) }
	return len(tie.References) > 0 && !slices.ContainsFunc(tie.References, isKept)
}

// Keeps reports whether the guest is certain to go on using an object.
func (o Outlook) Keeps(tie Tie) bool {
	if o.Ends(tie) || (tie.IsOfNode && o.MayLeaveNode) {
		return false
	}
	return slices.ContainsFunc(tie.References, func(each Reference) bool {
		return !slices.Contains(o.Dropped, each) && !slices.Contains(o.Undecided, each)
	})
}

// Objection is the error of a plan that deletes an object, for the case that a guest keeps its tie. The CLI plans object
// and guest in either order, so each plan records its part, and the later one fails.
type Objection struct {
	Tie    Tie
	Report func(context.Context, *diag.Diagnostics)
}

// RecordOutlook sets [Guest.Outlook], and returns the objections that apply to it.
func (r *Run) RecordOutlook(vmid int, outlook Outlook) []Objection {
	before := r.change(vmid, func(g *Guest) { g.Outlook = &outlook })
	return slices.DeleteFunc(slices.Clone(before.objections), func(each Objection) bool { return !outlook.Keeps(each.Tie) })
}

// RecordObjection saves an objection for the plan of a guest, and reports whether an earlier plan of that guest keeps
// the tie.
func (r *Run) RecordObjection(vmid int, objection Objection) (isKept bool) {
	before := r.change(vmid, func(g *Guest) { g.objections = append(g.objections, objection) })
	return before.Outlook != nil && before.Outlook.Keeps(objection.Tie)
}

// RecordWork records that the apply changes or destroys a guest, or the volume of a holder, until the context of the
// CLI's call ends.
func (r *Run) RecordWork(ctx context.Context, vmid int) {
	r.working.Add(1)
	context.AfterFunc(ctx, func() {
		r.change(vmid, func(g *Guest) { g.IsApplied = true })
		r.working.Add(-1)
	})
}

// AwaitWork waits until the apply has ended its work on some guests, or has worked on no guest for a second. The CLI
// may have queued these guests behind others, but it may also hold them back until the caller returns.
func (r *Run) AwaitWork(ctx context.Context, vmids []int) {
	isDue := func(vmid int) bool { return !r.Guest(vmid).IsApplied }
	awaitWhileBusy(ctx, &r.working, func() bool { return !slices.ContainsFunc(vmids, isDue) })
}
