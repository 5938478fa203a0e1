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

// Tie is how one guest or backup job uses an object.
type Tie struct {
	References []Reference
	// IsOfNode is set if the object belongs to the guest's node, so that a migration ends the use.
	IsOfNode bool
	// OnNodes is set if a job's use matters only on these nodes.
	OnNodes []string
	// LastsUntilDestroy is set if nothing else ends the use. The other fields are then empty.
	LastsUntilDestroy bool
}

// Outlook is what the plan of an existing guest or backup job does to its references. The zero value keeps them all.
type Outlook struct {
	// UID identifies a guest that is updated in place.
	UID         string `json:",omitzero"`
	IsDestroyed bool   `json:",omitzero"`
	// LeavesNode is set if the guest migrates, and MayLeaveNode if an unknown value decides that.
	LeavesNode, MayLeaveNode bool `json:",omitzero"`
	// OnlyOn is the node to which the plan restricts a job, or "".
	OnlyOn string `json:",omitzero"`
	// Dropped has the references that are neither in effect nor pending after the apply, and Undecided those that
	// depend on an unknown value.
	Dropped, Undecided []Reference `json:",omitzero"`
	// Reloaded has the ISO images that stay in their drives while the run replaces them under the same name. The image's
	// apply ejects the old file, and inserts the new one.
	Reloaded []Reference `json:",omitzero"`
}

// MayEndATie reports whether [Outlook.Ends] is true for any tie, or a tie is interrupted.
func (o Outlook) MayEndATie() bool {
	return o.IsDestroyed || o.LeavesNode || o.OnlyOn != "" || len(o.Dropped)+len(o.Reloaded) > 0
}

// Ends reports whether the guest or job is certain to stop using an object.
func (o Outlook) Ends(tie Tie) bool {
	avoidsNodes := o.OnlyOn != "" && len(tie.OnNodes) > 0 && !slices.Contains(tie.OnNodes, o.OnlyOn)
	if o.IsDestroyed || avoidsNodes || (tie.IsOfNode && o.LeavesNode) {
		return true
	}
	isKept := func(each Reference) bool { return !slices.Contains(o.Dropped, each) }
	return len(tie.References) > 0 && !slices.ContainsFunc(tie.References, isKept)
}

// Keeps reports whether the guest or job is certain to go on using an object.
func (o Outlook) Keeps(tie Tie) bool {
	if o.Ends(tie) || (tie.IsOfNode && o.MayLeaveNode) {
		return false
	}
	return tie.LastsUntilDestroy || slices.ContainsFunc(tie.References, func(each Reference) bool {
		return !slices.Contains(o.Dropped, each) && !slices.Contains(o.Undecided, each)
	})
}

// Objection is the error of a plan that takes an object, for the case that a guest or job keeps its tie. The CLI plans
// the two in either order, so each plan records its part, and the later one fails.
type Objection struct {
	Tie    Tie
	Report func(context.Context, *diag.Diagnostics)
}

// changeFate changes the record of a resource, and returns what it was before.
func (r *Run) changeFate(id ResourceID, change func(*Fate)) (before Fate) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before = *r.fate(id)
	change(r.fate(id))
	return before
}

// RecordOutlook sets [Fate.Outlook], and returns the objections that apply to it.
func (r *Run) RecordOutlook(id ResourceID, outlook Outlook) []Objection {
	before := r.changeFate(id, func(f *Fate) { f.Outlook = &outlook })
	return slices.DeleteFunc(slices.Clone(before.objections), func(each Objection) bool { return !outlook.Keeps(each.Tie) })
}

// RecordObjection saves an objection for the plan of a guest or job, and reports whether its earlier plan keeps the tie.
func (r *Run) RecordObjection(id ResourceID, objection Objection) (isKept bool) {
	before := r.changeFate(id, func(f *Fate) { f.objections = append(f.objections, objection) })
	return before.Outlook != nil && before.Outlook.Keeps(objection.Tie)
}

// RecordApplied sets [Fate.IsApplied].
func (r *Run) RecordApplied(id ResourceID) { r.changeFate(id, func(f *Fate) { f.IsApplied = true }) }

// RecordWork records that the apply changes or destroys a guest, or the volume of a holder, until the context of the
// CLI's call ends.
func (r *Run) RecordWork(ctx context.Context, vmid int) {
	r.working.Add(1)
	context.AfterFunc(ctx, func() {
		r.RecordApplied(GuestID(vmid))
		r.working.Add(-1)
	})
}

// AwaitWork waits until the apply has ended its work on some guests, or has worked on no guest for a second. The CLI
// may have queued these guests behind others, but it may also hold them back until the caller returns.
func (r *Run) AwaitWork(ctx context.Context, vmids []int) {
	isDue := func(vmid int) bool { return !r.Guest(vmid).IsApplied }
	awaitWhileBusy(ctx, &r.working, func() bool { return !slices.ContainsFunc(vmids, isDue) })
}
