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
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A slot is an address: by the apply it may contain another device than the plan showed. So an apply
// compares what it is about to touch with the prior state, before its first change. Drift in anything
// else stays for the next plan.

// ChangedError reports that a guest is not as the plan showed it.
type ChangedError struct{ Changes []string }

func (e *ChangedError) Error() string {
	return "it has changed since the plan: " + strings.Join(e.Changes, "; ")
}

func (e *ChangedError) report(action string, diags *diag.Diagnostics) {
	diags.AddError("Cannot "+action+": it has changed since the plan",
		losses.Bullets(e.Changes)+"\n\nPlan again, without -refresh=false, and check that the new plan does what you want.")
}

func changedError(changes []string) error {
	if len(changes) == 0 {
		return nil
	}
	return &ChangedError{changes}
}

// devicesIn returns the devices of a state by slot, or nil if it has no record of them.
func devicesIn(state settings.Document) map[string]string {
	if !settings.IsKnown(state.Values["devices"]) {
		return nil
	}
	devices := map[string]string{}
	for slot, device := range state.Devices() {
		devices[slot] = settings.TextOf(device)
	}
	return devices
}

// WithPriorDrives returns a configuration in which each slot has the drive of the prior state. The plan
// that the apply repeats then decides as the approved one did, and the apply reports the difference.
func (d *Draft) WithPriorDrives(config *guestconfig.Config) *guestconfig.Config {
	prior, actual := devicesIn(d.State), EffectiveValues(config)
	if prior == nil {
		return config
	}
	shown := *config
	shown.Current, shown.Pending = maps.Clone(config.Current), maps.Clone(config.Pending)
	for _, slot := range slices.AppendSeq(slices.Collect(maps.Keys(prior)), maps.Keys(actual)) {
		if !guestconfig.IsDrive(slot) || guestconfig.Identity(slot, prior[slot]) == guestconfig.Identity(slot, actual[slot]) {
			continue
		}
		delete(shown.Pending, slot)
		delete(shown.Current, slot)
		if prior[slot] != "" {
			shown.Current[slot] = prior[slot]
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

// compareWithPlan returns a [*ChangedError] if what the update touches differs from the prior state.
// The permission that it obtains serves the first change.
func (a *Apply) compareWithPlan(ctx context.Context) error {
	needed := a.neededPower()
	// The devices of a guest that is being created or recreated still change by themselves.
	wasConfigured := len(a.Applied) > 0 && !a.Decided.ReplacesVolumes
	isSettled := a.State.Provisioned() || wasConfigured
	if !isSettled {
		return nil // That includes a new guest, which has no state to compare.
	}
	if reliesOnState := len(a.Decided.Touches) > 0 || a.changesTags() || needed != ""; !reliesOnState {
		return nil
	}
	config, err := a.Permit(ctx)
	var refused *proxmox.OwnershipError
	switch {
	case errors.As(err, &refused) && refused.Ownership == proxmox.Damaged && refused.Found != nil:
		config = refused.Found // The update may write the marker.
	case proxmox.HasOwnership(err, proxmox.Gone):
		return nil // A reinstall goes on from its holder. Anything else fails at the gate.
	case err != nil:
		return err
	}
	if a.Decided.ReplacesVolumes && a.Kind.Kind == guestconfig.KindContainer { // It is destroyed with all its volumes.
		if err := a.Kind.CheckShown(a.State, config); err != nil {
			return err
		}
	}
	changes := slices.Concat(a.changedDevices(config), a.addedMounts(config), a.addedTags(config))
	if config.Get(protectionName) == "1" && len(a.Decided.NeedsUnprotected) > 0 && !a.turnsProtectionOff() {
		changes = append(changes, "it is protected now, which does not allow the change of "+strings.Join(a.Decided.NeedsUnprotected, ", "))
	}
	if needed != "" {
		power, err := lifecycle.SteadyPower(ctx, a.Client, a.Guest, progress(ctx))
		if err != nil {
			return err
		}
		if string(power) != needed {
			changes = append(changes, fmt.Sprintf("it was %s, and is %s now", needed, power))
		}
	}
	return changedError(changes)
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

// changedDevices describes the touched slots that contain another device than in the prior state. The
// guest's own volume must also have the same size, because PVE gives its name out again.
func (a *Apply) changedDevices(config *guestconfig.Config) (changes []string) {
	prior, actual := devicesIn(a.State), EffectiveValues(config)
	if prior == nil {
		return nil
	}
	for _, slot := range a.Decided.Touches {
		was, is := prior[slot], actual[slot]
		before, now := guestconfig.SizeIn(was), guestconfig.SizeIn(is)
		hasSize := a.Kind.isOwnVolume(config.VMID, slot, was) && before != 0
		isRounded := now.Satisfies(before) || before.Satisfies(now) // A migration or a rescan rewrites size=.
		resized := before != now && (hasSize && !isRounded || a.Decided.Deletes.Has(codec.VolumeIn(was)))
		if resized || guestconfig.Identity(slot, was) != guestconfig.Identity(slot, is) {
			changes = append(changes, changeIn(slot, was, is))
		}
	}
	return changes
}

// addedMounts describes the mount points that a container's reinstall would drop although the plan did
// not show them, such as a bind mount or another guest's volume.
func (a *Apply) addedMounts(config *guestconfig.Config) (changes []string) {
	prior, actual := devicesIn(a.State), EffectiveValues(config)
	if prior == nil || !a.Decided.ReplacesVolumes || a.Kind.Kind != guestconfig.KindContainer {
		return nil
	}
	for _, slot := range slices.Sorted(maps.Keys(actual)) {
		isOther := guestconfig.Identity(slot, prior[slot]) != guestconfig.Identity(slot, actual[slot])
		if guestconfig.IsMount(slot) && isOther && !slices.Contains(a.Decided.Touches, slot) {
			changes = append(changes, changeIn(slot, prior[slot], actual[slot]))
		}
	}
	return changes
}

func changeIn(slot, was, is string) string {
	return fmt.Sprintf("%s contained %s, and now contains %s", slot, guestconfig.DescribeDevice(slot, was), guestconfig.DescribeDevice(slot, is))
}

// changesTags reports whether the update writes the list of tags.
func (a *Apply) changesTags() bool { return !a.State.Values[tagsName].Equal(a.Plan.Values[tagsName]) }

// addedTags describes the tags that the update would remove although the plan did not show them. If
// the state has no tags because they were not managed, it only warns.
func (a *Apply) addedTags(config *guestconfig.Config) []string {
	if !a.changesTags() {
		return nil
	}
	shown := slices.Concat(inLowerCase(a.State.Values[tagsName]), inLowerCase(a.Plan.Values[tagsName]))
	added := slices.DeleteFunc(codec.SplitList(EffectiveValues(config)[tagsName]), func(tag string) bool { return slices.Contains(shown, strings.ToLower(tag)) })
	switch {
	case len(added) == 0:
		return nil
	case settings.IsNull(a.State.Values[tagsName]):
		a.Diags.AddAttributeWarning(settings.At(tagsName), "Tags that were not configured are removed",
			fmt.Sprintf("%s had the tags %s. To keep them, add them to tags.", a.Kind.Describe(a.State), strings.Join(added, ", ")))
		return nil
	}
	return []string{"it has got the tags " + strings.Join(added, ", ") + ", which the update would remove"}
}

// checkDisplaced returns a [*ChangedError] if a write would take a volume out of a slot that had
// another in the prior state. An update may wait for long after [Apply.compareWithPlan].
func (a *Apply) checkDisplaced(actual map[string]string, update proxmox.ConfigUpdate) error {
	prior := devicesIn(a.State)
	if !a.changesOnly() || prior == nil {
		return nil
	}
	var changes []string
	for _, slot := range slices.Concat(slices.Sorted(maps.Keys(update.Set)), update.Delete) {
		volid := codec.VolumeIn(actual[slot])
		displaces := volid != "" && a.Kind.isVolume(slot, actual[slot]) && volid != codec.VolumeIn(update.Set[slot])
		if displaces && volid != a.VolumeNow(codec.VolumeIn(prior[slot])) {
			changes = append(changes, changeIn(slot, prior[slot], actual[slot]))
		}
	}
	return changedError(changes)
}

// CheckDeletions returns an error if destroying the guest would delete a volume that the plan did not name.
func (a *Apply) CheckDeletions(config *guestconfig.Config) error {
	for _, slot := range slices.Sorted(maps.Keys(config.Current)) {
		if device := config.Get(slot); a.Kind.isOwnVolume(config.VMID, slot, device) && !a.Decided.Deletes.Has(codec.VolumeIn(device)) {
			return &proxmox.UnplannedDeletionError{Slot: slot, Device: device}
		}
	}
	return nil
}

// CheckShown returns a [*ChangedError] if a guest that is about to be destroyed owns a volume that the
// prior state, and so the plan, did not have.
func (k *Kind) CheckShown(state settings.Document, config *guestconfig.Config) error {
	prior := devicesIn(state)
	if prior == nil {
		return nil // It was never read: a refresh skips a guest while PVE creates it.
	}
	sizes, attached := map[string]codec.Size{}, map[string]bool{}
	for slot, device := range prior {
		volid := codec.VolumeIn(device)
		sizes[volid], attached[volid] = max(sizes[volid], guestconfig.SizeIn(device)), attached[volid] || !isDetached(slot)
	}
	var changes []string
	actual := EffectiveValues(config)
	for _, slot := range slices.Sorted(maps.Keys(actual)) {
		volid, size := codec.VolumeIn(actual[slot]), guestconfig.SizeIn(actual[slot])
		if actual[slot] == prior[slot] || !k.isOwnVolume(config.VMID, slot, actual[slot]) || vmreinstall.IsStaged(actual[slot]) {
			continue
		}
		was, shown := sizes[volid]
		isResized := was != 0 && size != 0 && was != size
		// The state has no size of an unused volume, so nothing tells it from a new disk with its name.
		if !shown || isResized || !attached[volid] && !isDetached(slot) {
			changes = append(changes, changeIn(slot, prior[slot], actual[slot]))
		}
	}
	return changedError(changes)
}
