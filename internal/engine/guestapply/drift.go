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
)

// drift finds what has changed in a guest since its plan.
type drift struct {
	*Apply
	// shown is the guest as the plan showed it. It is nil unless the gate compares the guest with it.
	shown *guests.Expected
}

// asPlanned returns work, preceded by the comparison with the prior state.
func (d *drift) asPlanned(work func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if len(d.Decided.Missing) > 0 {
			return fmt.Errorf("%s. Nothing was changed. First %s", guests.DescribeMissing(d.Decided.Missing), explain.MissingVolumeRemedy("the new volumes"))
		}
		if err := d.compareWithPlan(ctx); err != nil {
			return err
		}
		return work(ctx)
	}
}

// compareWithPlan makes the gate compare the guest with the plan from now on, and has it do so once
// before the first change. The permission that it obtains serves that change.
func (d *drift) compareWithPlan(ctx context.Context) error {
	// The devices of a guest that is being created or recreated still change by themselves.
	isUnpacked := d.Kind.Kind == guestconfig.KindContainer && d.State.Devices() != nil // One task has created all of them.
	losesVolume := d.State.Devices() != nil && slices.ContainsFunc(d.Decided.Touches, d.Volumes.givesUp)
	hasItsDevices := d.WasConfigured || isUnpacked || losesVolume
	wasConfigured := hasItsDevices && !d.Decided.ReplacesVolumes
	if !d.State.Provisioned() && !wasConfigured {
		return nil
	}
	if len(d.Decided.Touches) == 0 && !d.changesTags() && d.neededPower() == "" {
		return nil
	}
	d.shown = d.Kind.Expect(d.State)
	d.shown.Destroys = d.Decided.ReplacesVolumes && d.Kind.Kind == guestconfig.KindContainer
	d.journal.Compare = d.shown.Comparing(func(config *guestconfig.Config, writes proxmox.Writes) []string {
		d.shown.Deletes = d.Decided.Deletes // A migration renames them.
		changes := d.shown.Differences(config, d.slotsToChange(config))
		if d.Configured {
			return changes
		}
		return slices.Concat(changes, d.addedTags(config, writes), d.addedProtection(config, writes))
	})
	switch _, err := d.Permission.Obtain(ctx); {
	case proxmox.HasOwnership(err, proxmox.Gone):
		return nil // A reinstall goes on from its holder. Anything else fails at the gate.
	case proxmox.HasOwnership(err, proxmox.Stub) && !d.task.IsZero():
		return nil // The update waits for the task that creates the guest, and the gate compares afterwards.
	case err != nil && !proxmox.HasOwnership(err, proxmox.Damaged): // The write of a missing marker is compared too.
		return err
	}
	return d.checkPower(ctx)
}

// slotsToChange returns the slots that the update has yet to change.
func (d *drift) slotsToChange(config *guestconfig.Config) []string {
	slots := slices.Clone(d.Decided.Touches)
	if d.Configured { // Only the growth of pending volumes is left.
		return slices.DeleteFunc(slots, func(slot string) bool {
			size := d.Volumes.plannedChange(slot, "size_gib")
			return !guests.MustGrow(guestconfig.SizeIn(d.shown.Devices[slot]), size) && !guests.MustGrow(guestconfig.SizeIn(config.Wanted(slot)), size)
		})
	}
	if d.shown.Taken > 0 { // PVE fills and empties these slots as a side effect. Their volumes are deleted by name.
		slots = slices.DeleteFunc(slots, guests.IsDetached)
	}
	for slot := range guests.AllValues(config) {
		if d.shown.Destroys && guestconfig.IsMount(slot) && config.Wanted(slot) != "" { // That includes bind mounts and other guests' volumes.
			slots = append(slots, slot)
		}
	}
	return slots
}

// addedProtection describes a protection that somebody has turned on, if it prevents the update.
func (d *drift) addedProtection(config *guestconfig.Config, writes proxmox.Writes) []string {
	blocksUpdate := config.Get(guests.ProtectionName) == "1" && len(d.Decided.NeedsUnprotected) > 0
	if !blocksUpdate || d.turnsProtectionOff() || writes.Sets(guests.ProtectionName) {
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

// neededPower returns the power state that the plan relies on, or "". A running container
// would be restarted for a migration, and can neither move nor give up a volume. A stopped guest would be
// started after the move of a volume.
func (d *drift) neededPower() string {
	movesOrDeletes := d.Location.Moves() || len(d.Decided.DeletedSlots) > 0 || d.movesVolume()
	switch {
	case guests.Stops(d.Plan, d.State), d.Decided.Resumes, d.Unprovisioned && !d.Decided.UndoesReinstall:
		return ""
	case d.Decided.StopsToMove:
		return guests.PowerRunning
	case d.Kind.Kind == guestconfig.KindContainer && d.State.Status() == guests.PowerStopped && movesOrDeletes:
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
	return !d.Decided.ReplacesVolumes && slices.ContainsFunc(d.Decided.Touches, func(slot string) bool {
		from := codec.Disk{Volume: codec.VolumeIn(prior[slot])}.Storage()
		to := settings.TextOf(settings.Fields(d.Kind.DeviceIn(d.Plan, slot))["storage"])
		return from != "" && to != "" && from != to
	})
}

// changesTags reports whether the update writes the list of tags.
func (d *drift) changesTags() bool {
	return !d.State.Values[guests.TagsName].Equal(d.Plan.Values[guests.TagsName])
}

// unshownTags returns those of a guest's tags that the update would remove although the plan did not show them.
func (d *drift) unshownTags(tags string) []string {
	if !d.changesTags() {
		return nil
	}
	shown := slices.Concat(guests.InLowerCase(d.State.Values[guests.TagsName]), guests.InLowerCase(d.Plan.Values[guests.TagsName]))
	inherited := codec.SplitList(strings.ToLower(d.Decided.Baseline.Values[guests.TagsName].Text))
	shown = slices.Concat(shown, inherited, d.Decided.DeletedTags)
	return slices.DeleteFunc(codec.SplitList(tags), func(tag string) bool { return slices.Contains(shown, strings.ToLower(tag)) })
}

// keepLateTags leaves the tags that the guest has got since the update stopped it. The next plan shows them.
func (d *drift) keepLateTags(w *settings.Writer) {
	if d.shown == nil || settings.IsNull(d.State.Values[guests.TagsName]) || !d.writes().Has(proxmox.OpStop) {
		return
	}
	if w.Desired[guests.TagsName] != w.Actual[guests.TagsName] {
		late := d.unshownTags(w.Actual[guests.TagsName])
		w.Desired[guests.TagsName] = strings.Join(append(codec.SplitList(w.Desired[guests.TagsName]), late...), ";")
	}
}

// addedTags describes the [drift.unshownTags]. If the state has no tags because they were not managed, it only warns.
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
		return nil // A tag is no reason to leave a guest down: see [drift.keepLateTags].
	}
	return []string{"it has got the tags " + strings.Join(added, ", ") + ", which the update would remove"}
}
