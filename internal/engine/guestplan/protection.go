package guestplan

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// planBlockedDrives finds the drives whose planned change PVE rejects while the guest is protected.
func (d *Draft) planBlockedDrives() {
	if d.Recreates() {
		return
	}
	blocked := d.Decided.NeedsUnprotected
	for _, r := range d.Removals() {
		if guestconfig.IsDrive(r.Slot) && !r.undecided {
			blocked = append(blocked, r.Slot)
		}
	}
	if d.WasConfigured { // A new VM's protection is lifted for its moves.
		blocked = append(blocked, d.Decided.SlotMoves.Sources()...)
	}
	addMount := func(s *settings.Setting, at path.Path, planned, prior attr.Value) {
		isRewritten := s.Rewritable != nil && IsChanged(s, planned, prior) && s.IsRewritten(settings.TextOf(prior), planned)
		isWritten := s.Source == settings.Configured || s.Source == settings.Required || isRewritten
		if slot := d.Kind.SlotAt(at); isWritten && guestconfig.IsMount(slot) {
			blocked = append(blocked, slot)
		}
	}
	if d.Kind.Kind == guestconfig.KindContainer && d.Changes() {
		d.EachWritten(addMount)
		d.EachRemoval(addMount)
		for _, r := range d.reverts.Changed() {
			addMount(r.Row, r.At, r.Result, r.Prior)
		}
	}
	slices.Sort(blocked)
	d.Decided.NeedsUnprotected = slices.Compact(blocked)
}

// UnprotectRemedy is the advice for an update that fails because the guest is protected.
const UnprotectRemedy = "Set protection = false, which works in the same apply."

// MayTurnProtectionOff reports whether the guest ends up unprotected, or may once all values are known.
func (c *Change) MayTurnProtectionOff() bool {
	planned := c.Plan.Values[guests.ProtectionName]
	isRemoved := settings.IsNull(planned) && c.Applied.Has(settings.At(guests.ProtectionName)) && !c.Decided.StaysProtected()
	return settings.IsFalse(planned) || planned.IsUnknown() || isRemoved
}
