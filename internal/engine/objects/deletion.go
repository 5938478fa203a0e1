package objects

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Deletion has the checks that run before an object is destroyed or replaced. Each function may be nil. The functions
// find the object in [Change.State].
type Deletion struct {
	// Refuse adds an error if the object must not be deleted. It runs in the plan, and again right before the delete
	// request, where [Change.Plan] is empty.
	Refuse func(context.Context, *Change)
	// AllowedBy optionally names a boolean attribute that turns Refuse off. A replacement uses the attribute's
	// planned value, and a destroy uses its value in the state.
	AllowedBy string
	// AllowedInDestroy skips [Deletion.Refuse] during `terraform destroy`. Set it if that check protects things that
	// the same command destroys anyway.
	AllowedInDestroy bool
	// Warn has the checks that run only in the plan. The apply of a forced replacement, such as with -replace,
	// repeats their warnings.
	Warn func(context.Context, *Change)
	// Users has the functions that find the guests and objects which depend on the object. The plan fails for a
	// [Blocker] that stays, and warns about the other dependents. The apply looks for them again before the deletion, where [Change.Plan] is empty.
	Users []Use
	// Loss returns what an update, or a replacement under the same name, takes from the dependents. It must make no call
	// for an ordinary edit. Unless the result is empty, an update checks the uses with [Use.FollowsLoss] as a deletion does.
	Loss func(context.Context, *Change) Loss
	// GuardsTainted is set if guests can block a replacement under the same name, so that a tainted object is checked then too.
	GuardsTainted bool
	// Options returns the PVE keys that may have been set outside Terraform, because the provider does not manage
	// them unless they are configured. The plan of a replacement warns about the values that would be lost.
	Options func(found proxmox.Object) []string
	// Release runs after PVE has rejected the deletion. It takes the dependents off the object if all their plans have
	// promised to leave it, and reports whether they have. An error means that some of them may have left.
	Release func(context.Context, *Change) (bool, error)
	// Remedy replaces the advice to set create_before_destroy, for objects where that advice does not help.
	Remedy string
}

// plannedAllowed tells Delete that the plan has allowed the deletion, so that it skips [Deletion.Refuse]. Delete cannot
// decide that itself in a replacement: it receives the old state, in which the attribute [Deletion.AllowedBy] may still
// be false. The field is also set if [Deletion.AllowedInDestroy] applies.
const plannedAllowed tfbase.PlanField[bool] = "deletion_allowed"

// IsInDestroy reports whether the plan belongs to `terraform destroy`. It is always false unless
// [Deletion.AllowedInDestroy] is set.
func (c *Change) IsInDestroy() bool { return c.waived }

// waiveInDestroy turns [Deletion.Refuse] off during `terraform destroy`, if [Deletion.AllowedInDestroy] is set.
func (r *Resource) waiveInDestroy(ctx context.Context, c *Change, private tfbase.PrivateWriter) {
	if !r.Kind.Deletion.AllowedInDestroy || !r.Ready() {
		return
	}
	c.waived = r.Data.PlansDestroy(ctx)
	plannedAllowed.Set(ctx, private, c.waived, c.Diags)
}

// hasChecks reports whether any check of the deletion is defined.
func (d *Deletion) hasChecks() bool {
	return d.Refuse != nil || d.Warn != nil || d.Users != nil || d.Options != nil
}

// allows reports whether the object's attributes turn [Deletion.Refuse] off.
func (d *Deletion) allows(object settings.Document) bool {
	return settings.IsTrue(object.Values[d.AllowedBy])
}

// Current returns the object in the change's State as it is in PVE now, including keys that no setting reads. It
// returns nil if the object no longer exists.
func (c *Change) Current(ctx context.Context) (proxmox.Object, error) {
	if c.found != nil {
		return c.found, nil
	}
	found, _, err := c.kind.find(ctx, c.Client, c.State, true)
	return found, err
}

// deletionCheck runs the checks of [Deletion] for one object, in the plan and again before the delete request.
type deletionCheck struct{ *Change }

// inPlan runs the plan's checks of an object that is destroyed or replaced.
func (d deletionCheck) inPlan(ctx context.Context) {
	isDestroyAllowed := !d.Plan.Exists() && d.kind.Deletion.allows(d.State)
	allowed := d.waived || d.kind.Deletion.allows(d.Plan) || isDestroyAllowed
	if d.kind.Deletion.Refuse != nil && !allowed {
		d.kind.Deletion.Refuse(ctx, d.Change)
	}
	d.users = &ShownUsers{Of: d.kind.id(d.State), Recreated: d.kind.id(d.Plan) == d.kind.id(d.State)}
	if d.users.Recreated && !d.data.Command.Destroys { // The refresh of a destroy also plans replacements, but applies none.
		d.users.Loss = d.plannedLoss(ctx)
	}
	d.checkLosses(ctx)
	if !d.Diags.HasError() {
		d.checkUsers(ctx)
	}
}

const createFirst = "Add this to the resource if it is missing, so that dependent resources switch to the replacement first:\n  " +
	"lifecycle { create_before_destroy = true }"

// mayDelete checks right before the delete request whether the object may be deleted, and adds an error if not.
func (d deletionCheck) mayDelete(ctx context.Context, private tfbase.PrivateReader) bool {
	d.recheckUsers(ctx, private)
	allowed := plannedAllowed.Get(ctx, private, d.Diags)
	if d.kind.Deletion.Refuse != nil && !allowed && !d.kind.Deletion.allows(d.State) {
		d.kind.Deletion.Refuse(ctx, d.Change)
	}
	d.repeatLosses(ctx, private)
	return !d.Diags.HasError()
}

// addDeleteError reports the error of a failed deletion, if any. If PVE rejected the deletion because the object is in
// use, the message names the guests and objects that use it.
func (a applier) addDeleteError(ctx context.Context, deletion *Change, refusal error, diags *diag.Diagnostics) {
	state := deletion.State
	if refusal != nil && !apierrors.IsPermission(refusal) && !apierrors.IsLostResponse(refusal) {
		check := deletionCheck{&Change{Client: a.client, State: state, Diags: new(diag.Diagnostics), Deletes: true, kind: a.Kind, users: deletion.users}}
		if blocked := check.blockedByPVE(ctx); len(blocked.Users) > 0 {
			blocked.Refuse(ctx, diags, refusal)
			return
		}
	}
	explain.AddError(diags, "delete "+a.describe(state), refusal)
}

// maxListed is the maximum number of names in a message.
const maxListed = 20

// JoinNames joins names for a message, and abbreviates a long list with a count.
func JoinNames(names []string) string {
	if len(names) > maxListed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
	}
	return strings.Join(names, ", ")
}
