package container

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// Update changes the container in place, reinstalls or restores it, or resumes an unfinished run.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	begun := guestapply.BeginUpdate(ctx, &r.resourceFor(req.State.Raw).Resource, req, resp)
	if begun == nil {
		return
	}
	a := newApply(begun)
	a.setup.allowTime()
	if a.Decided.Rebuild.Exchanges() && a.Decided.Rebuild.Backup == "" {
		a.Inheritance.Renew(ctmodel.KeysFromTemplate(a.State.Text("template")))
	}
	a.recordInstalledKeys(ctx, req.Private)
	finished := a.run(ctx)
	a.Services.SyncReplicas(ctx)
	if a.Diags.HasError() {
		a.SaveFailed(ctx, a.NextBoot.StaleSaver(), a.setup.saveScript)
		return
	}
	a.Save(ctx, a.Result(ctx, finished))
}

// run runs the operation that the plan has decided on, and reports whether the container is finished.
func (a *containerApply) run(ctx context.Context) bool {
	rebuild := a.Decided.Rebuild
	if a.Unprovisioned && (!settings.IsNull(a.Plan.Values["reinstall"]) || rebuild.Restores()) {
		ctreinstall.RecordACLRestored(a.Client, a.Guest.VMID)
	}
	switch {
	case rebuild.Returns():
		return a.Run(ctx, a.undoReinstall)
	case rebuild.Runs():
		return a.RunRebuild(ctx, containerRebuild{a}).IsFinished
	}
	return a.Run(ctx, a.update)
}

// update changes a container whose plan has no rebuild.
func (a *containerApply) update(ctx context.Context) error {
	if !a.Unprovisioned {
		return a.change(ctx)
	}
	switch holders, err := ctreinstall.Holders(ctx, a.Client, a.Guest); {
	case err != nil:
		return err
	case len(holders) > 0:
		return guests.NewChangedError([]string{"it has an unfinished " + holders[0].Operation() + ", which the plan did not show"})
	}
	return a.change(ctx)
}

// change applies the plan to the container. It also finishes one that an earlier run has created, or has stopped for a
// change.
func (a *containerApply) change(ctx context.Context) (err error) {
	isNew := false
	if a.Unprovisioned {
		if err := a.Creation.Resume(ctx); err != nil {
			return err
		}
		if isNew, err = a.setup.resume(ctx); err != nil {
			return err
		}
	}
	if err := a.Prepare(ctx); err != nil {
		return err
	}
	switch {
	case a.Decided.StopsToMove && !isNew:
		if err := a.ChangeStopped(ctx, a.configure); err != nil {
			return err
		}
	case a.Unprovisioned:
		return a.finish(ctx)
	default:
		if err := a.configure(ctx); err != nil {
			return err
		}
		if _, err := a.BringUp(ctx); err != nil {
			return err
		}
	}
	return a.Readiness.Wait(ctx)
}
