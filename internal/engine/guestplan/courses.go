package guestplan

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// course is one way in which an update can go, as far as that matters for the slots of the guest's volumes.
type course struct {
	// stops is set if the guest is stopped before its configuration is written. rebootsFirst and rebootsLast
	// are set if anything else applies its pending changes before or after that.
	stops, rebootsFirst, rebootsLast bool
	// hotplugs is set if a running VM releases its SCSI and VirtIO disks.
	hotplugs bool
	// recreates is set if a container is reinstalled.
	recreates bool
	// swaps is the number of disks that a VM's reinstall replaces. The other fields are like those of [guests.Decision].
	swaps                                  int
	restores, copiesEFIDisk, keepsOldDisks bool
	// reusesStaged is set if the staged disks turn out to be from the planned source.
	reusesStaged bool
}

// PlannedSwap is what a VM's reinstall does with its disks.
type PlannedSwap struct {
	// Least and Most limit the number of disks that are replaced.
	Least, Most int
	// Staged are the spare slots that an unfinished reinstall has filled.
	Staged []string
	// Old are the volumes that it has detached, and Originals those that the VM gets back in a revert.
	Old, Originals []string
	// Unused has the old volumes by slot. After a wait that timed out, the state lacks them until its next refresh.
	Unused map[string]string
	// HasUnknownSource and HasUnknownChecks are set if the plan that the apply repeats may decide otherwise
	// which disks the VM gets, and whether it keeps the old ones.
	HasUnknownSource, HasUnknownChecks bool
}

// PlanSwap records a VM's reinstall for the keys of "devices".
func (d *Draft) PlanSwap(swap PlannedSwap) { d.slots.swap = swap }

// MayStop records that an unknown value decides whether the guest is stopped during the update.
func (d *Draft) MayStop() { d.slots.mayStop = true }

// HasUnknownPower reports whether an unknown value decides if the guest is stopped, started or rebooted.
func (d *Draft) HasUnknownPower() bool {
	return slices.ContainsFunc([]string{"power", "enforce_power", "reboot", guestschema.HA.Name}, d.HasUnknown) ||
		settings.IsUnknown(settings.Field(d.Config.Values[guestschema.HA.Name], "state"))
}

// courses returns each way in which the update can go. They include those of the plan that the apply repeats.
func (d *Draft) courses() []course {
	swap, isContainer, wasStopped := d.slots.swap, d.Kind.Kind == guestconfig.KindContainer, d.State.Status() == guests.PowerStopped
	starts := wasStopped && guests.ShouldRun(d.Plan) && d.changesPower()
	planned := course{
		stops:         !wasStopped && guests.Stops(d.Plan, d.State) || d.Decided.StopsToMove,
		rebootsFirst:  isContainer && !wasStopped && d.Moves(),
		rebootsLast:   d.Decided.Restarts || starts || d.haChangesPower(),
		hotplugs:      hotplugsDisks(d.State),
		recreates:     d.recreates(),
		restores:      d.Decided.RestoresOldDisks,
		copiesEFIDisk: d.Decided.CopiesEFIDisk,
		keepsOldDisks: d.Decided.OldDisks == guests.KeepOldDisks,
	}
	var all []course
	for planned.swaps = swap.Least; planned.swaps <= swap.Most; planned.swaps++ {
		all = append(all, planned)
	}
	vary := func(isOpen bool, field func(*course) *bool) {
		if !isOpen {
			return
		}
		for _, other := range slices.Clone(all) {
			*field(&other) = !*field(&other)
			all = append(all, other)
		}
	}
	mayResume := isContainer && d.Unfinished() && !settings.IsNull(d.Config.Values["reinstall"])
	vary(d.HasUnknownPower() || d.slots.mayStop, func(c *course) *bool { return &c.stops })
	vary(planned.rebootsFirst && d.Plan.Node() == "", func(c *course) *bool { return &c.rebootsFirst })
	vary(d.HasUnknownPower() || wasStopped && !starts, func(c *course) *bool { return &c.rebootsLast }) // Some writes apply a stopped guest's.
	vary(slices.Contains(d.State.RebootRequired(), "hotplug"), func(c *course) *bool { return &c.hotplugs })
	vary(planned.recreates && !d.Decided.ReplacesVolumes || mayResume, func(c *course) *bool { return &c.recreates })
	vary(swap.HasUnknownSource && len(swap.Originals) > 0, func(c *course) *bool { return &c.restores })
	vary(swap.HasUnknownSource && planned.copiesEFIDisk, func(c *course) *bool { return &c.copiesEFIDisk })
	vary(swap.HasUnknownSource && len(swap.Staged) > 0, func(c *course) *bool { return &c.reusesStaged })
	vary(swap.HasUnknownChecks, func(c *course) *bool { return &c.keepsOldDisks })
	return all
}

// hotplugsDisks reports whether a VM hotplugs disks; a new setting counts only for later requests. The plan that
// the apply repeats must agree, so an inherited setting counts as PVE's default.
func hotplugsDisks(state settings.Document) bool {
	hotplug := state.Values["hotplug"]
	return !settings.IsKnown(hotplug) || !settings.WaitsWithout(settings.ItemsOf(hotplug))(settings.HotplugDisk)
}
