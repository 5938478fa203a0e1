package vmplan

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// plannedDrives returns the slots of the planned CD-ROM drives, or the state's while those are unknown.
func plannedDrives(c *guestplan.Change) []string {
	if settings.IsUnknown(c.Plan.Values["cdrom"]) {
		return slices.Sorted(maps.Keys(c.State.CDROMs()))
	}
	return slices.Sorted(maps.Keys(c.Plan.CDROMs()))
}

// sharedSeedPlan returns this run's plan of the shared seed that a drive gets or, while that is unknown, has.
func sharedSeedPlan(c *guestplan.Change, slot string) (seedconfig.Change, bool) {
	from := c.Plan
	if guestplan.HasUnknownMedium(c.Plan, slot) {
		from = c.State
	}
	name, isSeed := records.ParseSeed(guests.Medium(from, slot))
	if !isSeed || c.Client == nil {
		return seedconfig.Change{}, false
	}
	return seedconfig.SharedSeeds.Get(c.Client.Facts, name.UID)
}

// expectsSeed reports whether a drive's medium is unknown, and there is reason to take it for a seed.
func expectsSeed(c *guestplan.Change, slot string) bool {
	isUploaded := c.Client != nil && seedconfig.UploadsSharedSeed.Has(c.Client.Facts, struct{}{})
	return guestplan.HasUnknownMedium(c.Plan, slot) && (isUploaded || slices.Contains(vmmodel.SharedSeedSlots(c.State), slot))
}

// changesSharedSeed is [guestplan.SwapsSharedSeed] for a warning, which not every unknown image deserves.
func changesSharedSeed(c *guestplan.Change) bool {
	return slices.ContainsFunc(plannedDrives(c), func(slot string) bool { return expectsSeed(c, slot) || guestplan.GetsKnownSeed(c.Plan, c.State, slot) })
}

// insertsOtherSeed reports whether a drive may get a shared seed that the VM did not have. One that is
// updated in place announces its own changes.
func insertsOtherSeed(c *guestplan.Change) bool {
	return slices.ContainsFunc(plannedDrives(c), func(slot string) bool {
		if expectsSeed(c, slot) {
			change, _ := sharedSeedPlan(c, slot)
			return !change.Plan.VolumeID.IsUnknown()
		}
		name, isSeed := records.ParseSeed(guests.Medium(c.Plan, slot))
		return isSeed && !name.OtherLabel && !slices.ContainsFunc(slices.Collect(maps.Keys(c.State.Devices())), func(other string) bool {
			prior, _ := records.ParseSeed(vmmodel.MediumIn(c.Device(other)))
			return prior.UID == name.UID || prior.Digest == name.Digest
		})
	})
}

// mayAwaitSharedAddress reports whether a shared seed may give the VM other addresses at its next boot. Only the plan of
// a seed that this run updates can tell that they stay.
func mayAwaitSharedAddress(c *guestplan.Change) bool {
	return insertsOtherSeed(c) || slices.ContainsFunc(plannedDrives(c), func(slot string) bool {
		if !expectsSeed(c, slot) && !slices.Contains(vmmodel.SharedSeedSlots(c.Plan), slot) {
			return false
		}
		change, _ := sharedSeedPlan(c, slot)
		wasUpdatedEarlier := guestplan.GetsKnownSeed(c.Plan, c.State, slot) && !change.Plan.VolumeID.IsUnknown()
		return hasUnreadSeed(c) || wasUpdatedEarlier || change.MayChangeAddresses()
	})
}

// warnSharedSeedMACs warns if the guest's shared seed would not follow a new MAC address.
func warnSharedSeedMACs(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	for _, slot := range plannedDrives(c) {
		change, isPlanned := sharedSeedPlan(c, slot)
		isUpdated := change.Plan.VolumeID.IsUnknown()
		mayGetOtherSeed := !isUpdated && guestplan.HasUnknownMedium(c.Plan, slot)
		if !isPlanned || mayGetOtherSeed {
			continue
		}
		change.Guest = vmmodel.Kind.Describe(c.State)
		change.WarnFormerMACs(formerMACs(c), &f.Diagnostics)
		if !isUpdated && changesFallbackMAC(c) {
			change.OtherMAC, change.OtherContents, change.Windows = true, false, plansWindows(c)
			change.Warn(ctx, &f.Diagnostics)
		}
	}
}
