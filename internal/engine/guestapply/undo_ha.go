package guestapply

import (
	"context"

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

// stopEarlyStart stops a guest that HA has started again before its earlier values were back.
func (u *Undo) stopEarlyStart(ctx context.Context) error {
	if u.Latest == nil || len(u.Latest.PendingKeys()) == 0 {
		return nil
	}
	status, err := u.Client.Status(ctx, u.Kind.Kind, u.Guest.Node, u.Guest.VMID)
	if isRunByHA := err == nil && bool(status.HA.Managed) && status.IsUp(); !isRunByHA {
		return nil //nolint:nilerr // The start reports a node that cannot be read.
	}
	return u.Power.forceOff(ctx)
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
	if !u.owesStart || !u.isElsewhere() {
		return
	}
	status, err := u.Client.Status(ctx, u.Kind.Kind, u.Guest.Node, u.Guest.VMID)
	if err == nil && status.HA.State == proxmox.HAStopped {
		_ = u.Location.returnToNode(ctx)
	}
}
