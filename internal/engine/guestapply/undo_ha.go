package guestapply

import (
	"context"
	"time"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// This file has what an undo does because HA keeps starting a broken guest, on one node after the other.

// isRetriedByHA reports whether an earlier apply has left a guest to HA's attempts to start it. A migration would then
// fail with the start, so it has to wait until the guest has its planned or earlier settings.
func (u *Undo) isRetriedByHA(ctx context.Context) bool {
	if !u.owesStart || !u.Unprovisioned || !guests.ShouldRun(u.Plan) || len(u.Decided.StorageMap) > 0 {
		return false
	}
	listed, _, _ := u.Client.View.Guest(ctx, u.Guest.VMID) // Without the list, the migration reports what is wrong.
	return listed.HAState != "" && listed.HAState != proxmox.HAIgnored
}

// earlyStartTimeout is how long a guest that HA has started with its broken values gets to end by itself.
const earlyStartTimeout = 90 * time.Second

// stopEarlyStart waits for the end of a guest that HA has started again before its earlier values were back, and stops
// it if it keeps running.
func (u *Undo) stopEarlyStart(ctx context.Context) error {
	for since := u.Client.Clock.Now(); u.runsWithBrokenValues(ctx); {
		if u.Client.Clock.Now().Sub(since) > earlyStartTimeout {
			return u.Power.forceOff(ctx)
		}
		if err := u.Client.Clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
		u.Permission.Forget()
		if err := u.Permission.readLatest(ctx); err != nil {
			return err
		}
	}
	return nil
}

// runsWithBrokenValues reports whether HA runs the guest, and the values that were put back are still pending.
func (u *Undo) runsWithBrokenValues(ctx context.Context) bool {
	if u.Latest == nil || len(u.Latest.PendingKeys()) == 0 {
		return false
	}
	status, err := u.Client.Status(ctx, u.Kind.Kind, u.Guest.Node, u.Guest.VMID)
	return err == nil && bool(status.HA.Managed) && status.IsUp()
}

// clearHAError lets HA start a guest on which it has given up.
func (u *Undo) clearHAError(ctx context.Context) error {
	if !u.owesStart || !guests.ShouldRun(u.Plan) || !guests.HasServices(u.State) {
		return nil
	}
	return lifecycle.ClearHAError(ctx, u.Client, u.Guest, u.Power.Options(ctx))
}

// returnWhileDown moves a guest that HA has left stopped on another node back to its own, so that it starts only once.
// If that fails, the guest is started where it is, and the move after its start reports the cause.
func (u *Undo) returnWhileDown(ctx context.Context) {
	if !u.isElsewhere() {
		return
	}
	status, err := u.Client.Status(ctx, u.Kind.Kind, u.Guest.Node, u.Guest.VMID)
	if err == nil && status.HA.State == proxmox.HAStopped {
		_ = u.Location.returnToNode(ctx)
	}
}
