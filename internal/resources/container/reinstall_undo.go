package container

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
)

// undoReinstall restores the old container, and applies the rest of the plan as in any update.
func (a *containerApply) undoReinstall(ctx context.Context, holders []ctreinstall.Holder) error {
	mayStart := a.Plan.Power() != guests.PowerStopped
	for _, holder := range holders {
		if err := ctreinstall.UndoReinstall(ctx, a.Client, a.Guest, holder, mayStart, a.PowerOptions(ctx)); err != nil {
			return err
		}
		if mayStart && holder.WasRunning {
			a.RecordPower(lifecycle.PowerRunning)
		}
	}
	a.Unprovisioned = false
	return a.change(ctx)
}
