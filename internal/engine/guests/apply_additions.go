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
	wrote := a.Configured || len(a.writtenSlots) > 0
	if !wrote || len(added) == 0 || !a.changesOnly() || a.Decided.RunsReinstall {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), additionsTimeout)
	defer cancel()
	if a.read(ctx) != nil {
		return // The apply has its error already.
	}
	values := EffectiveValues(a.Latest)
	planned := (&settings.Reader{Values: values, Purpose: settings.Settling}).Object(table, "", a.Plan.Object())
	actual := (&settings.Reader{Values: values, Purpose: settings.Refreshing}).Object(table, "", planned)
	isWritten := func(key string) bool { return a.Configured || slices.Contains(a.writtenSlots, key) }
	maps.Copy(state.Values, table.Additions(state.Object(), actual, isWritten))
	a.saveAddedDevices(state, values)
	a.Kind.reportDeprecated(state, state.Values["network"])
	if !a.Configured {
		applied, known := settings.AppliedIn(state)
		for at := range table.ConfiguredPaths(state) {
			if added[at] {
				applied[at] = true
			}
		}
		state.Values[settings.AppliedName] = applied.Value(slices.Compact(slices.Sorted(slices.Values(append(known, a.writtenSlots...)))))
	}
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
