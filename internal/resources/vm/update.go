package vm

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// Update changes the VM in place, reinstalls it, or finishes one that an earlier run left incomplete.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	saved := vmmodel.PrivateSeed.Get(ctx, req.Private, &resp.Diagnostics)
	begun := guestapply.BeginUpdate(ctx, &r.Resource, req, resp)
	if begun == nil {
		return
	}
	a := newApply(begun)
	a.seed.load(ctx, saved)
	r.Data.Run().RecordApplying()

	var outcome guestapply.Outcome
	if a.Decided.Rebuild.Runs() {
		outcome = a.rebuild(ctx)
	} else {
		outcome.IsFinished = a.Run(ctx, a.update)
	}
	a.Services.SyncReplicas(ctx)
	if outcome.IsFinished {
		cleanUp, cancel := a.Deadline.Afterwards(ctx)
		defer cancel()
		a.seed.dropOutdated(cleanUp)
	} else if !a.Unprovisioned && !outcome.IsOpen && !a.Deadline.HasLeftTask() {
		a.seed.deleteRejected(ctx)
	}
	a.saveUpdate(ctx, outcome)
}

// update applies the plan to the VM, and finishes one that an earlier run left incomplete.
func (a *vmApply) update(ctx context.Context) error {
	if err := a.checkAttachedFree(ctx); err != nil {
		return err
	}
	if a.Unprovisioned {
		if err := a.Creation.Resume(ctx); err != nil {
			return err
		}
	}
	if err := a.Prepare(ctx); err != nil {
		return err
	}
	switch {
	case a.Decided.StopsToMove:
		if err := a.ChangeStopped(ctx, a.configure); err != nil {
			return err
		}
	case a.Unprovisioned:
		return a.finish(ctx)
	default:
		if err := a.configure(ctx); err != nil {
			return err
		}
		if err := a.bringUp(ctx); err != nil {
			return err
		}
	}
	return a.wait(ctx)
}

// bringUp brings a changed VM to its planned power state, and regenerates its cloud-init drive
// unless the VM restarts.
func (a *vmApply) bringUp(ctx context.Context) error {
	restarted, err := a.BringUp(ctx)
	if err != nil || restarted {
		return err
	}
	return a.drive.regenerate(ctx)
}

// wait waits for the condition in wait_for, if the guest was started.
func (a *vmApply) wait(ctx context.Context) error {
	err := a.Readiness.Wait(ctx)
	waited, ok := errors.AsType[*guestapply.WaitError](err)
	mayNotHaveBooted := ok && waited.IsSilent && errors.Is(err, context.DeadlineExceeded)
	if mayNotHaveBooted && !isARM(a.Job, a.Latest) && isOldCPU(cpuTypeOf(a.Latest)) {
		a.Diags.AddAttributeWarning(settings.At("cpu"), "The VM's CPU type may keep it from booting",
			fmt.Sprintf("The guest agent of VM %d has not responded: check its console. %sA new type takes effect once the VM is stopped and started.", a.Guest.VMID, cpuAdvice(a.Job, a.Latest)))
	}
	return err
}

// saveUpdate writes the result of an update to the state, also after an error.
func (a *vmApply) saveUpdate(ctx context.Context, outcome guestapply.Outcome) {
	if a.Diags.HasError() {
		a.seed.forgetUploadTime()
		a.SaveFailed(ctx, a.seed.saveSwapped)
		a.seed.savePrivate(ctx)
		return
	}
	if outcome.IsOpen && a.Latest != nil { // The next plan may have no refresh.
		saveReinstallPrivate(ctx, a.Private, a.Latest, a.State, a.Diags)
	}
	a.save(ctx, outcome.IsFinished)
}

// save writes the planned and the computed values to the state.
func (a *vmApply) save(ctx context.Context, finished bool) {
	state := a.Result(ctx, finished)
	a.seed.saveTo(ctx, state)
	a.saveInherited(state)
	guestapply.SetIfUnknown(state, "status", shownStatus(a.Power.Status(), state))
	a.Save(ctx, state)
	a.seed.forgetRevokedKeys(ctx, state)
	a.seed.savePrivate(ctx)
}
