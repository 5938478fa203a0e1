package guestplan

import (
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// SwapsSharedSeed reports whether a CD-ROM drive may get a proxmox_seed_iso whose contents differ from those of its
// current medium.
func SwapsSharedSeed(plan, state settings.Document) bool {
	for slot := range plan.CDROMs() {
		if HasUnknownMedium(plan, slot) || GetsKnownSeed(plan, state, slot) {
			return true
		}
	}
	return settings.IsUnknown(plan.Values["cdrom"])
}

// HasUnknownMedium reports whether a plan does not know what a CD-ROM drive will contain.
func HasUnknownMedium(plan settings.Document, slot string) bool {
	drive := plan.CDROMs()[slot]
	return settings.IsUnknown(plan.Values["cdrom"]) || settings.IsUnknown(drive) || settings.IsUnknown(settings.Fields(drive)["volume_id"])
}

// GetsKnownSeed reports whether a CD-ROM drive is known to get a seed image whose contents differ from those of its
// current medium.
func GetsKnownSeed(plan, state settings.Document, slot string) bool {
	digest := records.SeedDigest(guests.Medium(plan, slot))
	return digest != "" && digest != records.SeedDigest(guests.Medium(state, slot)) && !strings.Contains(settings.TextOf(state.Devices()[slot]), digest)
}
