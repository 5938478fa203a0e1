package objects

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// planReapply plans an update that restores an object whose guest or [Kind.Owner] is replaced, by marking [tfbase.Reapply] unknown.
// It reports whether restoring the object is the only change.
//
// The CLI plans again during the apply, and both plans must agree. So the attribute is also marked unknown whenever the
// Terraform configuration has an unknown value, which may turn out to equal the state. It is not marked if the
// configuration is fully known and changes another attribute.
func (r *Resource) planReapply(ctx context.Context, req resource.ModifyPlanRequest, change *Change) bool {
	if r.Kind.Guests == nil || !change.State.Exists() {
		return false
	}
	r.AddDeferredWarnings(ctx, change.Diags)
	unchanged := len(differing(change.Plan, change.State))+len(differing(change.State, change.Plan)) == 0
	reapplies := unchanged && (r.goesAnyway(change.State) || r.mayHaveLostOwner(ctx))
	if reapplies || !req.Config.Raw.IsFullyKnown() {
		change.Plan.SetUnknown(tfbase.Reapply)
	}
	return reapplies
}

// hasReplacedGuest reports whether the run replaces one of the object's [Kind.Guests].
func (r *Resource) hasReplacedGuest(state settings.Document) bool {
	return r.Kind.Guests != nil && r.IsReplaced(r.Kind.Guests(state)...)
}

// updateOrRestore updates an object, or recreates it if PVE has deleted it along with a guest.
func (r *Resource) updateOrRestore(ctx context.Context, a applier, e edit) error {
	k, managed, plan, state := r.Kind, e.managed, e.plan, e.state
	if k.Updates == PutOnly {
		_, err := a.create(ctx, managed, plan) // The same PUT request updates an entry or recreates it.
		return err
	}
	e.restores = r.hasReplacedGuest(state)
	changesGuests := k.Guests != nil && !slices.Equal(k.Guests(state), k.Guests(plan))
	if e.restores || changesGuests {
		_, there, err := k.find(ctx, a.client, plan, false)
		if err != nil {
			return err
		}
		if !there {
			_, err := a.create(ctx, managed, plan)
			return err
		}
	}
	return a.update(ctx, e)
}
