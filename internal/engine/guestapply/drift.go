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
)

// asPlanned returns work, preceded by the comparison with the prior state.
func (a *Apply) asPlanned(work func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if len(a.Decided.Missing) > 0 {
			return fmt.Errorf("%s. Nothing was changed. First %s", guests.DescribeMissing(a.Decided.Missing), guests.MissingRemedy)
		}
		if err := a.compareWithPlan(ctx); err != nil {
			return err
		}
		return work(ctx)
	}
}

// compareWithPlan makes the gate compare the guest with the plan from now on, and has it do so once
// before the first change. The permission that it obtains serves that change.
func (a *Apply) compareWithPlan(ctx context.Context) error {
	// The devices of a guest that is being created or recreated still change by themselves.
	wasConfigured := len(a.Applied) > 0 && !a.Decided.ReplacesVolumes
	if !a.State.Provisioned() && !wasConfigured {
		return nil
	}
	if len(a.Decided.Touches) == 0 && !a.changesTags() && a.neededPower() == "" {
		return nil
	}
	shown := a.Kind.Expect(a.State)
	shown.Destroys = a.Decided.ReplacesVolumes && a.Kind.Kind == guestconfig.KindContainer
	a.journal.Compare = shown.Comparing(func(config *guestconfig.Config, writes proxmox.Writes) []string {
		shown.Deletes = a.Decided.Deletes // A migration renames them.
		changes := shown.Differences(config, a.slotsToChange(shown, config))
		if a.Configured {
			return changes
		}
		return slices.Concat(changes, a.addedTags(config, writes), a.addedProtection(config, writes))
	})
	switch _, err := a.Permit(ctx); {
	case proxmox.HasOwnership(err, proxmox.Gone):
		return nil // A reinstall goes on from its holder. Anything else fails at the gate.
	case proxmox.HasOwnership(err, proxmox.Stub) && !a.task.IsZero():
		return nil // The update waits for the task that creates the guest, and the gate compares afterwards.
	case err != nil && !proxmox.HasOwnership(err, proxmox.Damaged): // The write of a missing marker is compared too.
		return err
	}
	return a.checkPower(ctx)
}

// slotsToChange returns the slots that the update has yet to change.
func (a *Apply) slotsToChange(shown *guests.Expected, config *guestconfig.Config) []string {
	slots := slices.Clone(a.Decided.Touches)
	if a.Configured { // Only the growth of pending volumes is left.
		return slices.DeleteFunc(slots, func(slot string) bool {
			size := a.plannedChange(slot, "size_gib")
			return !guests.MustGrow(guestconfig.SizeIn(shown.Devices[slot]), size) && !guests.MustGrow(guestconfig.SizeIn(config.Wanted(slot)), size)
		})
	}
	if shown.Taken > 0 { // PVE fills and empties these slots as a side effect. Their volumes are deleted by name.
		slots = slices.DeleteFunc(slots, guests.IsDetached)
	}
	for slot := range guests.AllValues(config) {
		if shown.Destroys && guestconfig.IsMount(slot) && config.Wanted(slot) != "" { // That includes bind mounts and other guests' volumes.
			slots = append(slots, slot)
		}
	}
	return slots
}

// addedProtection describes a protection that somebody has turned on, if it prevents the update.
func (a *Apply) addedProtection(config *guestconfig.Config, writes proxmox.Writes) []string {
	if config.Get(guests.ProtectionName) != "1" || len(a.Decided.NeedsUnprotected) == 0 || a.turnsProtectionOff() || writes.Sets(guests.ProtectionName) {
		return nil
	}
	return []string{"it is protected now, which does not allow the change of " + strings.Join(a.Decided.NeedsUnprotected, ", ")}
}

// checkPower returns a [*ChangedError] if the guest is not in the power state that the plan relies on.
func (a *Apply) checkPower(ctx context.Context) error {
	needed := a.neededPower()
	if needed == "" {
		return nil
	}
	power, err := lifecycle.SteadyPower(ctx, a.Client, a.Guest, progress(ctx))
	if err == nil && string(power) != needed {
		return guests.NewChangedError([]string{fmt.Sprintf("it was %s, and is %s now", needed, power)})
	}
	return err
}

