package container

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// undoReinstall restores the old container, and applies the rest of the plan as in any update. A container that
// the plan showed as stopped is changed before it starts, and starts even if a change fails.
func (a *containerApply) undoReinstall(ctx context.Context) error {
	holders, err := ctreinstall.Holders(ctx, a.Client, a.Guest)
	if err != nil {
		return err
	}
	if err := a.takeBackVolumes(ctx, holders); err != nil {
		return err
	}
	mayStart := guests.MayRun(a.Plan)
	if len(holders) > 0 && holders[0].Backup.OldProgress != "" { // The container was unfinished before its restore.
		if err := a.finishUndo(ctx, holders, mayStart); err != nil {
			return err
		}
		return a.change(ctx)
	}
	a.RecordProvisioned()
	if guests.WasSeenUp(a.State) {
		if err := a.finishUndo(ctx, holders, mayStart); err != nil {
			return err
		}
		return a.change(ctx)
	}
	if err = a.Prepare(ctx); err == nil {
		err = a.configure(ctx)
	}
	if err != nil {
		ctx, cancel := a.Deadline.Afterwards(ctx)
		defer cancel()
		return errors.Join(err, a.finishUndo(ctx, holders, mayStart))
	}
	if err := a.finishUndo(ctx, holders, mayStart); err != nil {
		return err
	}
	if _, err := a.BringUp(ctx); err != nil {
		return err
	}
	return a.Readiness.Wait(ctx)
}

// takeBackVolumes gives the old container its volumes back.
func (a *containerApply) takeBackVolumes(ctx context.Context, holders []ctreinstall.Holder) error {
	for _, holder := range holders {
		warnings, err := ctreinstall.BeginUndo(ctx, a.Client, a.Guest, holder, a.Power.DiscardOptions(ctx))
		for _, warning := range warnings {
			operation := holder.Operation()
			a.Diags.AddWarning("The "+operation+" was undone with warnings", ctmodel.Kind.Describe(a.State)+": "+warning+".")
		}
		if err != nil {
			return err
		}
	}
	a.Creation.ForgetTask()
	a.Permission.Take() // Its configuration lacks the volumes that have come back.
	return nil
}

// finishUndo starts the container if it was running before the reinstall and mayStart is set, and destroys its holders.
func (a *containerApply) finishUndo(ctx context.Context, holders []ctreinstall.Holder, mayStart bool) error {
	for _, holder := range holders {
		if err := ctreinstall.FinishUndo(ctx, a.Client, a.Guest, holder, mayStart, a.Power.DiscardOptions(ctx)); err != nil {
			return err
		}
		if mayStart && holder.WasRunning {
			a.Power.Record(lifecycle.PowerRunning)
		}
	}
	return nil
}
