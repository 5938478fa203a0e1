package guests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A slot is an address: by the time of a write it may contain another device than the plan showed. So
// the gate compares what the update touches with the plan at every permission. Drift in anything else
// stays for the next plan.

// ChangedError reports that a guest is not as the plan showed it.
type ChangedError struct{ Changes []string }

func (e *ChangedError) Error() string {
	return "it has changed since the plan: " + strings.Join(e.Changes, "; ")
}

func (e *ChangedError) report(action string, diags *diag.Diagnostics) {
	diags.AddError("Cannot "+action+": it has changed since the plan",
		losses.Bullets(e.Changes)+"\n\nPlan again, without -refresh=false, and check that the new plan does what you want. "+
			"If you need that flag, run `terraform apply -refresh-only` first.")
}

// reportOthers adds the errors that are joined with e in all, such as that of a restart after the refusal.
func (e *ChangedError) reportOthers(action string, all error, diags *diag.Diagnostics) {
	if others := e.othersIn(all); others != nil {
		diags.AddError("Cannot "+action+": another step failed too", others.Error())
	}
}

// othersIn returns the parts of err that do not report the same changes as e, or nil.
func (e *ChangedError) othersIn(err error) error {
	var changed *ChangedError
	if !errors.As(err, &changed) || !slices.Equal(changed.Changes, e.Changes) {
		return err
	}
	var joined interface{ Unwrap() []error }
	var others []error
	if errors.As(err, &joined) {
		for _, each := range joined.Unwrap() {
			others = append(others, e.othersIn(each))
		}
	}
	return errors.Join(others...)
}

func changedError(changes []string) error {
	if len(changes) == 0 {
		return nil
	}
	return &ChangedError{changes}
}

// WithPriorDrives returns a configuration in which each slot has the drive of the prior state. The plan
// that the apply repeats then decides as the approved one did, and the apply reports the difference.
func (d *Draft) WithPriorDrives(config *guestconfig.Config) *guestconfig.Config {
	prior := d.Kind.expect(d.State)
	if prior.devices == nil {
		return config
	}
	shown := *config
	shown.Current, shown.Pending = maps.Clone(config.Current), maps.Clone(config.Pending)
	for _, slot := range prior.slotsOf(config) {
		if !guestconfig.IsDrive(slot) || prior.isSame(slot, prior.devices[slot], config.Wanted(slot)) {
			continue
		}
		delete(shown.Pending, slot)
		delete(shown.Current, slot)
		if prior.devices[slot] != "" {
			shown.Current[slot] = prior.devices[slot]
		}
	}
	return &shown
}

