package guestapply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// Unprotect turns protection off in a request of its own, if the plan turns it off.
func (a *Apply) Unprotect(ctx context.Context) error {
	if !a.turnsProtectionOff() {
		return nil
	}
	if err := a.deleteKeys(ctx, func(key, _ string) bool { return key == guests.ProtectionName }); err != nil {
		return fmt.Errorf("disable protection: %w", err)
	}
	return nil
}

// turnsProtectionOff reports whether the plan shows that the guest ends up unprotected.
func (a *Apply) turnsProtectionOff() bool {
	at := settings.At(guests.ProtectionName)
	writesFalse := settings.IsFalse(a.Managed.Values[guests.ProtectionName]) && !a.Leaves(at)
	return a.Decided.Removed.Has(at) && !a.Decided.StaysProtected() || writesFalse
}

// RemoveVolumes readies the guest for the main write: it turns protection off if the plan does and
// a drive needs that, and removes the devices whose volumes the plan deletes.
func (a *Apply) RemoveVolumes(ctx context.Context) error {
	// The plan reads a backup too late to know which drives of the restored guest change.
	if len(a.Decided.NeedsUnprotected) > 0 || a.IsAsCopied() && guests.IsRestored(a.Plan) {
		if err := a.Unprotect(ctx); err != nil {
			return err
		}
	}
	removed := slices.Clone(a.Decided.Deletes)
	removed = slices.DeleteFunc(removed, func(d proxmox.Deletion) bool { return !slices.Contains(a.Decided.DeletedSlots, d.Slot) })
	if len(removed) == 0 {
		return nil
	}
	if err := lifecycle.DeleteVolumes(ctx, a.Client, a.Guest, a.Permission.Take(), removed); err != nil {
		return fmt.Errorf("delete the volumes of %s: %w", strings.Join(a.Decided.DeletedSlots, ", "), err)
	}
	return nil
}
