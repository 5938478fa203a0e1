package guestplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// pendingChanges returns the plan's warning that some changes take effect only at the running guest's next start.
// Changes that were already pending are listed together with new ones, and otherwise by [announcement.warnOfEarlierChanges].
func (a announcement) pendingChanges() consequences.Statement {
	before, after, cloudInit := a.Before(), a.After(), a.found.CloudInitChanges
	// If an earlier run has already swapped a VM's disks, the VM keeps running.
	getsOtherSystem := a.Recreates() || a.Swap.Most > 0
	if a.Unfinished() || getsOtherSystem {
		return consequences.Statement{}
	}
	restartsOrStops := after.Restarts == predict.Yes || after.Up == predict.No
	if !a.KeepsRunning() || restartsOrStops {
		return consequences.Statement{}
	}
	if a.mayReboot() && guests.RebootsForCloudInit(a.Plan) && !a.HasUnknown("reboot") {
		cloudInit = nil // The update restarts the guest for these changes, so they do not stay pending.
	}
	setsBootOrder := !settings.IsNull(a.Config.Values["boot_order"]) || a.Applied.Has(settings.At("boot_order"))
	isPending := func(key string, holds predict.Fact) bool {
		return (key != guests.BootKey || setsBootOrder) && after.Pending[key] == holds
	}
	certain := a.changedAttributes(func(key string) bool { return isPending(key, predict.Yes) })
	possible := a.changedAttributes(func(key string) bool { return isPending(key, predict.Maybe) })
	certain, possible = append(certain, a.awaitingRoute(predict.Yes)...), append(possible, a.awaitingRoute(predict.Maybe)...)
	isListed := len(certain)+len(possible) > 0
	unlisted := a.Kind.Table.ChangedAttributes(before.Wanted, after.Wanted, settings.AtRestartUnlisted)
	for _, name := range slices.Concat(unlisted, cloudInit) {
		isKnown := settings.IsFullyKnown(a.Config.Values[name])
		if isKnown && name == guests.SeedKey {
			isKnown = settings.IsFullyKnown(a.Config.Values["cdrom"]) || a.found.ChangesSharedSeed
		}
		// A reinstall that was killed may have attached a seed image that the state lacks.
		mayHaveBootedWith := (a.Decided.Rebuild.Runs() || a.found.MayHaveReadSeed) && name == guests.SeedKey
		if isKnown && !mayHaveBootedWith && after.Restarts == predict.No {
			certain = append(certain, name)
		} else {
			possible = append(possible, name)
		}
	}
	earlier := a.earlierChanges()
	// A failed change of a network device may have left the guest without the device. Every plan reports that.
	lacksNIC := slices.ContainsFunc(earlier, func(key string) bool {
		return guestconfig.NetworkSlots.Has(key) && !a.isStale(key) && after.Pending[key] == predict.Yes
	})

	holds := predict.Known(len(certain) > 0 || lacksNIC)
	isOnlyPossible := holds == predict.No && len(possible) > 0
	mayEndUpStopped := holds == predict.Yes && after.Up == predict.Maybe
	if isOnlyPossible || mayEndUpStopped {
		holds = predict.Maybe
	}
	names := slices.Concat(certain, possible)
	// If this update changes a PVE key again that is already pending, the warning names only its attribute.
	earlier = slices.DeleteFunc(earlier, func(key string) bool {
		return slices.ContainsFunc(a.changedAttributes(func(each string) bool { return each == key }), func(name string) bool { return slices.Contains(names, name) })
	})
	names = slices.Compact(slices.Sorted(slices.Values(append(names, earlier...))))
	s := a.describePending(names)
	if s.Holds = min(s.Holds, holds); slices.Equal(names, unlisted) && !isListed {
		s.Detail = a.describeUnlisted(names)
	}
	s.IsImplied = a.areAllCutOff(names)
	return s
}

// areAllCutOff reports whether the pending changes with these names only end the disconnections that the plan announces.
func (a announcement) areAllCutOff(names []string) bool {
	after := a.After()
	cutOff := slices.DeleteFunc(slices.Collect(maps.Keys(after.Disconnected)), func(slot string) bool { return !a.isCutOffUntilRestart(slot) })
	implied := []string{"cloud_init", guests.SeedKey} // A VM's address waits for its boot.
	if a.Kind.Kind == guestconfig.KindContainer {
		implied = []string{"network"}
	}
	hasOtherDevice := slices.ContainsFunc(after.Wanted.Keys(guestconfig.NetworkSlots), func(slot string) bool {
		return after.Pending[slot] != predict.No && !slices.Contains(cutOff, slot)
	})
	hasOtherName := slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(implied, name) })
	return len(cutOff) > 0 && !hasOtherDevice && !hasOtherName
}

// earlierChanges returns the PVE keys that were pending before the update, and that it does not take back.
func (a announcement) earlierChanges() []string {
	after := a.After()
	return slices.DeleteFunc(a.State.RebootRequired(), func(key string) bool { return after.Pending[key] == predict.No && !a.Kind.IsCloudInitKey(key) })
}

