package vm

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/rolling"
)

// unstageIfHalted deletes the new disks of a VM that gets no turn, or has changed since the plan, so
// that it is as it was. It returns err.
// swapped is set if an earlier reinstall of the VM is unfinished, whose record has to stay.
func (a *vmApply) unstageIfHalted(ctx context.Context, err error, swapped, wasStoppedForSwap bool) error {
	changed := new(guests.ChangedError)
	isRefused := rolling.Halts(err) || errors.As(err, &changed)
	if !isRefused || swapped {
		return err
	}
	ctx = proxmox.Recovering(ctx)
	if config, unread := a.DiskSwap.ReadStaged(ctx); unread != nil || wasStoppedForSwap && !vmreinstall.HasStaged(config) {
		return errors.Join(err, unread)
	}
	a.Permission.Take()
	if left := a.unstage(ctx); left != nil || !wasStoppedForSwap {
		return errors.Join(err, left)
	}
	return errors.Join(err, a.Power.Set(ctx, lifecycle.PowerRunning))
}

// unstageEarlier deletes the new disks that a killed apply has left on a VM that now gets no turn. A
// restart would attach them beside the old ones.
func (a *vmApply) unstageEarlier(ctx context.Context) error {
	config, err := a.DiskSwap.ReadStaged(ctx)
	if err != nil {
		return err
	}
	begun, _ := vmreinstall.SwapOf(config)
	if !vmreinstall.HasStaged(config) || begun.Again || begun.Swapped(config) {
		return nil
	}
	if begun.Copies {
		if err := destroyLeftCopies(ctx, a.Client, a.Guest, false, a.Diags); err != nil {
			return err
		}
	}
	return a.unstage(ctx)
}

func (a *vmApply) unstage(ctx context.Context) error {
	if _, err := vmreinstall.DiscardStaged(ctx, a.Client, a.Guest, nil, ""); err != nil {
		return err
	}
	return a.finishSwap(ctx)
}

// goBack handles a VM that did not become ready with its new disks. It rolls the VM back if that is
// configured, and otherwise tells that the old disks are kept. It returns the apply's error.
func (a *vmApply) goBack(ctx context.Context, swap vmreinstall.Swap, cause error) error {
	a.keepsOldDisks = true
	switch {
	case a.Decided.RestoresOldDisks, swap.From == "": // The record of an earlier release does not name the old disks' slots.
		a.Diags.AddWarning("The VM's replaced disks are kept as unused disks",
			fmt.Sprintf("The replaced disks of VM %d are kept as unused disks. They are deleted once a later apply finishes the reinstall.", a.Guest.VMID))
		return cause
	case !vmmodel.RollsBack(a.Plan), !a.Decided.ReplacesVolumes, swap.Stopped, errors.Is(ctx.Err(), context.Canceled), rolling.Halts(cause):
		a.Diags.AddWarning("The VM's old disks are kept as unused disks",
			fmt.Sprintf("The old disks of VM %d are kept as unused disks. To get them back, revert the configuration and apply. They are deleted once a later apply finishes the reinstall.", a.Guest.VMID))
		return cause
	}
	a.Turn.HaltGroup("it did not become ready, and was rolled back")
	notBack, err := a.rollBack(ctx)
	return &guestapply.RolledBackError{Cause: cause, NotBack: notBack, Err: err}
}

// rollBack starts the VM with its old disks, waits until it is ready, and deletes the new ones. The
// apply has timed out, and the wait may time out too, so each part gets a timeout of its own.
func (a *vmApply) rollBack(expired context.Context) (notBack, _ error) {
	ctx, cancel := a.Afterwards(expired)
	defer cancel()
	if err := a.DiskSwap.RollBack(ctx, a.listedDisks()); err != nil {
		return nil, err
	}
	// The old system may lack what the new configuration waits for, and is the one to keep anyway.
	patience, cancel := context.WithTimeout(ctx, a.Turn.RollbackTimeout())
	defer cancel()
	waited := a.wait(patience)
	if waited == nil {
		waited = a.Turn.AwaitReady(patience)
	}
	ctx, cancel = a.Afterwards(expired)
	defer cancel()
	return waited, errors.Join(a.finishSwap(ctx), a.Turn.TagReady(ctx, a.Decided.SourceDigest))
}
