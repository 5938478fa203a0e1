package vmplan

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/seedconfig"
)

// plannedDrives returns the slots of the planned CD-ROM drives, or the state's while those are unknown.
func (d *vmDraft) plannedDrives() []string {
	if settings.IsUnknown(d.Plan.Values["cdrom"]) {
		return slices.Sorted(maps.Keys(d.State.CDROMs()))
	}
	return slices.Sorted(maps.Keys(d.Plan.CDROMs()))
}

// sharedSeedPlan returns this run's plan of the shared seed that a drive gets or, while that is unknown, has.
func (d *vmDraft) sharedSeedPlan(slot string) (seedconfig.Change, bool) {
	from := d.Plan
	if guestplan.HasUnknownMedium(d.Plan, slot) {
		from = d.State
	}
	name, isSeed := records.ParseSeed(guests.Medium(from, slot))
	if !isSeed || d.Client == nil {
		return seedconfig.Change{}, false
	}
	return seedconfig.SharedSeeds.Get(d.Client.Facts, name.UID)
}

// expectsSeed reports whether a drive's medium is unknown, and there is reason to take it for a seed.
func (d *vmDraft) expectsSeed(slot string) bool {
	isUploaded := d.Client != nil && seedconfig.UploadsSharedSeed.IsSet(d.Client.Facts)
	return guestplan.HasUnknownMedium(d.Plan, slot) && (isUploaded || slices.Contains(vmmodel.SharedSeedSlots(d.State), slot))
}

// changesSharedSeed is [guestplan.SwapsSharedSeed] for a warning, which not every unknown image deserves.
func (d *vmDraft) changesSharedSeed() bool {
	return slices.ContainsFunc(d.plannedDrives(), func(slot string) bool { return d.expectsSeed(slot) || guestplan.GetsKnownSeed(d.Plan, d.State, slot) })
}

// insertsOtherSeed reports whether a drive may get a shared seed that the VM did not have. One that is
// updated in place announces its own changes.
func (d *vmDraft) insertsOtherSeed() bool {
	return slices.ContainsFunc(d.plannedDrives(), func(slot string) bool {
		if d.expectsSeed(slot) {
			change, _ := d.sharedSeedPlan(slot)
			return !change.Plan.VolumeID.IsUnknown()
		}
		name, isSeed := records.ParseSeed(guests.Medium(d.Plan, slot))
		return isSeed && !name.OtherLabel && !slices.ContainsFunc(slices.Collect(maps.Keys(d.State.Devices())), func(other string) bool {
			prior, _ := records.ParseSeed(vmmodel.MediumIn(d.Device(other)))
			return prior.UID == name.UID || prior.Digest == name.Digest
		})
	})
}

// warnSharedSeedMACs warns if the guest's shared seed would not follow a new MAC address.
func (d *vmDraft) warnSharedSeedMACs(ctx context.Context) {
	for _, slot := range d.plannedDrives() {
		change, isPlanned := d.sharedSeedPlan(slot)
		isUpdated := change.Plan.VolumeID.IsUnknown()
		if !isPlanned || !isUpdated && guestplan.HasUnknownMedium(d.Plan, slot) {
			continue
		}
		change.Guest = vmmodel.Kind.Describe(d.State)
		change.WarnFormerMACs(d.formerMACs(), d.Diags)
		if !isUpdated && d.changesFallbackMAC() {
			change.OtherMAC, change.OtherContents, change.Windows = true, false, d.plansWindows()
			change.Warn(ctx, d.Diags)
		}
	}
}
