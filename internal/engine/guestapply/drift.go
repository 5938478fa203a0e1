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
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// drift is the part of an apply that finds what has changed in a guest since its plan.
type drift struct {
	*Shared
	Permission *Permission
	Config     *Config
	Volumes    *Volumes

	// shown is the guest as the plan showed it. It is nil unless each ownership check compares the guest with the plan.
	shown *guests.Expected
}

// check fails if the guest has changed since the plan. The argument hasCreationTask is set if the task that creates the
// guest may still be running.
func (d *drift) check(ctx context.Context, hasCreationTask bool) error {
	if len(d.Decided.Missing) > 0 {
		return fmt.Errorf("%s. Nothing was changed. First %s", guests.DescribeMissing(d.Decided.Missing), explain.MissingVolumeRemedy("the new volumes"))
	}
	return d.compareWithPlan(ctx, hasCreationTask)
}

// compareWithPlan makes every later ownership check compare the guest with the plan, and runs one such check before the
// first change. The first change reuses the proof of ownership from that check.
func (d *drift) compareWithPlan(ctx context.Context, hasCreationTask bool) error {
	// A guest that is still being created or recreated is not compared with the plan, because the creation still
	// changes its devices. A container has all of its devices as soon as it has any, because a single task creates
	// them.
	isUnpacked := d.Kind.Kind == guestconfig.KindContainer && d.State.Devices() != nil
	losesVolume := d.State.Devices() != nil && slices.ContainsFunc(d.Decided.Touches, d.givesUp)
	hasItsDevices := d.WasConfigured || isUnpacked || losesVolume
	wasConfigured := hasItsDevices && !d.recreates()
	if !d.State.Provisioned() && !wasConfigured {
		return nil
	}
	if len(d.Decided.Touches) == 0 && !d.changesTags() && d.neededPower() == "" {
		return nil
	}
	d.shown = d.Kind.Expect(d.stored)
	d.shown.Destroys = d.recreates()
	d.compareAtEachCheck(d.shown.Comparing(func(config *guestconfig.Config, writes proxmox.Writes) []string {
		d.shown.Deletes = d.Volumes.Deletes // A migration may have renamed the volumes that are to be deleted.
		changes := d.shown.Differences(config, d.slotsToChange(config))
		if d.Configured {
			return changes
		}
		return slices.Concat(changes, d.addedTags(config, writes), d.addedProtection(config, writes))
	}))
	switch _, err := d.Permission.Obtain(ctx); {
	case proxmox.HasOwnership(err, proxmox.Gone):
		// If a container is gone, its reinstall continues with the volumes in the holder container. Any other update of
		// a missing guest fails at its next ownership check.
		return nil
	case proxmox.HasOwnership(err, proxmox.Stub) && hasCreationTask:
		// The update first waits for the task that creates the guest. The next ownership check compares the guest.
		return nil
	case err != nil && !proxmox.HasOwnership(err, proxmox.Damaged):
		// A guest without its ownership marker is compared when the marker is written.
		return err
	}
	return d.checkPower(ctx)
}

// slotsToChange returns the slots that the update has yet to change.
func (d *drift) slotsToChange(config *guestconfig.Config) []string {
	slots := slices.Clone(d.Decided.Touches)
	if d.Configured { // All settings are written, so only pending volumes may still have to grow.
		return slices.DeleteFunc(slots, func(slot string) bool {
			size := d.plannedChange(slot, "size_gib")
			return !guests.MustGrow(guestconfig.SizeIn(d.shown.Devices[slot]), size) && !guests.MustGrow(guestconfig.SizeIn(config.Wanted(slot)), size)
		})
	}
	// PVE fills and empties the unused slots as a side effect. Their volumes are deleted by name, not by slot.
	if d.shown.Taken > 0 {
		slots = slices.DeleteFunc(slots, guests.IsDetached)
	}
	for slot := range guests.AllValues(config) {
		if d.shown.Destroys && guestconfig.IsMount(slot) && config.Wanted(slot) != "" { // That includes bind mounts and other guests' volumes.
			slots = append(slots, slot)
		}
	}
	return slots
}

// addedProtection returns a message if somebody has turned on the guest's protection since the plan, and the protection
// prevents the update.
func (d *drift) addedProtection(config *guestconfig.Config, writes proxmox.Writes) []string {
	blocksUpdate := config.Get(guests.ProtectionName) == "1" && len(d.Decided.NeedsUnprotected) > 0
	if !blocksUpdate || d.Config.turnsProtectionOff() || writes.Sets(guests.ProtectionName) {
		return nil
	}
	return []string{"it is protected now, which does not allow the change of " + strings.Join(d.Decided.NeedsUnprotected, ", ")}
}

// checkPower returns a [*ChangedError] if the guest is not in the power state that the plan relies on.
func (d *drift) checkPower(ctx context.Context) error {
	needed := d.neededPower()
	if needed == "" {
		return nil
	}
	power, err := lifecycle.SteadyPower(ctx, d.Client, d.Guest, progress(ctx))
	if err == nil && string(power) != needed {
		return guests.NewChangedError([]string{fmt.Sprintf("it was %s, and is %s now", needed, power)})
	}
	return err
}

