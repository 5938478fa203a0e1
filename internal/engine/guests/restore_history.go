package guests

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// The values that restore_trigger has had are in the attribute restore_history, because a killed apply loses the private
// state. The write that ends a creation or a rebuild copies them to the guest's notes, for a state that is lost or not saved.

// RestoreHistoryOf returns the attribute restore_history of a plan or state.
func RestoreHistoryOf(d settings.Document) records.RestoreHistory {
	return d.List(guestschema.RestoreHistoryName)
}

// RestoreHistoryWith returns the value of restore_history that adds the trigger of a plan to some earlier ones.
func RestoreHistoryWith(earlier records.RestoreHistory, plan settings.Document) attr.Value {
	trigger, backup := plan.Values[guestschema.RestoreTriggerName], plan.Values[guestschema.RestoreFromName]
	switch {
	case settings.IsUnknown(trigger), settings.TextOf(trigger) != "" && settings.IsUnknown(backup):
		return types.ListUnknown(types.StringType)
	case settings.TextOf(trigger) != "":
		earlier = earlier.With(RestoreHistoryEntry(plan))
	}
	return RestoreHistoryValue(earlier)
}

// RestoreHistoryEntry returns the [records.RestoreRequest] of a plan's trigger and backup.
func RestoreHistoryEntry(plan settings.Document) string {
	return records.RestoreRequest(plan.Text(guestschema.RestoreTriggerName), plan.Text(guestschema.RestoreFromName))
}

// RestoreHistoryValue returns a history as the value of restore_history.
func RestoreHistoryValue(history records.RestoreHistory) attr.Value {
	if len(history) == 0 {
		return types.ListNull(types.StringType)
	}
	return types.ListValueMust(types.StringType, settings.Texts(history))
}

// takeOverRestores adds to the prior state the finished restores that it lacks. Notes that a restore in Proxmox VE has
// brought back are older than the state, and add nothing.
func (f *Refresh) takeOverRestores() {
	noted, known := records.RestoreHistoryIn(f.Inspection.Config.Description(), f.Guest.VMID), RestoreHistoryOf(f.State)
	if len(noted) == 0 || f.kind.OnlyTemplates || slices.Contains(known, noted[len(noted)-1]) {
		return
	}
	f.State = f.State.Clone()
	f.State.Values[guestschema.RestoreHistoryName] = RestoreHistoryValue(known.With(noted...))
}
