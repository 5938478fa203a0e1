package guestapply

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// SwapDisks stops a VM that has new disks staged and swaps them in. It returns the swap recorded in
// the marker. resumed is set if an earlier run started the reinstall, and so may have stopped the
// VM. The other arguments are those of [vmreinstall.SwapDisks] and [vmreinstall.SwapBack].
func (a *Apply) SwapDisks(ctx context.Context, resumed bool, additions vmreinstall.Additions, staying []string) (vmreinstall.Swap, error) {
	config, err := a.ReadStaged(ctx)
	if err != nil {
		return vmreinstall.Swap{}, err
	}
	swap, _ := vmreinstall.SwapOf(config)
	if !vmreinstall.HasStaged(config) && !a.Decided.RestoresOldDisks {
		return swap, nil
	}
	if err := vmreinstall.CheckOldDisks(config, additions); err != nil {
		return swap, err
	}
	if err := a.Turn.Take(ctx); err != nil {
		return swap, err
	}
	// The copy may have taken a long time. A VM that was stopped or fenced in the meantime is not
	// started.
	wasUp, err := vmreinstall.StopIfUp(ctx, a.Client, a.Guest, a.Permission.Take(), a.Power.Options(ctx))
	if err != nil {
		return swap, fmt.Errorf("stop the VM to attach its new disks: %w", err)
	}
	stoppedByEarlierRun := resumed && !swap.Stopped
	swap.Stopped, a.Power.reached = !wasUp && !stoppedByEarlierRun, guests.PowerStopped
	if a.Decided.RestoresOldDisks {
		if err := vmreinstall.SwapBack(ctx, a.Client, a.Guest, config, staying, swap.Stopped); err != nil {
			return swap, fmt.Errorf("attach the VM's old disks again: %w", err)
		}
		return swap, nil
	}
	if a.Decided.CopiesEFIDisk {
		if err := vmreinstall.UnlinkEFIDisk(ctx, a.Client, a.Guest, config, swap.Stopped); err != nil {
			return swap, fmt.Errorf("copy the EFI disk: %w", err)
		}
	}
	if err := vmreinstall.SwapDisks(ctx, a.Client, a.Guest, config, additions, swap.Stopped); err != nil {
		return swap, fmt.Errorf("replace the VM's old disks with the new ones: %w", err)
	}
	return swap, nil
}

// StartAfterSwap brings a reinstalled VM to the planned power state, or else to its previous one.
func (a *Apply) StartAfterSwap(ctx context.Context, swap vmreinstall.Swap) error {
	want := a.Plan.Power()
	switch {
	case guests.ChangesPower(a.Plan, a.State):
	case swap.Stopped:
		want = a.Power.Status()
	case want != guests.PowerPaused:
		want = guests.PowerRunning
	}
	switch {
	case want == guests.PowerRunning:
		if err := a.Power.bootWith(ctx, a.Permission.unspent); err != nil {
			return err
		}
	case want != a.Power.Status():
		if err := a.Power.Set(ctx, lifecycle.PowerState(want)); err != nil {
			return err
		}
	}
	return a.Services.apply(ctx)
}

// RollBack gives a VM its disks from before the reinstall back, and starts it.
func (a *Apply) RollBack(ctx context.Context, staying []string) error {
	options := a.Power.Options(ctx)
	options.ForceStop = true // The new system may be too broken to shut down.
	a.Permission.Forget()
	if _, err := vmreinstall.StopIfUp(ctx, a.Client, a.Guest, nil, options); err != nil {
		return fmt.Errorf("stop it: %w", err)
	}
	a.Power.reached = guests.PowerStopped
	if err := vmreinstall.SwapBack(ctx, a.Client, a.Guest, a.lastRead(), staying, false); err != nil {
		return fmt.Errorf("attach its old disks: %w", err)
	}
	return a.Power.Set(ctx, lifecycle.PowerRunning)
}

// FinishSwap deletes the disks that a reinstall has replaced. It is the last call of the apply.
func (a *Apply) FinishSwap(ctx context.Context) error {
	config, err := vmreinstall.FinishSwap(ctx, a.Client, a.Guest, a.Permission.completion, append(proxmox.AsUnused(a.staged...), a.Decided.Deletes...))
	if err != nil {
		return fmt.Errorf("delete the old disks: %w", err)
	}
	a.Latest = config
	return nil
}

// RolledBackError reports that a VM did not become ready after its reinstall.
type RolledBackError struct {
	// Cause is why, and Err what went wrong in the rollback, or nil.
	Cause, Err error
	// NotBack is why the old system's turn has not ended, although the VM runs with its old disks.
	NotBack error
}

func (e *RolledBackError) Error() string { return errors.Join(e.Cause, e.NotBack, e.Err).Error() }

// report adds the error of an apply.
func (e *RolledBackError) report(action, quorumRemedy string, diags *diag.Diagnostics) {
	cause := describeFailure(e.Cause)
	switch {
	case e.Err != nil:
		diags.AddError("Cannot "+action+": the reinstall failed, and so did its rollback",
			fmt.Sprintf("%s.\n\nThe rollback: %s.\n\nNo old disk was deleted. Revert the configuration and apply, which goes on from here.", cause, errors.Join(e.NotBack, e.Err)))
	case e.NotBack != nil:
		diags.AddError("Cannot "+action+": the reinstall failed, and was rolled back, but the old system is not ready",
			fmt.Sprintf("%s.\n\nThe VM runs with its old disks again, and the new ones are deleted. %s.\n\n"+
				"The old system may only need more time. Revert the configuration and apply.", cause, describeFailure(e.NotBack))+quorumRemedy)
	default:
		diags.AddError("Cannot "+action+": the reinstall failed, and was rolled back",
			cause+".\n\nThe VM runs with its old disks again, and the new ones are deleted. Fix the image or revert the configuration, and apply again.")
	}
}

// ReadStaged reads the VM, and permits [Apply.FinishSwap] to delete the new disks that it has staged.
func (a *Apply) ReadStaged(ctx context.Context) (*guestconfig.Config, error) {
	config, err := a.Permission.Obtain(ctx)
	if err == nil {
		a.staged = vmreinstall.StagedVolumes(config)
	}
	return config, err
}
