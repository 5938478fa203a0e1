package vm

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// Update changes the VM in place, reinstalls it, or finishes one that an earlier run left incomplete.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	saved := vmmodel.PrivateSeed.Get(ctx, req.Private, &resp.Diagnostics)
	begun := guestapply.BeginUpdate(ctx, &r.Resource, req, resp)
	if begun == nil {
		return
	}
	a := newApply(begun)
	a.seed.saved = saved
	r.Data.Run().RecordApplying()

	var finished bool
	if a.Decided.RunsReinstall {
		a.DiskSwap.IgnoresRoom = slices.Contains(r.Data.IgnoredChecks, forecast.Storage)
		finished = a.runReinstall(ctx)
	} else {
		finished = a.runUpdate(ctx, a.change)
	}

	a.Replicas.Sync(ctx)
	if finished {
		cleanUp, cancel := a.Afterwards(ctx)
		defer cancel()
		a.seed.dropOutdated(cleanUp)
	}
	a.saveUpdate(ctx, finished)
}

// runUpdate runs an operation on the VM. An incomplete VM is finished instead.
func (a *vmApply) runUpdate(ctx context.Context, operation func(context.Context) error) (finished bool) {
	return a.Run(ctx, func(ctx context.Context) error {
		if err := a.checkAttachedFree(ctx); err != nil {
			return err
		}
		if a.Unprovisioned {
			return a.resume(ctx)
		}
		return operation(ctx)
	})
}

// runReinstall reinstalls or restores the VM, and records the old disks that are left for a later run.
func (a *vmApply) runReinstall(ctx context.Context) (finished bool) {
	a.Turn.OnHalt = a.reinstall.unstageEarlier
	a.Unprovisioned = false // The end of the reinstall also marks the VM as finished.
	operation := a.reinstall.run
	if a.Decided.Restores {
		operation = (&restoreWork{reinstallWork: &a.reinstall}).run
	}
	finished = a.runUpdate(ctx, operation)
	mayLeaveOldDisks := !finished || a.reinstall.keepsOldDisks || a.Decided.OldDisks == guests.KeepOldDisks
	if mayLeaveOldDisks {
		a.reinstall.renewFingerprints(context.WithoutCancel(ctx), restoreTimeout)
	}
	return finished
}

// resume finishes a VM that an earlier run left incomplete.
func (a *vmApply) resume(ctx context.Context) error {
	if err := a.Resume(ctx); err != nil {
		return err
	}
	if err := a.Prepare(ctx); err != nil {
		return err
	}
	if a.Decided.StopsToMove {
		return a.changeStopped(ctx)
	}
	return a.finish(ctx)
}

// change applies the plan to a fully created VM.
func (a *vmApply) change(ctx context.Context) error {
	if err := a.Prepare(ctx); err != nil {
		return err
	}
	if a.Decided.StopsToMove {
		return a.changeStopped(ctx)
	}
	if err := a.configure(ctx); err != nil {
		return err
	}
	if err := a.bringUp(ctx); err != nil {
		return err
	}
	return a.wait(ctx)
}

// changeStopped applies the plan to a VM that must be stopped while its volumes move.
func (a *vmApply) changeStopped(ctx context.Context) error {
	if err := a.Power.ChangeStopped(ctx, a.configure); err != nil {
		return err
	}
	return a.wait(ctx)
}

// bringUp brings a changed VM to its planned power state, and regenerates its cloud-init drive
// unless the VM restarts.
func (a *vmApply) bringUp(ctx context.Context) error {
	restarted, err := a.Power.BringUp(ctx)
	if err != nil || restarted {
		return err
	}
	return a.drive.regenerate(ctx)
}

// awaited names what each value of wait_for waits for.
var awaited = map[string]string{
	vmsettings.WaitAgent: "the guest agent", vmsettings.WaitCloudInit: "cloud-init in the guest", guestschema.WaitAddresses: "the VM's addresses",
}

// wait waits for the condition in wait_for, if the guest was started.
func (a *vmApply) wait(ctx context.Context) error {
	err := a.Wait(ctx, awaited[a.Plan.WaitFor()])
	var waited *guestapply.WaitError
	mayNotHaveBooted := errors.As(err, &waited) && waited.IsSilent && errors.Is(err, context.DeadlineExceeded)
	if mayNotHaveBooted && !a.isARM(a.Latest) && isOldCPU(cpuTypeOf(a.Latest)) {
		a.Diags.AddAttributeWarning(settings.At("cpu"), "The VM's CPU type may keep it from booting",
			fmt.Sprintf("The guest agent of VM %d has not responded: check its console. %sA new type takes effect once the VM is stopped and started.", a.Guest.VMID, a.cpuAdvice(a.Latest)))
	}
	return err
}

// saveUpdate writes the result of an update to the state, also after an error.
func (a *vmApply) saveUpdate(ctx context.Context, finished bool) {
	if a.Diags.HasError() {
		a.SaveFailed(ctx, a.seed.saveSwapped)
		a.seed.savePrivate(ctx)
		return
	}
	if a.reinstall.keepsOldDisks && a.Latest != nil { // The next plan may have no refresh.
		saveReinstallPrivate(ctx, a.Private, a.Latest, a.State, a.Diags)
	}
	a.save(ctx, finished)
}

// save writes the planned and the computed values to the state.
func (a *vmApply) save(ctx context.Context, finished bool) {
	state := a.Result(ctx, finished)
	a.seed.saveTo(ctx, state)
	a.saveInherited(state)
	guestapply.SetIfUnknown(state, "status", shownStatus(a.Power.Status(), state))
	a.Save(ctx, state)
}
