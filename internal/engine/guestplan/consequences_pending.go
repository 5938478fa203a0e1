package guestplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// pendingChanges is about the changes that a running guest gets only at its next start. The next plan will be empty, as
// if they were in effect. Changes that were pending before are only listed beside new ones.
func (c *Change) pendingChanges(f *Findings) consequences.Statement {
	before, after, cloudInit := c.Before(), c.After(), f.CloudInitChanges
	getsOtherSystem := c.Recreates() || c.Swap.Most > 0 // A VM keeps running if an earlier run has swapped its disks.
	if c.Unfinished() || getsOtherSystem || !c.KeepsRunning() || after.Restarts == predict.Yes || after.Up == predict.No {
		return consequences.Statement{}
	}
	if c.mayReboot() && guests.RebootsForCloudInit(c.Plan) && !c.HasUnknown("reboot") {
		cloudInit = nil // The guest is restarted for them.
	}
	setsBootOrder := !settings.IsNull(c.Config.Values["boot_order"]) || c.Applied.Has(settings.At("boot_order"))
	isPending := func(key string, holds predict.Fact) bool {
		return (key != guests.BootKey || setsBootOrder) && after.Pending[key] == holds
	}
	certain := c.changedAttributes(func(key string) bool { return isPending(key, predict.Yes) })
	possible := c.changedAttributes(func(key string) bool { return isPending(key, predict.Maybe) })
	certain, possible = append(certain, c.awaitingRoute(predict.Yes)...), append(possible, c.awaitingRoute(predict.Maybe)...)
	isListed := len(certain)+len(possible) > 0
	unlisted := c.Kind.Table.ChangedAttributes(before.Wanted, after.Wanted, settings.AtRestartUnlisted)
	for _, name := range slices.Concat(unlisted, cloudInit) {
		isKnown := settings.IsFullyKnown(c.Config.Values[name]) && (name != guests.SeedKey || settings.IsFullyKnown(c.Config.Values["cdrom"]) || f.ChangesSharedSeed)
		mayHaveBootedWith := (c.RunsReinstall || f.MayHaveReadSeed) && name == guests.SeedKey // The state lacks the seed of a killed reinstall.
		if isKnown && !mayHaveBootedWith && after.Restarts == predict.No {
			certain = append(certain, name)
		} else {
			possible = append(possible, name)
		}
	}
	earlier := slices.DeleteFunc(c.State.RebootRequired(), func(key string) bool { return after.Pending[key] == predict.No && !c.Kind.IsCloudInitKey(key) })
	// A failed change may have left the guest without that network device, which every plan reports.
	lacksNIC := slices.ContainsFunc(earlier, func(key string) bool {
		return guestconfig.NetworkSlots.Has(key) && !c.isStale(key) && after.Pending[key] == predict.Yes
	})

	holds := predict.Known(len(certain) > 0 || lacksNIC)
	if holds == predict.No && len(possible) > 0 || holds == predict.Yes && after.Up == predict.Maybe {
		holds = predict.Maybe
	}
	names := slices.Concat(certain, possible)
	earlier = slices.DeleteFunc(earlier, func(key string) bool { // One that changes again is named by its attribute.
		return slices.ContainsFunc(c.changedAttributes(func(each string) bool { return each == key }), func(name string) bool { return slices.Contains(names, name) })
	})
	names = slices.Compact(slices.Sorted(slices.Values(append(names, earlier...))))
	power := c.State.Status()
	if guests.ChangesPower(c.Plan, c.State) {
		power = c.Plan.Power()
	}
	s := c.Kind.PendingChanges(c.State, power, names)
	if s.Holds = min(s.Holds, holds); slices.Equal(names, unlisted) && !isListed {
		s.Detail = fmt.Sprintf("%s applies these at its next start: %s. Reboot it from Proxmox VE. "+
			"Proxmox VE does not list such changes as pending, so reboot_required omits them, and the reboot attribute does not restart the guest for them.",
			consequences.Capitalized(c.who()), strings.Join(names, ", "))
	}
	return s
}

// awaitingRoute names the interfaces of a container that do not change, but lose their default route through a change of another.
func (c *Change) awaitingRoute(holds predict.Fact) (names []string) {
	before, after := c.Before(), c.After()
	for _, slot := range after.Wanted.Keys(guestconfig.NetworkSlots) {
		isNew := after.Pending[slot] == holds && before.Pending[slot] == predict.No
		if c.Kind.Kind == guestconfig.KindContainer && isNew && after.Wanted.Get(slot).IsSame(before.Wanted.Get(slot)) {
			names = append(names, "the default route of "+slot)
		}
	}
	return names
}

// changedAttributes returns the sorted attributes of the selected keys among those that the update changes.
func (c *Change) changedAttributes(selects func(key string) bool) (names []string) {
	before, after := c.Before().Wanted, c.After().Wanted
	for _, key := range after.Changed(before) {
		if !selects(key) {
			continue
		}
		for name := range c.Kind.Table.RowsOf(key, cmp.Or(after.Get(key).Text, before.Get(key).Text)) {
			if c.Differs(name) {
				names = append(names, name)
			}
		}
	}
	if c.Kind.Kind == guestconfig.KindVM && slices.ContainsFunc(after.Keys(guestconfig.DiskSlots), func(slot string) bool {
		return selects(slot) && after.Get(slot).IsCloudInit() && before.Get(slot).Exists() == predict.No
	}) {
		names = append(names, "cloud_init")
	}
	slices.Sort(names)
	return slices.Compact(names)
}
