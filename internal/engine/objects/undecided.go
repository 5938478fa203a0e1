package objects

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// renewedObjects has the objects that this run plans to create or to replace, by their names in messages.
var renewedObjects runfacts.Set[string]

func (r *Resource) recordRenewed(c *Change) {
	switch {
	case !r.Ready():
	case c.Deletes:
		renewedObjects.Add(r.Data.Facts, r.Kind.describe(c.State))
	case !c.State.Exists():
		renewedObjects.Add(r.Data.Facts, r.Kind.describe(c.Plan))
	}
}

// ownerOf returns the [Kind.Owner] of an object, or "".
func (k *Kind) ownerOf(object settings.Document) string {
	if k.Owner == nil {
		return ""
	}
	return k.Owner(object)
}

// goesAnyway reports whether PVE deletes the object, or a part of it, with a guest or an owner that the run replaces.
func (r *Resource) goesAnyway(state settings.Document) bool {
	owner := r.Kind.ownerOf(state)
	hasReplacedOwner := owner != "" && r.Ready() && renewedObjects.Has(r.Data.Facts, owner)
	return hasReplacedOwner || r.hasReplacedGuest(state)
}

// mayHaveLostOwner reports whether the values that were unknown may come from something that the apply has replaced, and
// that took the object along, such as a token or a pool. That may have happened in the process of another provider block.
func (r *Resource) mayHaveLostOwner(ctx context.Context) bool {
	return r.Kind.Owner != nil && handover.UndecidedOf(ctx).Was()
}

// planUndecided is [tfbase.PlanUndecided] for an object.
func (r *Resource) planUndecided(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse, state settings.Document) bool {
	if r.Kind.IsReplacedIfUnknown {
		tfbase.WarnOfUnknownReplacement(req, resp)
		return false
	}
	if !tfbase.PlanUndecided(ctx, r, req, resp, tfbase.Stake{HasData: r.Kind.HasData, GoesAnyway: r.goesAnyway(state)}) {
		return false
	}
	if r.Kind.Owner != nil {
		handover.PlanOf(ctx).Promise = &handover.Promise{Thing: restored(run.ResourceID{Type: r.Kind.Name, ID: r.Kind.id(state)}), Content: []byte("true")}
	}
	return true
}

func restored(id run.ResourceID) claim.Thing { return claim.Named("restored "+id.Type, id.ID) }

// WillBeRestored reports whether the apply writes an object with a [Kind.Owner] again, or its successor, so that its
// deletion with what it refers to is no loss.
func WillBeRestored(ctx context.Context, id run.ResourceID) bool {
	return handover.PromiseFor(ctx, restored(id)) != nil
}
