package tfbase

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// PVE deletes a guest's firewall, ACL entries, snapshots and HA rule memberships with the guest. If
// the new guest has the same VMID, the configuration of those resources does not change, and the
// CLI would skip them. However, it plans and applies a guest before its dependents, in the same
// provider process. So the guest records its replacement, once when it is planned and again in the
// process that destroys it, and its dependents plan an update that restores them.
//
// They plan an update rather than a replacement so that nothing is destroyed ahead of a guest whose
// creation fails, as it does with a fixed VMID and create_before_destroy.

// Reapply is the attribute through which a dependent plans that update. It is always null in the
// state.
const Reapply = "reapply"

// ReapplyAttribute returns the schema of [Reapply].
func ReapplyAttribute() schema.Attribute {
	return computed.Bool("Triggers an update that no other attribute shows: the plan then has `(known after apply)`. If a guest that this resource refers to may be replaced, " +
		"the update restores what Proxmox VE deletes together with the old guest. It may also only record what is configured: the options after an import, or firewall rules that were added by hand. Always null in the state.")
}

// IsReplaced reports whether this run replaces or destroys any of the guests. It makes no API call.
func (b *ResourceBase) IsReplaced(vmids ...int) bool {
	return b.Ready() && slices.ContainsFunc(vmids, func(vmid int) bool { return b.Data.Run().Guest(vmid).IsReplaced })
}

// AddDeferredWarnings adds the warnings saved by [run.Deferred.Add]. Call it when planning a
// resource that has a prior state.
func (b *ResourceBase) AddDeferredWarnings(ctx context.Context, diags *diag.Diagnostics) {
	if !b.Ready() {
		return
	}
	for _, data := range []*ProviderData{b.Data, b.Data.Templates} {
		if data != nil {
			diags.Append(data.Deferred().Take(handover.PlanOf(ctx).Resource)...)
		}
	}
}
