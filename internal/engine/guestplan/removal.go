package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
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
	// givenUp has the deleted successors that no plan had created again when their kept guest was planned, with that guest.
	givenUp runfacts.Map[guestName, string]
)

// announceToKept tells [planRemoval] what the run does with a guest, and rejects a plan in which that comes too late.
func (d *Draft) announceToKept() {
	if d.Client == nil {
		return
	}
	guest := guestName{d.Kind, d.Plan.Text(d.Kind.NameAttribute)}
	if d.Creates() || len(d.Replaces) > 0 {
		plannedCreates.Add(d.Client.Facts, guest)
	}
	if kept, isLate := givenUp.Get(d.Client.Facts, guest); isLate && d.Creates() {
		d.Diags.AddError("Cannot destroy "+kept+": its successor has to be created first",
			fmt.Sprintf("The old guest is kept until the new %s %q is ready. That was deleted, and Terraform has planned it again too late to hold the destroy back. "+
				"Create it with `terraform apply -target=<address of the new guest>`, and then apply again.", d.Kind, guest.name))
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
	if wasCreatedSince := planned.VMID != 0 && (recorded.VMID == 0 || isDeleted(ctx, r, recorded)); wasCreatedSince && recorded.Name != "" {
		recorded.VMID, recorded.UID, recorded.IsUnchecked = planned.VMID, planned.UID, true
	}
	return recorded, isPlanned
}

// isDeleted reports whether a successor has been created, and is certainly gone.
func isDeleted(ctx context.Context, r *guests.Resource, successor guests.Successor) bool {
	if successor.VMID == 0 {
		return false
	}
	found, err := r.Data.Client.Inspect(ctx, proxmox.Guest{Kind: r.Kind.Kind, VMID: successor.VMID, UID: successor.UID})
	return err == nil && found.Ownership.Lost()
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
		name, isGone := guestName{r.Kind, successor.Name}, isDeleted(ctx, r, successor)
		if isGone && !isPlanned {
			givenUp.Put(r.Data.Facts, name, r.Kind.Describe(state))
		}
		isCreated := plannedCreates.Has(r.Data.Facts, name)
		if isCreated {
			created = append(created, successor.Name)
		}
		keptFor = append(keptFor, successor)
		if isCreated || !isGone {
			diags.AddWarning("An old guest is kept until its successor is ready",
				fmt.Sprintf("The apply destroys %s only if %s runs and passes its checks, which no apply has seen yet.", r.Kind.Describe(state), successor.Describe(r.Kind)))
		}
	}
	guests.PrivateRemoved.Set(ctx, resp.Private, created, diags)
	guests.SaveKeptFor(ctx, resp.Private, keptFor, diags)
}
