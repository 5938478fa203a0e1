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
	// plannedWaits has the wait_for of each guest that the run has planned.
	plannedWaits runfacts.Map[guestName, string]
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
	plannedWaits.Put(d.Client.Facts, guest, d.Plan.WaitFor())
}

// planRemoval tells the destroy of a guest that has left the configuration what becomes of the successors that an earlier
// apply has kept it for, and warns of those that stay.
func planRemoval(ctx context.Context, r *guests.Resource, state settings.Document, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags, facts := &resp.Diagnostics, r.Data.Client.Facts
	if r.Data.Command.Destroys || guests.PrivateInDestroy.Get(ctx, req.Private, diags) {
		return
	}
	var keptFor []guests.Successor
	created := []string{}
	for _, successor := range guests.PrivateKeptFor.Get(ctx, req.Private, diags) {
		name := guestName{r.Kind, successor.Name}
		isPlanned := tfbase.AwaitOtherPlans(ctx, r.Data, func() bool {
			waitFor, isSeen := plannedWaits.Get(facts, name)
			successor.WaitFor = cmp.Or(waitFor, successor.WaitFor)
			return isSeen
		})
		if !isPlanned && r.Data.IsDestroyed("guest", strconv.Itoa(successor.VMID)) {
			continue
		}
		isCreated := plannedCreates.Has(facts, name)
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
