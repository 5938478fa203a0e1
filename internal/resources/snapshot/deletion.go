package snapshot

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkReplacement checks the deletion of a snapshot that gets another name or guest. [Resource.checkName] does
// that for a replacement under the same name.
func (r *Resource) checkReplacement(ctx context.Context, req resource.ModifyPlanRequest, diags *diag.Diagnostics) {
	plan, state := tfbase.Get[model](ctx, req.Plan, diags), tfbase.Get[model](ctx, req.State, diags)
	if plan.VMID.Equal(state.VMID) && plan.Name.Equal(state.Name) {
		return
	}
	r.warnOfEarlierUpdate(plan, diags) // The CLI hides the warnings of a replacement's second plan.
	// A successor that is taken first makes the old snapshot an older one, and the CLI does not tell the order.
	err := r.checkDeletion(ctx, state, diags)
	if !errors.Is(err, volumes.ErrNewestTPMSnapshot) || !plan.VMID.Equal(state.VMID) {
		addDeletionError(diags, state.Name.ValueString(), err)
	}
}

// checkDeletion applies [checkDeletable] to the snapshot of a state.
func (r *Resource) checkDeletion(ctx context.Context, state model, diags *diag.Diagnostics) error {
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	if config, _, exists, _ := state.findCached(ctx, r.Data.Client); exists { // The deletion reports any error.
		return checkDeletable(ctx, r.Data.Client, config, state.Name.ValueString(), diags)
	}
	return nil
}

// checkDeletable returns an error if PVE would reject a deletion, or if it would reach a volume of another guest.
func checkDeletable(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, name string, diags *diag.Diagnostics) error {
	foreign, err := volumes.CheckSnapshotVolumes(ctx, client, config, name, volumes.SnapshotDeletion)
	for _, volid := range foreign {
		clustercheck.WarnUnseenUsers(ctx, client, volid, "deleting the snapshot can corrupt its data", diags)
	}
	return err
}

func addDeletionError(diags *diag.Diagnostics, name string, err error, more ...string) {
	explain.AddError(diags, "delete the snapshot "+name, err, more...)
}
