package objects

import (
	"cmp"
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

// Deletion has the checks that run before an object is destroyed or replaced. Each function may be
// nil. The object is in the State of the change.
type Deletion struct {
	// Refuse adds an error if the object must not be deleted. It runs in the plan, and again right
	// before the request, without a Plan.
	Refuse func(context.Context, *Change)
	// AllowedBy optionally names a boolean attribute that turns Refuse off. A replacement uses its
	// planned value, a destroy the one in the state.
	AllowedBy string
	// AllowedInDestroy turns Refuse off in `terraform destroy`, if it protects what that destroys too.
	AllowedInDestroy bool
	// Warn has the checks that run only in the plan. The apply of a forced replacement repeats their warnings.
	Warn func(context.Context, *Change)
	// Affects reports with [Change.WarnOfUsers] what is deleted with the object, or breaks without it. It
	// runs again before the request, without a Plan: a user that the plan did not find stops the deletion.
	Affects func(context.Context, *Change)
	// Options returns the keys that may have been set outside Terraform, because no setting manages them
	// unless it is configured. A replacement names those that it drops.
	Options func(found proxmox.Object) []string
	// UsedBy names the objects that keep PVE from deleting this one, such as "VNet web". The plan
	// of a replacement and the error of a failed deletion list them, with the remedy.
	UsedBy func(context.Context, *Change) ([]string, error)
	// Breaks is a sentence on what happens to those objects if PVE deletes this one anyway. It is
	// empty if PVE rejects the deletion.
	Breaks string
	// Remedy replaces the advice to set create_before_destroy where that does not help.
	Remedy string
}

// privateAllowed is set in the plan of a replacement that [Deletion.AllowedBy] allows. Delete
// receives the old state, in which the attribute may still be false. It is also set for
// [Deletion.AllowedInDestroy].
const privateAllowed tfbase.PrivateKey[bool] = "deletion_allowed"

// IsInDestroy reports whether the plan is that of `terraform destroy`. It needs [Deletion.AllowedInDestroy].
func (c *Change) IsInDestroy() bool { return c.waived }

// waiveInDestroy implements [Deletion.AllowedInDestroy]. The CLI does not name its command, but
// refreshes for a destroy in another process. A plan with -refresh=false looks the same.
func (r *Resource) waiveInDestroy(ctx context.Context, c *Change, private tfbase.PrivateWriter) {
	if !r.Kind.Deletion.AllowedInDestroy || !r.Ready() {
		return
	}
	c.waived = !r.Data.IsManaged(r.Kind.describe(c.State))
	privateAllowed.SetOrDrop(ctx, private, c.waived, c.Diags)
}

// hasChecks reports whether there is anything to check.
func (d *Deletion) hasChecks() bool {
	return d.Refuse != nil || d.Warn != nil || d.Affects != nil || d.UsedBy != nil || d.Options != nil
}

// allows reports whether the object's attributes turn [Deletion.Refuse] off.
func (d *Deletion) allows(object settings.Document) bool {
	return settings.IsTrue(object.Values[d.AllowedBy])
}

// Current returns the object of the State as PVE has it, including keys that no setting reads. It
// returns nil if the object no longer exists.
func (c *Change) Current(ctx context.Context) (proxmox.Object, error) {
	if c.found != nil {
		return c.found, nil
	}
	found, _, err := c.kind.find(ctx, c.Client, c.State, true)
	return found, err
}

// checkDeletion runs the plan's checks of an object that is destroyed or replaced.
func (k *Kind) checkDeletion(ctx context.Context, c *Change) {
	ctx = proxmox.WithoutPlanned(ctx) // The planned object is the successor.
	allowed := c.waived || k.Deletion.allows(c.Plan) || !c.Plan.Exists() && k.Deletion.allows(c.State)
	if k.Deletion.Refuse != nil && !allowed {
		k.Deletion.Refuse(ctx, c)
	}
	c.users = &shownUsers{Of: k.id(c.State), Recreated: k.id(c.Plan) == k.id(c.State)}
	k.warnOfLosses(ctx, c)
	if k.Deletion.Affects != nil && !c.Diags.HasError() {
		k.Deletion.Affects(ctx, c)
	}
	// In a destroy, the objects that use this one are usually destroyed first, in the same run.
	if k.Deletion.UsedBy == nil || !c.Plan.Exists() {
		return
	}
	users, err := k.Deletion.UsedBy(ctx, c)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check what uses "+k.describe(c.State), err)
	if len(users) == 0 {
		return
	}
	remedy := createFirst
	if k.id(c.Plan) == k.id(c.State) {
		remedy = "The replacement has the same name, so create_before_destroy cannot help. Either give the replacement another name and " +
			"set create_before_destroy, or replace the dependent resources in the same run (add replace_triggered_by to them)."
	}
	summary := "The apply may fail to replace " + k.withArticle() + " that is in use"
	if k.Deletion.Breaks != "" {
		summary = "Replacing " + k.withArticle() + " that is in use interrupts its users"
	}
	c.Diags.AddWarning(summary, fmt.Sprintf("%s\n\nThe %s is used by %s. Without create_before_destroy, Terraform would delete it before updating the resources that depend on it. %s",
		cmp.Or(k.Deletion.Remedy, remedy), k.describe(c.State), JoinNames(users), cmp.Or(k.Deletion.Breaks, "Proxmox VE refuses to delete it while it is in use.")))
}

const createFirst = "Add this to the resource if it is missing, so that dependent resources switch to the replacement first:\n  " +
	"lifecycle { create_before_destroy = true }"

// mayDelete checks right before the request that the object may be deleted, and adds an error if
// not.
func (k *Kind) mayDelete(ctx context.Context, c *Change, private tfbase.PrivateReader) bool {
	k.checkLateUsers(ctx, c, private)
	allowed := privateAllowed.Get(ctx, private, c.Diags)
	if k.Deletion.Refuse != nil && !allowed && !k.Deletion.allows(c.State) {
		k.Deletion.Refuse(ctx, c)
	}
	k.repeatLosses(ctx, c, private)
	return !c.Diags.HasError()
}

// addDeleteError reports a deletion that PVE rejected, and names the objects that use this one.
func (k *Kind) addDeleteError(ctx context.Context, client *proxmox.Client, state settings.Document, refusal error, diags *diag.Diagnostics) {
	action := "delete " + k.describe(state)
	if refusal != nil && k.Deletion.UsedBy != nil && k.Deletion.Breaks == "" && !apierrors.IsPermission(refusal) && !apierrors.IsLostResponse(refusal) {
		users, _ := k.Deletion.UsedBy(ctx, &Change{Client: client, State: state, Diags: diags, Deletes: true, kind: k})
		if len(users) > 0 {
			diags.AddError("Cannot "+action+": it is in use",
				fmt.Sprintf("It is used by %s. To destroy it, first remove the objects that use it. To rename or replace it: %s\n\n%v",
					JoinNames(users), cmp.Or(k.Deletion.Remedy, createFirst), refusal))
			return
		}
	}
	explain.AddError(diags, action, refusal)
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
