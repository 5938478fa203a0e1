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
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Deletion is what is checked before an object is deleted, whether it is destroyed or
// replaced. Each function may be nil, and finds the object in the State of its change.
type Deletion struct {
	// Refuse adds an error where the object must not be deleted. It runs in the plan, and again
	// right before the call, where there is no Plan.
	Refuse func(context.Context, *Change)
	// AllowedBy names a local flag that turns Refuse off: as planned for a replacement, as in
	// the state otherwise. "" is none.
	AllowedBy string
	// Warn adds warnings of what goes with the object. It runs in the plan.
	Warn func(context.Context, *Change)
	// UsedBy names what keeps PVE from deleting the object, such as "VNet web". The plan of a
	// replacement and the error of a failed deletion list these, with the way out.
	UsedBy func(context.Context, *Change) ([]string, error)
	// Breaks says in a sentence what happens to the users where PVE deletes the object all the
	// same; "" where it refuses.
	Breaks string
	// Remedy is the way out where create_before_destroy is none.
	Remedy string
}

// privateAllowed is set in the plan of a replacement that [Deletion.AllowedBy] allows. The
// deletion is given the old state, which may not say so.
const privateAllowed = "deletion_allowed"

// checks reports whether there is anything to check.
func (d *Deletion) checks() bool { return d.Refuse != nil || d.Warn != nil || d.UsedBy != nil }

// allows reports whether a document turns [Deletion.Refuse] off.
func (d *Deletion) allows(object settings.Document) bool {
	return settings.IsTrue(object.Values[d.AllowedBy])
}

// Current is the object of the State as PVE has it, with the keys that no setting reads; nil
// where it is gone.
func (c *Change) Current(ctx context.Context) (proxmox.Object, error) {
	if c.found != nil {
		return c.found, nil
	}
	found, _, err := c.kind.find(ctx, c.Client, c.State, true)
	return found, err
}

// checkDeletion runs the plan's checks of an object that is destroyed or replaced.
func (k *Kind) checkDeletion(ctx context.Context, c *Change) {
	allowed := k.Deletion.allows(c.Plan) || !c.Plan.Exists() && k.Deletion.allows(c.State)
	if k.Deletion.Refuse != nil && !allowed {
		k.Deletion.Refuse(ctx, c)
	}
	if k.Deletion.Warn != nil {
		k.Deletion.Warn(ctx, c)
	}
	// What uses an object that is destroyed is usually destroyed before it, in the same run.
	if k.Deletion.UsedBy == nil || !c.Plan.Exists() {
		return
	}
	users, err := k.Deletion.UsedBy(ctx, c)
	explain.AddWarning(c.Diags, "check what uses "+k.called(c.State), err)
	if len(users) == 0 {
		return
	}
	remedy := createFirst
	if k.id(c.Plan) == k.id(c.State) {
		remedy = "The new one has the same name, so create_before_destroy cannot help: give it another name and set create_before_destroy, " +
			"or replace what uses it in the same run (replace_triggered_by)."
	}
	outcome := cmp.Or(k.Deletion.Breaks, "Proxmox VE refuses to delete it while it is in use.")
	c.Diags.AddWarning("Replacing "+k.withArticle()+" that is in use",
		fmt.Sprintf("The %s is used by %s. Terraform deletes it before it updates what uses it. %s\n\n%s",
			k.called(c.State), Listed(users), outcome, cmp.Or(k.Deletion.Remedy, remedy)))
}

const createFirst = "Unless it is set already, add this to the resource, so that its users move to the new one first:\n  lifecycle { create_before_destroy = true }"

// mayDelete checks right before the call that the object may be deleted, and adds the error.
func (k *Kind) mayDelete(ctx context.Context, client *proxmox.Client, state settings.Document, found proxmox.Object, diags *diag.Diagnostics) bool {
	if k.Deletion.Refuse != nil && !k.Deletion.allows(state) {
		k.Deletion.Refuse(ctx, &Change{Client: client, State: state, Diags: diags, Deletes: true, kind: k, found: found})
	}
	return !diags.HasError()
}

// addDeleteError explains a deletion that PVE has refused, by the object's users where it has any.
func (k *Kind) addDeleteError(ctx context.Context, client *proxmox.Client, state settings.Document, refusal error, diags *diag.Diagnostics) {
	action := "delete " + k.called(state)
	if refusal != nil && k.Deletion.UsedBy != nil && k.Deletion.Breaks == "" && !apierrors.IsPermission(refusal) && !apierrors.IsLostAnswer(refusal) {
		users, _ := k.Deletion.UsedBy(ctx, &Change{Client: client, State: state, Diags: diags, Deletes: true, kind: k})
		if len(users) > 0 {
			diags.AddError("Cannot "+action+": it is in use",
				fmt.Sprintf("%v\n\nIt is used by %s. To destroy it, remove these first. To rename or replace it: %s",
					refusal, Listed(users), cmp.Or(k.Deletion.Remedy, createFirst)))
			return
		}
	}
	explain.AddError(diags, action, refusal)
}

// mostListed is how many names a message lists.
const mostListed = 20

// Listed joins names for a message, and counts those that would make it too long.
func Listed(names []string) string {
	if len(names) > mostListed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:mostListed], ", "), len(names)-mostListed)
	}
	return strings.Join(names, ", ")
}
