package guestplan

import (
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// planBlockedDrives finds the drives whose planned change PVE rejects while the guest is protected.
func (d *Draft) planBlockedDrives() {
	if d.recreates() {
		return
	}
	blocked := d.Decided.NeedsUnprotected
	for _, r := range d.removals() {
		if guestconfig.IsDrive(r.slot) && !r.undecided {
			blocked = append(blocked, r.slot)
		}
	}
	addMount := func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		isWritten := s.Source == settings.Configured || s.Source == settings.Required
		if slot := d.Kind.SlotAt(at); isWritten && guestconfig.IsMount(slot) {
			blocked = append(blocked, slot)
		}
	}
	if d.Kind.Kind == guestconfig.KindContainer && d.Changes() {
		d.eachWritten(addMount)
		d.eachRemoval(addMount)
	}
	slices.Sort(blocked)
	d.Decided.NeedsUnprotected = slices.Compact(blocked)
}

// CheckProtection rejects the changes of drives that PVE does not allow, if the guest stays protected.
func (d *Draft) CheckProtection() {
	if len(d.Decided.NeedsUnprotected) == 0 {
		return
	}
	if !settings.IsTrue(settings.Fields(d.current())[guests.ProtectionName]) || d.MayTurnProtectionOff() {
		return
	}
	for _, slot := range d.Decided.NeedsUnprotected {
		verb := "removed"
		stays := d.Kind.ConfiguresSlot(d.Config, slot) || slot == guests.RootSlot
		if d.Kind.Kind == guestconfig.KindContainer && stays {
			verb = "changed"
		}
		d.Diags.AddAttributeError(settings.At(guests.ProtectionName), fmt.Sprintf("%s cannot be %s: the %s is protected", slot, verb, d.Kind),
			fmt.Sprintf("Proxmox VE does not allow that for a protected %s. Set protection = false, which works in the same apply, or leave %s as it is.", d.Kind, slot))
	}
}

// UnprotectRemedy is the way out for an update that protection prevents.
const UnprotectRemedy = "Set protection = false, which works in the same apply."

// MayTurnProtectionOff reports whether the guest ends up unprotected, or may once all values are known.
func (d *Draft) MayTurnProtectionOff() bool {
	planned := d.Plan.Values[guests.ProtectionName]
	isRemoved := settings.IsNull(planned) && d.Applied.Has(settings.At(guests.ProtectionName))
	return settings.IsFalse(planned) || planned.IsUnknown() || isRemoved
}