// asPlanned returns work, preceded by the comparison with the prior state.
func (a *Apply) asPlanned(work func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if len(a.Decided.Missing) > 0 {
			return fmt.Errorf("%s. Nothing was changed. First %s", describeMissing(a.Decided.Missing), missingRemedy)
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
	shown := a.Kind.expect(a.State)
	shown.destroys = a.Decided.ReplacesVolumes && a.Kind.Kind == guestconfig.KindContainer
	a.journal.Compare = shown.comparing(func(config *guestconfig.Config, writes proxmox.Writes) []string {
		shown.deletes = a.Decided.Deletes // A migration renames them.
		changes := shown.differences(config, a.slotsToChange(shown, config))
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

// comparing returns a [proxmox.Journal.Compare] that fails with the changes that find describes.
func (e *expected) comparing(find func(*guestconfig.Config, proxmox.Writes) []string) func(*guestconfig.Config, proxmox.Writes) error {
	return func(config *guestconfig.Config, writes proxmox.Writes) error {
		if config.VMID != e.vmid || config.Kind != e.kind.Kind || lifecycle.HoldsLeftovers(config) {
			return nil
		}
		e.advance(config, writes)
		return changedError(find(config, writes))
	}
}

// slotsToChange returns the slots that the update has yet to change.
func (a *Apply) slotsToChange(shown *expected, config *guestconfig.Config) []string {
	slots := slices.Clone(a.Decided.Touches)
	if a.Configured { // Only the growth of pending volumes is left.
		return slices.DeleteFunc(slots, func(slot string) bool {
			size := a.plannedChange(slot, "size_gib")
			return !mustGrow(guestconfig.SizeIn(shown.devices[slot]), size) && !mustGrow(guestconfig.SizeIn(config.Wanted(slot)), size)
		})
	}
	if shown.taken > 0 { // PVE fills and empties these slots as a side effect. Their volumes are deleted by name.
		slots = slices.DeleteFunc(slots, isDetached)
	}
	for slot := range AllValues(config) {
		if shown.destroys && guestconfig.IsMount(slot) && config.Wanted(slot) != "" { // That includes bind mounts and other guests' volumes.
			slots = append(slots, slot)
		}
	}
	return slots
}

// addedProtection describes a protection that somebody has turned on, if it prevents the update.
func (a *Apply) addedProtection(config *guestconfig.Config, writes proxmox.Writes) []string {
	if config.Get(protectionName) != "1" || len(a.Decided.NeedsUnprotected) == 0 || a.turnsProtectionOff() || writes.Sets(protectionName) {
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
		return changedError([]string{fmt.Sprintf("it was %s, and is %s now", needed, power)})
	}
	return err
}

// neededPower returns the power state of a container that the plan relies on, or "". A running one
// would be restarted for a migration, and can neither move nor give up a volume. A stopped one would be
// started after the move of a volume.
func (a *Apply) neededPower() string {
	movesOrDeletes := a.Moves() || len(a.Decided.DeletedSlots) > 0 || a.movesVolume()
	switch {
	case a.Kind.Kind != guestconfig.KindContainer, stops(a.Plan, a.State), a.Unprovisioned:
		return ""
	case a.Decided.StopsToMove:
		return PowerRunning
	case a.State.Status() == PowerStopped && movesOrDeletes:
		return PowerStopped
	}
	return ""
}

// checkStopShown returns a [*ChangedError] if an unfinished guest that is to stay stopped was started
// after the plan.
func (a *Apply) checkStopShown(ctx context.Context) error {
	if changesPower(a.Plan, a.State) || wasSeenUp(a.State) {
		return nil
	}
	power, err := lifecycle.SteadyPower(ctx, a.Client, a.Guest, progress(ctx))
	if err == nil && power != lifecycle.PowerStopped {
		return changedError([]string{fmt.Sprintf("it was stopped, and is %s now", power)})
	}
	return err
}

// movesVolume reports whether the plan puts an existing volume on another storage.
func (a *Apply) movesVolume() bool {
	prior := devicesIn(a.State)
	return !a.Decided.ReplacesVolumes && slices.ContainsFunc(a.Decided.Touches, func(slot string) bool {
		from := codec.Disk{Volume: codec.VolumeIn(prior[slot])}.Storage()
		to := settings.TextOf(settings.Fields(a.Kind.deviceIn(a.Plan, slot))["storage"])
		return from != "" && to != "" && from != to
	})
}

// changesTags reports whether the update writes the list of tags.
func (a *Apply) changesTags() bool { return !a.State.Values[tagsName].Equal(a.Plan.Values[tagsName]) }

// unshownTags returns those of a guest's tags that the update would remove although the plan did not show them.
func (a *Apply) unshownTags(tags string) []string {
	if !a.changesTags() {
		return nil
	}
	shown := slices.Concat(inLowerCase(a.State.Values[tagsName]), inLowerCase(a.Plan.Values[tagsName]))
	return slices.DeleteFunc(codec.SplitList(tags), func(tag string) bool { return slices.Contains(shown, strings.ToLower(tag)) })
}

// keepLateTags leaves the tags that the guest has got since the update stopped it. The next plan shows them.
func (a *Apply) keepLateTags(w *settings.Writer) {
	if a.journal.Compare == nil || settings.IsNull(a.State.Values[tagsName]) || !a.writes().Has(proxmox.OpStop) {
		return
	}
	if late := a.unshownTags(w.Actual[tagsName]); len(late) > 0 && w.Desired[tagsName] != w.Actual[tagsName] {
		w.Desired[tagsName] = strings.Join(append(codec.SplitList(w.Desired[tagsName]), late...), ";")
	}
}

// addedTags describes the [Apply.unshownTags]. If the state has no tags because they were not managed, it only warns.
func (a *Apply) addedTags(config *guestconfig.Config, writes proxmox.Writes) []string {
	added := a.unshownTags(EffectiveValues(config)[tagsName])
	switch {
	case len(added) == 0:
		return nil
	case settings.IsNull(a.State.Values[tagsName]):
		a.Diags.AddAttributeWarning(settings.At(tagsName), "Tags that were not configured are removed",
			fmt.Sprintf("%s had the tags %s. To keep them, add them to tags.", a.Kind.Describe(a.State), strings.Join(added, ", ")))
		return nil
	case writes.Has(proxmox.OpStop):
		return nil // A tag is no reason to leave a guest down: see [Apply.keepLateTags].
	}
	return []string{"it has got the tags " + strings.Join(added, ", ") + ", which the update would remove"}
}