// neededPower returns the power state that the plan relies on, or "" if it relies on none. A container that the plan
// found stopped has to stay so: a running container would be restarted for a migration, and can neither move nor remove
// a volume. So has a VM whose disk moves to another slot.
// A guest that is stopped for the move of a volume has to be running, because it is started afterwards.
// So has one whose last update is open, because the plan shows no start.
func (d *drift) neededPower() string {
	movesOrDeletes := d.Moves() || len(d.Decided.DeletedSlots) > 0 || d.movesVolume()
	switch {
	case guests.Stops(d.Plan, d.State), d.Decided.Resumes, d.Unprovisioned && d.Decided.Rebuild.Step != guests.Aborts:
		return ""
	case d.Decided.StopsToMove, settings.BookkeepingIn(d.State).IsOpen && !d.Decided.Rebuild.Runs():
		return guests.PowerRunning
	case d.State.Status() != guests.PowerStopped:
	case d.Kind.Kind == guestconfig.KindContainer && movesOrDeletes, len(d.Decided.SlotMoves) > 0:
		return guests.PowerStopped
	}
	return ""
}

// checkStopShown returns a [*ChangedError] if an unfinished guest that is to stay stopped was started
// after the plan.
func (d *drift) checkStopShown(ctx context.Context) error {
	if guests.ChangesPower(d.Plan, d.State) || guests.WasSeenUp(d.State) {
		return nil
	}
	power, err := lifecycle.SteadyPower(ctx, d.Client, d.Guest, progress(ctx))
	if err == nil && power != lifecycle.PowerStopped {
		return guests.NewChangedError([]string{fmt.Sprintf("it was stopped, and is %s now", power)})
	}
	return err
}

// movesVolume reports whether the plan puts an existing volume on another storage.
func (d *drift) movesVolume() bool {
	prior := guests.DevicesIn(d.State)
	return !d.Decided.Rebuild.Exchanges() && slices.ContainsFunc(d.Decided.Touches, func(slot string) bool {
		from := codec.Disk{Volume: codec.VolumeIn(prior[slot])}.Storage()
		to := settings.TextOf(settings.Fields(d.Kind.DeviceIn(d.Plan, slot))["storage"])
		return from != "" && to != "" && from != to
	})
}

// changesTags reports whether the update writes the list of tags.
func (d *drift) changesTags() bool {
	return !values.Equal(d.State.Values[guests.TagsName], d.Plan.Values[guests.TagsName])
}

// unshownTags returns the tags of a guest that the update would remove although the plan did not show them.
func (d *drift) unshownTags(tags string) []string {
	if !d.changesTags() {
		return nil
	}
	shown := slices.Concat(guests.InLowerCase(d.State.Values[guests.TagsName]), guests.InLowerCase(d.Plan.Values[guests.TagsName]))
	inherited := codec.SplitList(strings.ToLower(d.Decided.Baseline.Values[guests.TagsName].Text))
	shown = slices.Concat(shown, inherited, d.Decided.DeletedTags)
	return slices.DeleteFunc(codec.SplitList(tags), func(tag string) bool { return slices.Contains(shown, strings.ToLower(tag)) })
}

// keepLateTags keeps the tags that somebody has added since the update stopped the guest. The next plan shows them.
func (d *drift) keepLateTags(w *settings.Writer) {
	if d.shown == nil || settings.IsNull(d.State.Values[guests.TagsName]) || !d.writes().Has(proxmox.OpStop) {
		return
	}
	if w.Desired[guests.TagsName] != w.Actual[guests.TagsName] {
		late := d.unshownTags(w.Actual[guests.TagsName])
		w.Desired[guests.TagsName] = strings.Join(append(codec.SplitList(w.Desired[guests.TagsName]), late...), ";")
	}
}

// addedTags describes the tags that the update would remove although the plan did not show them, so that the apply
// fails. If the state has no tags because they were not managed, it only warns.
func (d *drift) addedTags(config *guestconfig.Config, writes proxmox.Writes) []string {
	added := d.unshownTags(guests.EffectiveValues(config)[guests.TagsName])
	switch {
	case len(added) == 0:
		return nil
	case settings.IsNull(d.State.Values[guests.TagsName]):
		d.Diags.AddAttributeWarning(settings.At(guests.TagsName), "Tags that were not configured are removed",
			fmt.Sprintf("%s had the tags %s. To keep them, add them to tags.", d.Kind.Describe(d.State), strings.Join(added, ", ")))
		return nil
	case writes.Has(proxmox.OpStop):
		return nil // An added tag is no reason to leave a stopped guest down: see [drift.keepLateTags].
	}
	return []string{"it has got the tags " + strings.Join(added, ", ") + ", which the update would remove"}
}
