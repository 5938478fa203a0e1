package guestplan

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
)

// arrivals are the guests that the run creates or finishes, and that do not replace one at their own address.
type arrivals struct {
	mu  sync.Mutex
	all []arrival
}

type arrival struct {
	kind *guests.Kind
	// name is "" if it is unknown.
	name  string
	isNew bool
}

func (d *Draft) announceArrival() {
	if d.Creates() && (d.Predecessor == 0 || d.Tainted != 0) || d.Unfinished() {
		run := runfacts.Of[arrivals](d.Client.Facts)
		run.mu.Lock()
		defer run.mu.Unlock()
		run.all = append(run.all, arrival{d.Kind, d.Plan.Text(d.Kind.NameAttribute), d.Creates()})
	}
}

// planRemoval tells the destroy of a guest that has left the configuration which successors it has to wait for. It also warns
// of those that an earlier apply has kept it for, unless the plan destroys them too.
func planRemoval(ctx context.Context, r *guests.Resource, state settings.Document, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	if r.Data.Command.Destroys || guests.PrivateInDestroy.Get(ctx, req.Private, diags) {
		return
	}
	keptFor := guests.PrivateKeptFor.Get(ctx, req.Private, diags)
	guests.PrivateRemoved.Set(ctx, resp.Private, expectedSuccessors(ctx, r, state, keptFor), diags)

	keptFor = slices.DeleteFunc(keptFor, func(s guests.Successor) bool { return s.VMID == 0 })
	keptFor = tfbase.Staying(ctx, r.Data, keptFor, func(s guests.Successor) []tfbase.ResourceID { return []tfbase.ResourceID{tfbase.GuestID(s.VMID)} })
	guests.SaveKeptFor(ctx, resp.Private, keptFor, diags)
	for _, successor := range keptFor {
		if _, exists, err := r.Data.Client.View.Guest(ctx, successor.VMID); exists || err != nil {
			diags.AddWarning("An old guest is kept until its successor is ready",
				fmt.Sprintf("The apply destroys %s only if %s runs and passes its checks, which it has not done yet.", r.Kind.Describe(state), successor.Describe(r.Kind)))
		}
	}
}

// expectedSuccessors returns the names of the arrivals that the guest was kept for before, and of the new ones that replace it
// with create_before_destroy under another key. One with its own name rules out the others.
func expectedSuccessors(ctx context.Context, r *guests.Resource, state settings.Document, keptFor []guests.Successor) []string {
	name, files, names := state.Text(r.Kind.NameAttribute), r.Data.Files(), []string{}
	if !state.Provisioned() || len(keptFor) == 0 && !files.MayCreateFirst("proxmox_"+r.Name, map[string]string{r.Kind.NameAttribute: name}) {
		return names
	}
	tfbase.AwaitOtherPlans(ctx, r.Data)
	run := runfacts.Of[arrivals](r.Data.Facts)
	run.mu.Lock()
	all := slices.Clone(run.all)
	run.mu.Unlock()
	for _, each := range all {
		wasAwaited := slices.ContainsFunc(keptFor, func(s guests.Successor) bool { return s.Name == each.name })
		if _, succeeds := files.Succeeds("proxmox_"+r.Name, name, each.name); each.kind == r.Kind && (wasAwaited || each.isNew && succeeds) {
			names = append(names, each.name)
		}
	}
	if slices.Contains(names, name) {
		return []string{name}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
