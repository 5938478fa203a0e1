package tfbase

import (
	"context"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/runfacts"
)

// A plan does not warn of what it destroys itself, so the plan of a destroy has to know of the others.
// Terraform and OpenTofu order them in three ways:
//
//   - In `terraform destroy`, a resource is planned after those that depend on it.
//   - Blocks that were removed from the configuration, and resources that do not depend on each other, are planned at
//     the same time, so a warning states its condition.
//   - An instance that a count or for_each drops is planned before its dependents, which wait for it.
//     The provider has not been told of them yet, not even whether they are in this state.

// ResourceID identifies a resource by its type, without the provider's prefix, and its import ID.
type ResourceID struct{ Type, ID string }

// GuestID identifies the resource of a VM, template or container.
func GuestID(vmid int) ResourceID { return ResourceID{"guest", strconv.Itoa(vmid)} }

// destroyed has the resources that the plan destroys.
var destroyed runfacts.Set[ResourceID]

// AnnounceDestroyed records that the plan destroys a resource.
func (b *ResourceBase) AnnounceDestroyed(resourceType, id string) {
	if b.Ready() {
		destroyed.Add(b.Data.Facts, ResourceID{resourceType, id})
	}
}

// IsDestroyed reports whether the plans so far destroy a resource.
func (d *ProviderData) IsDestroyed(resourceType, id string) bool {
	return destroyed.Has(d.Facts, ResourceID{resourceType, id})
}

// A plan waits for those that the CLI makes beside it in steps that add up to a second.
const (
	planWaitSteps = 50
	planWaitStep  = 20 * time.Millisecond
)

// planWaitTimedOut ends the waiting for the rest of the run, so that a large plan is delayed only once.
var planWaitTimedOut runfacts.Flag

// AwaitOtherPlans gives the plans that the CLI makes beside this one the time to lift a refusal, and reports whether
// they have. They may come too late, so use it only where the change is otherwise prevented.
func AwaitOtherPlans(ctx context.Context, d *ProviderData, isAllowed func() bool) bool {
	for step := 0; !isAllowed(); step++ {
		if step == planWaitSteps {
			planWaitTimedOut.Set(d.Facts)
		}
		if planWaitTimedOut.IsSet(d.Facts) || ctx.Err() != nil {
			return false
		}
		time.Sleep(planWaitStep)
	}
	return true
}