// neededPower returns the power state that the plan relies on, or "". A running container
// would be restarted for a migration, and can neither move nor give up a volume. A stopped guest would be
// started after the move of a volume.
func (a *Apply) neededPower() string {
	movesOrDeletes := a.Moves() || len(a.Decided.DeletedSlots) > 0 || a.movesVolume()
	switch {
	case guests.Stops(a.Plan, a.State), a.Unprovisioned && !a.Decided.UndoesReinstall:
		return ""
	case a.Decided.StopsToMove:
		return guests.PowerRunning
	case a.Kind.Kind == guestconfig.KindContainer && a.State.Status() == guests.PowerStopped && movesOrDeletes:
		return guests.PowerStopped
	}
	return ""
}

// checkStopShown returns a [*ChangedError] if an unfinished guest that is to stay stopped was started
// after the plan.
func (a *Apply) checkStopShown(ctx context.Context) error {
	if guests.ChangesPower(a.Plan, a.State) || guests.WasSeenUp(a.State) {
		return nil
	}
	power, err := lifecycle.SteadyPower(ctx, a.Client, a.Guest, progress(ctx))
	if err == nil && power != lifecycle.PowerStopped {
		return guests.NewChangedError([]string{fmt.Sprintf("it was stopped, and is %s now", power)})
	}
	return err
}

// movesVolume reports whether the plan puts an existing volume on another storage.
func (a *Apply) movesVolume() bool {
	prior := guests.DevicesIn(a.State)
	return !a.Decided.ReplacesVolumes && slices.ContainsFunc(a.Decided.Touches, func(slot string) bool {
		from := codec.Disk{Volume: codec.VolumeIn(prior[slot])}.Storage()
		to := settings.TextOf(settings.Fields(a.Kind.DeviceIn(a.Plan, slot))["storage"])
		return from != "" && to != "" && from != to
	})
}

// changesTags reports whether the update writes the list of tags.
func (a *Apply) changesTags() bool {
	return !a.State.Values[guests.TagsName].Equal(a.Plan.Values[guests.TagsName])
}

// unshownTags returns those of a guest's tags that the update would remove although the plan did not show them.
func (a *Apply) unshownTags(tags string) []string {
	if !a.changesTags() {
		return nil
	}
	shown := slices.Concat(guests.InLowerCase(a.State.Values[guests.TagsName]), guests.InLowerCase(a.Plan.Values[guests.TagsName]))
	inherited := codec.SplitList(strings.ToLower(a.Decided.Baseline.Values[guests.TagsName].Text))
	shown = slices.Concat(shown, inherited, a.Decided.DeletedTags)
	return slices.DeleteFunc(codec.SplitList(tags), func(tag string) bool { return slices.Contains(shown, strings.ToLower(tag)) })
}

// keepLateTags leaves the tags that the guest has got since the update stopped it. The next plan shows them.
func (a *Apply) keepLateTags(w *settings.Writer) {
	if a.journal.Compare == nil || settings.IsNull(a.State.Values[guests.TagsName]) || !a.writes().Has(proxmox.OpStop) {
		return
	}
	if late := a.unshownTags(w.Actual[guests.TagsName]); len(late) > 0 && w.Desired[guests.TagsName] != w.Actual[guests.TagsName] {
		w.Desired[guests.TagsName] = strings.Join(append(codec.SplitList(w.Desired[guests.TagsName]), late...), ";")
	}
}

// addedTags describes the [Apply.unshownTags]. If the state has no tags because they were not managed, it only warns.
func (a *Apply) addedTags(config *guestconfig.Config, writes proxmox.Writes) []string {
	added := a.unshownTags(guests.EffectiveValues(config)[guests.TagsName])
	switch {
	case len(added) == 0:
		return nil
	case settings.IsNull(a.State.Values[guests.TagsName]):
		a.Diags.AddAttributeWarning(settings.At(guests.TagsName), "Tags that were not configured are removed",
			fmt.Sprintf("%s had the tags %s. To keep them, add them to tags.", a.Kind.Describe(a.State), strings.Join(added, ", ")))
		return nil
	case writes.Has(proxmox.OpStop):
		return nil // A tag is no reason to leave a guest down: see [Apply.keepLateTags].
	}
	return []string{"it has got the tags " + strings.Join(added, ", ") + ", which the update would remove"}
}
