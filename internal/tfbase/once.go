package tfbase

import (
	"context"

	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// firstPlans has the plan that came first to each topic of [OnceInPlans].
var firstPlans runfacts.Map[string, handover.Resource]

// OnceInPlans calls do for the first resource whose plan comes to a topic in the run. It calls it again when that resource is
// planned again, because with -minimal-refresh the CLI discards the earlier plan and its warnings.
func OnceInPlans(ctx context.Context, facts *runfacts.Store, topic string, do func()) {
	resource := handover.PlanOf(ctx).Resource
	if first, isNew := firstPlans.Claim(facts, topic, resource); isNew || first.Is(resource) {
		do()
	}
}

// PlansDestroy reports whether a plan that deletes a resource is that of `terraform destroy`. If the command is not known, any plan
// without a refresh counts as one, because the CLI refreshes for a destroy in another process.
func (d *ProviderData) PlansDestroy(ctx context.Context) bool {
	if d.Command.Destroys {
		return true
	}
	return d.Command.ID == "" && !handover.PlanOf(ctx).Refreshed
}
