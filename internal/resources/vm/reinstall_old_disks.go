package vm

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// settleOldDisks deletes or keeps the old disks, as the plan decided.
func (a *vmApply) settleOldDisks(ctx context.Context) error {
	unseen := a.Decided.OldDisks == guests.DeleteOldDisksOnceReady && a.Status() != guests.PowerRunning
	if a.Decided.OldDisks != guests.KeepOldDisks && !unseen {
		return a.finishSwap(ctx)
	}
	err := a.rewriteSwap(ctx, func(swap *vmreinstall.Swap) { swap.Phase = records.SwapKept })
	if err != nil {
		return fmt.Errorf("record that the old disks are kept: %w", err)
	}
	config, err := a.Permit(ctx)
	if err != nil {
		return err
	}
	a.Latest = config
	saveReinstallPrivate(ctx, a.Private, config, a.State, a.Diags)
	return nil
}

// dropOutdatedNames writes the record of an unfinished reinstall if it names a volume that is no
// longer an old disk, because PVE gives that name to the next volume. It returns the configuration.
func (a *vmApply) dropOutdatedNames(ctx context.Context) (*guestconfig.Config, error) {
	config, err := a.Permit(ctx)
	if err != nil {
		return nil, err
	}
	first, _ := vmreinstall.SwapOf(config)
	if !first.Outdated() {
		return config, nil
	}
	if err := a.rewriteSwap(ctx, func(swap *vmreinstall.Swap) { swap.LimitTo(first, config) }); err != nil {
		return nil, fmt.Errorf("update the record of the unfinished reinstall: %w", err)
	}
	return a.Permit(ctx)
}

// rewriteSwap writes the record of an unfinished reinstall with a change.
func (a *vmApply) rewriteSwap(ctx context.Context, change func(*vmreinstall.Swap)) error {
	return a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		swap, inProgress := vmreinstall.SwapOf(config)
		if !inProgress {
			return proxmox.ConfigUpdate{}, nil
		}
		change(&swap)
		return swap.Update(a.Guest, config)
	})
}
