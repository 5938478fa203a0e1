package guests

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/lifecycle"
)

// SwapDisks stops a VM that has new disks staged and swaps them in. It returns the swap recorded in
// the marker. resumed is set if an earlier run started the reinstall, and so may have stopped the
// VM.
func (a *Apply) SwapDisks(ctx context.Context, resumed bool) (lifecycle.Swap, error) {
	config, err := a.Permit(ctx)
	if err != nil {
		return lifecycle.Swap{}, err
	}
	swap, _ := lifecycle.SwapOf(config)
	if !lifecycle.HasStaged(config) {
		return swap, nil
	}
	// The copy may have taken a long time. A VM that was stopped or fenced in the meantime is not
	// started.
	wasUp, err := lifecycle.StopIfUp(ctx, a.Client, a.Guest, a.TakePermission(), a.PowerOptions(ctx))
	if err != nil {
		return swap, fmt.Errorf("stop the VM to attach its new disks: %w", err)
	}
	swap.Stopped, a.reached = !wasUp && (swap.Stopped || !resumed), PowerStopped
	if a.Decided.CopiesEFIDisk {
		if err := lifecycle.UnlinkEFIDisk(ctx, a.Client, a.Guest, config, swap.Stopped); err != nil {
			return swap, fmt.Errorf("copy the EFI disk: %w", err)
		}
	}
	if err := lifecycle.SwapDisks(ctx, a.Client, a.Guest, swap.Stopped); err != nil {
		return swap, fmt.Errorf("replace the VM's old disks with the new ones: %w", err)
	}
	return swap, nil
}

// StartAfterSwap brings a reinstalled VM to the planned power state, or else to its previous one.
func (a *Apply) StartAfterSwap(ctx context.Context, swap lifecycle.Swap) error {
	want := a.Plan.Text("power")
	switch {
	case changesPower(a.Plan, a.State):
	case swap.Stopped:
		want = a.Status()
	case want != PowerPaused:
		want = PowerRunning
	}
	switch {
	case want == PowerRunning:
		completion, err := lifecycle.StartNew(ctx, a.Client, a.Guest, a.unspent, a.PowerOptions(ctx))
		if err != nil {
			return fmt.Errorf("start it: %w", err)
		}
		a.completion, a.Latest, a.reached, a.Started = completion, completion.Config(), PowerRunning, true
	case want != a.Status():
		if err := a.Power(ctx, lifecycle.PowerState(want)); err != nil {
			return err
		}
	}
	return a.applyServices(ctx)
}

// FinishSwap deletes the disks that a reinstall has replaced. It is the last call of the apply.
func (a *Apply) FinishSwap(ctx context.Context) error {
	config, err := lifecycle.FinishSwap(ctx, a.Client, a.Guest, a.completion)
	if err != nil {
		return fmt.Errorf("delete the old disks: %w", err)
	}
	a.Latest = config
	return nil
}