// describeUnlisted returns the text about changes that PVE does not list as pending.
func (a announcement) describeUnlisted(names []string) string {
	return fmt.Sprintf("%s applies these at its next start: %s. Reboot it from Proxmox VE. "+
		"Proxmox VE does not list such changes as pending, so reboot_required omits them, and the reboot attribute does not restart the guest for them.",
		consequences.Capitalized(a.who()), strings.Join(names, ", "))
}

// earlierUnlisted names the attributes with such changes of earlier applies.
func (a announcement) earlierUnlisted() (names []string) {
	for slot, device := range a.PendingCloudInit.Unlisted {
		names = append(names, a.Kind.UnlistedChanges(slot, device, a.After().Wanted.Get(slot).Text)...)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// describePending returns the statement about pending changes, with the way to put them into effect.
func (a announcement) describePending(names []string) consequences.Statement {
	power := a.State.Status()
	if guests.ChangesPower(a.Plan, a.State) {
		power = a.Plan.Power()
	}
	s := a.Kind.PendingChanges(a.State, power, names)
	if deferred, isDeferred := a.deferredReboot(); isDeferred && a.allowsReboot() {
		s.Detail = fmt.Sprintf("%s applies these at its next start: %s. The apply does not restart it, because %s. %s The next apply after that restarts it.",
			consequences.Capitalized(a.who()), strings.Join(names, ", "), deferred.Cause, deferred.Remedy)
	}
	return s
}

// warnOfEarlierChanges warns in every plan of the changes that a running guest still lacks, unless reboot = "never" is
// written. All guests share the summary, so that the CLI folds their warnings into one.
func (a announcement) warnOfEarlierChanges(diags *diag.Diagnostics) {
	isAccepted := a.Config.Reboot() == guestschema.RebootNever
	if isAccepted || a.isInDestroy() || !a.KeepsRunning() || a.Decided.Rebuild.Runs() {
		return
	}
	if after := a.After(); after.Up != predict.Yes || after.GoesDown != predict.No || a.Unfinished() {
		return
	}
	// An edit of what is pending takes that change back, because it would otherwise have a warning of its own.
	edited, editsCloudInit := a.After().Wanted.Changed(a.Before().Wanted), len(a.CloudInitInputs()) > 0
	names := slices.DeleteFunc(a.earlierChanges(), func(key string) bool {
		return slices.Contains(edited, key) || (editsCloudInit && a.Kind.IsCloudInitKey(key))
	})
	if i := slices.Index(names, guests.BootKey); i >= 0 && !settings.IsNull(a.Config.Values["boot_order"]) {
		names[i] = "boot_order"
	}
	s, unlisted := a.describePending(names), a.earlierUnlisted()
	if s.Holds == predict.No && len(unlisted) > 0 {
		s.Holds, s.Detail = predict.Yes, a.describeUnlisted(unlisted)
	}
	if s.Holds != predict.No {
		diags.AddAttributeWarning(s.At, "Earlier changes are still pending until a guest is rebooted",
			fmt.Sprintf("%s To choose the time yourself without this warning, set reboot = %q.", s.Detail, guestschema.RebootNever))
	}
}

// awaitingRoute names the container's interfaces that do not change themselves, but lose their default route because
// another interface changes.
func (a announcement) awaitingRoute(holds predict.Fact) (names []string) {
	before, after := a.Before(), a.After()
	for _, slot := range after.Wanted.Keys(guestconfig.NetworkSlots) {
		isNew := after.Pending[slot] == holds && before.Pending[slot] == predict.No
		if a.Kind.Kind == guestconfig.KindContainer && isNew && after.Wanted.Get(slot).IsSame(before.Wanted.Get(slot)) {
			names = append(names, "the default route of "+slot)
		}
	}
	return names
}

// changedAttributes returns the sorted names of the Terraform attributes that cause the changes of some PVE keys. The
// function selects chooses those keys.
func (a announcement) changedAttributes(selects func(key string) bool) (names []string) {
	before, after := a.Before().Wanted, a.After().Wanted
	for _, key := range after.Changed(before) {
		if !selects(key) {
			continue
		}
		losesSeed := key == settings.TextOf(a.State.Seed()["slot"]) && settings.IsNull(a.Plan.Values["seed"])
		// The drive that was added for the seed image is still pending.
		if losesSeed && a.Before().Pending[key] == predict.Yes {
			names = append(names, "seed")
		}
		for name := range a.Kind.Table.RowsOf(key, cmp.Or(after.Get(key).Text, before.Get(key).Text)) {
			if a.Differs(name) {
				names = append(names, name)
			}
		}
	}
	if a.Kind.Kind == guestconfig.KindVM && slices.ContainsFunc(after.Keys(guestconfig.DiskSlots), func(slot string) bool {
		return selects(slot) && after.Get(slot).IsCloudInit() && before.Get(slot).Exists() == predict.No
	}) {
		names = append(names, "cloud_init")
	}
	slices.Sort(names)
	return slices.Compact(names)
}
