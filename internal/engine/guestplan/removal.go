package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
)

// guestName is what a guest that was kept for a successor knows it by, also if that is replaced.
type guestName struct {
	kind *guests.Kind
	name string
}

var (
	// plannedGuests has the guests that the run has planned, with the identity of their state.
	plannedGuests runfacts.Map[guestName, guests.Successor]
	// plannedCreates has the guests that the run creates.
	plannedCreates runfacts.Set[guestName]
)

// announceToKept tells [planRemoval] what the run does with a guest.
func (d *Draft) announceToKept() {
	if d.Client == nil {
		return
	}
	guest := guestName{d.Kind, d.Plan.Text(d.Kind.NameAttribute)}
	if d.Creates() || len(d.Replaces) > 0 {
		plannedCreates.Add(d.Client.Facts, guest)
	}
	plannedGuests.Put(d.Client.Facts, guest, guests.Successor{VMID: d.State.VMID(), UID: d.State.UID(), WaitFor: d.Plan.WaitFor()})
}

// asPlanned returns a recorded successor with what the plan of a guest with its name shows, and whether there is such a plan.
func asPlanned(ctx context.Context, r *guests.Resource, recorded guests.Successor) (_ guests.Successor, isPlanned bool) {
	var planned guests.Successor
	tfbase.AwaitOtherPlans(ctx, r.Data, func() bool {
		planned, isPlanned = plannedGuests.Get(r.Data.Facts, guestName{r.Kind, recorded.Name})
		return isPlanned
	})
	recorded.WaitFor = cmp.Or(planned.WaitFor, recorded.WaitFor)
	if wasCreatedSince := recorded.VMID == 0 && planned.VMID != 0; wasCreatedSince && recorded.Name != "" {
		recorded.VMID, recorded.UID, recorded.IsUnchecked = planned.VMID, planned.UID, true
	}
	return recorded, isPlanned
}

// planRemoval tells the destroy of a guest that has left the configuration what becomes of the successors that an earlier
// apply has kept it for, and warns of those that stay.
func planRemoval(ctx context.Context, r *guests.Resource, state settings.Document, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	if r.Data.Command.Destroys || guests.PrivateInDestroy.Get(ctx, req.Private, diags) {
		return
	}
	var keptFor []guests.Successor
	created := []string{}
	for _, recorded := range guests.PrivateKeptFor.Get(ctx, req.Private, diags) {
		successor, isPlanned := asPlanned(ctx, r, recorded)
		if !isPlanned && r.Data.IsDestroyed("guest", strconv.Itoa(successor.VMID)) {
			continue
		}
		isCreated := plannedCreates.Has(r.Data.Facts, guestName{r.Kind, successor.Name})
		if isCreated {
			created = append(created, successor.Name)
		}
		keptFor = append(keptFor, successor)
		_, exists, err := r.Data.Client.View.Guest(ctx, successor.VMID)
		if isGone := successor.VMID != 0 && !exists && err == nil; isCreated || !isGone {
			diags.AddWarning("An old guest is kept until its successor is ready",
				fmt.Sprintf("The apply destroys %s only if %s runs and passes its checks, which no apply has seen yet.", r.Kind.Describe(state), successor.Describe(r.Kind)))
		}
	}
	guests.PrivateRemoved.Set(ctx, resp.Private, created, diags)
	guests.SaveKeptFor(ctx, resp.Private, keptFor, diags)
}
