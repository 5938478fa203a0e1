package tfbase

import (
	"context"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/runfacts"
)

// A plan does not warn of what it destroys itself, so the plan of a destroy has to know of the others.
// Terraform and OpenTofu order them in three ways:
//
//   - In `terraform destroy`, and for blocks that were removed from the configuration, a resource is
//     planned after those that depend on it.
//   - Resources that do not depend on each other are planned at the same time, so [Staying] waits.
//   - An instance that a count or for_each drops is planned before its dependents, which wait for it.
//     The provider has not been told of them yet, not even whether they are in this state.

// ResourceID identifies a resource by its type, without the provider's prefix, and its import ID.
type ResourceID struct{ Type, ID string }

// GuestID identifies the resource of a VM, template or container.
func GuestID(vmid int) ResourceID { return ResourceID{"guest", strconv.Itoa(vmid)} }

// destroyed has the resources that the plan destroys.
var destroyed runfacts.Set[ResourceID]

// AnnounceDestroyed records that the plan destroys a resource. Call it before [Staying].
func (b *ResourceBase) AnnounceDestroyed(resourceType, id string) {
	if b.Ready() {
		destroyed.Add(b.Data.Facts, ResourceID{resourceType, id})
	}
}

// IsDestroyed reports whether the plans so far destroy a resource.
func (d *ProviderData) IsDestroyed(resourceType, id string) bool {
	return destroyed.Has(d.Facts, ResourceID{resourceType, id})
}

// A plan waits for the destroys that the CLI plans beside it in steps that add up to a second.
const (
	destroyWaitSteps = 50
	destroyWaitStep  = 20 * time.Millisecond
)

// destroyWaitTimedOut ends the waiting for the rest of the run, so that a large plan is delayed only once.
var destroyWaitTimedOut runfacts.Flag

// AwaitOtherPlans waits for the plans that the CLI makes beside this one.
func AwaitOtherPlans(ctx context.Context, d *ProviderData) {
	Staying(ctx, d, []struct{}{{}}, func(struct{}) []ResourceID { return nil })
}

// Staying returns the things that the plan does not destroy with any of their resources. It makes no API call.
func Staying[T any](ctx context.Context, d *ProviderData, things []T, resourcesOf func(T) []ResourceID) []T {
	isDestroyed := func(id ResourceID) bool { return destroyed.Has(d.Facts, id) }
	staying := slices.Clone(things)
	for step := 0; ; step++ {
		staying = slices.DeleteFunc(staying, func(thing T) bool { return slices.ContainsFunc(resourcesOf(thing), isDestroyed) })
		if step == destroyWaitSteps {
			destroyWaitTimedOut.Set(d.Facts)
		}
		if len(staying) == 0 || destroyWaitTimedOut.IsSet(d.Facts) {
			return staying
		}
		select {
		case <-ctx.Done():
			return staying
		case <-time.After(destroyWaitStep):
		}
	}
}
