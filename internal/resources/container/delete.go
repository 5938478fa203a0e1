package container

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/resources/container/ctplan"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// plannedNoHolder is set by the plan of a destroy that has found no holder. The state cannot tell: without
// a refresh, it knows nothing of a killed reinstall.
const plannedNoHolder tfbase.PlanField[bool] = "no_holder"

// planDelete looks for a holder in the lists that the plan shares, which each destroy would read again. It
// names the volumes that are deleted with one.
func (r *Resource) planDelete(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	diags := &resp.Diagnostics
	state := settings.Load(ctx, req.State, diags)
	guest := ctmodel.Kind.GuestOf(ctx, state, req.Private, diags)
	if named, err := ctreinstall.MayHaveHolder(ctx, r.Data.Client, guest); err == nil && !named {
		plannedNoHolder.Set(ctx, resp.Private, true, diags)
		if state.Provisioned() {
			return
		}
	}
	holders, err := ctreinstall.Holders(ctx, r.Data.Client, guest)
	explain.AddWarningAs(diags, "Cannot list everything that is deleted with the guest", "list the volumes that an unfinished reinstall has kept of "+ctmodel.Kind.Describe(state), err)
	ctplan.WarnOfHeld(r.Data.Client, state, holders, diags)
}

// Delete destroys the container, and then the holders left by an unfinished reinstall. It succeeds
// if the container is already gone.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	ctx, d, cancel := guestapply.BeginDelete(ctx, &r.resourceFor(req.State.Raw).Resource, req, resp)
	defer cancel()
	if d == nil {
		return
	}
	guest := ctmodel.Kind.GuestOf(ctx, d.State, req.Private, d.Diags)
	if ctmodel.IsTemplate(d.State) && !d.PrepareTemplate(ctx) {
		return
	}
	mayHaveHolder := !d.State.Provisioned()
	if !mayHaveHolder && !plannedNoHolder.Get(ctx, req.Private, d.Diags) {
		named, err := ctreinstall.MayHaveHolder(ctx, d.Client, guest)
		mayHaveHolder = named || err != nil
	}
	if !d.Destroy(ctx) {
		return
	}
	if mayHaveHolder {
		err := destroyHolders(d.Afterwards(ctx), d.Client, guest)
		explain.AddError(d.Diags, "destroy the temporary container that holds volumes of "+ctmodel.Kind.Describe(d.State), err)
	}
}

// destroyHolders destroys the containers that hold volumes of guest.
func destroyHolders(ctx context.Context, client *proxmox.Client, guest proxmox.Guest) error {
	holders, err := ctreinstall.Holders(ctx, client, guest)
	if err != nil {
		return err
	}
	for _, holder := range holders {
		if _, err := lifecycle.Destroy(ctx, client, holder.Guest, lifecycle.DestroyOptions{}); err != nil {
			return fmt.Errorf("destroy %s: %w", holder.Guest, err)
		}
	}
	return nil
}
