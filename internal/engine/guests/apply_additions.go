package guests

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// A refresh reads only the settings and slots that the state has. So the state of a failed update needs
// those that it has added, or the plan of the earlier configuration would be empty, and they would stay.

// additionsTimeout limits the read after a failure, whose cause may be that the node is down.
const additionsTimeout = 5 * time.Second

// RecordDevice records that a device was added before the main write, which may still fail.
func (a *Apply) RecordDevice(slot string) { a.writtenSlots = append(a.writtenSlots, slot) }

// saveAdditions puts the newly configured settings and devices that a failed update has written into its state.
func (a *Apply) saveAdditions(ctx context.Context, state settings.Document) {
	table, prior := a.Kind.Table, a.Kind.configuredPaths(a.State)
	added := maps.Clone(a.Decided.Applied)
	maps.DeleteFunc(added, func(at string, _ bool) bool { return prior[at] })
	mayHaveWritten := a.Configured || len(a.writtenSlots) > 0 || a.written.before != nil
	if !mayHaveWritten || len(added) == 0 || !a.changesOnly() {
		return
	}
	listed := a.forgetNewlyListed(state)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), additionsTimeout)
	defer cancel()
	if a.Decided.RunsReinstall || a.read(ctx) != nil {
		return // The apply has its error already.
	}
	values := EffectiveValues(a.Latest)
	written := a.writtenValues(values)
	maps.DeleteFunc(written, func(key, _ string) bool { return slices.Contains(listed, key) })
	planned := (&settings.Reader{Values: values, Purpose: settings.Settling}).Object(table, "", a.Plan.Object())
	actual := (&settings.Reader{Values: values, Purpose: settings.Refreshing}).Object(table, "", planned)
	isWritten := func(key string) bool { return written[key] != "" || a.Configured && !slices.Contains(listed, key) }
	maps.Copy(state.Values, table.Additions(state.Object(), actual, isWritten))
	a.saveAddedDevices(state, values)
	a.Kind.reportDeprecated(state, state.Values["network"])
	if !a.Configured && len(written) > 0 {
		applied, known := settings.AppliedIn(state)
		for at := range table.ConfiguredPaths(state) {
			if added[at] {
				applied[at] = true
			}
		}
		state.Values[settings.AppliedName] = applied.Value(slices.Compact(slices.Sorted(slices.Values(append(known, a.Kind.volumeSlots(written)...)))))
	}
}

// writtenValues returns those of the guest's values that the update has changed. PVE keeps a part of a
// write that fails.
func (a *Apply) writtenValues(values map[string]string) map[string]string {
	var before map[string]string
	if a.written.before != nil {
		before = EffectiveValues(a.written.before)
	}
	written := maps.Clone(values)
	maps.DeleteFunc(written, func(key, value string) bool {
		isChanged := a.written.update.Set[key] != "" && before[key] != value
		return !isChanged && !slices.Contains(a.writtenSlots, key)
	})
	return written
}

// forgetNewlyListed returns the slots of the devices that the guest had, and that the update is the first
// to list, without changing them. They stay unmanaged, because a revert would otherwise remove them.
func (a *Apply) forgetNewlyListed(state settings.Document) (slots []string) {
	applied, known := settings.AppliedIn(state)
	_, knownBefore := settings.AppliedIn(a.State)
	for slot := range a.State.Devices() {
		for _, g := range a.Kind.Table.Groups {
			at := g.PathOf(slot)
			if g.Has(slot) && !g.NeverRemoved && a.Decided.Applied.Has(at) && !a.Applied.Has(at) && a.written.update.Set[slot] == "" {
				slots = append(slots, slot)
				applied.Forget(at)
			}
		}
	}
	if a.Configured && len(slots) > 0 {
		known = slices.DeleteFunc(known, func(slot string) bool { return slices.Contains(slots, slot) && !slices.Contains(knownBefore, slot) })
		state.Values[settings.AppliedName] = applied.Value(known)
	}
	return slots
}

// saveAddedDevices completes the devices attribute, for a plan without a refresh.
func (a *Apply) saveAddedDevices(state settings.Document, values map[string]string) {
	devices := state.Devices()
	if devices == nil {
		return
	}
	for _, slot := range a.Decided.Touches {
		if values[slot] != "" && a.Kind.deviceIn(a.State, slot) == nil && a.Kind.deviceIn(state, slot) != nil {
			devices[slot] = types.StringValue(values[slot])
		}
	}
	state.Values["devices"] = types.MapValueMust(types.StringType, devices)
}
