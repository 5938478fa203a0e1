package stored

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// The keys in which a guest's private state had what is now in the attribute applied.
const pathsKey, slotsKey = "applied", "disks"

// oldKeys are the keys that only released states have. No other key may have such a name.
var oldKeys = []string{
	pathsKey, slotsKey,
	// These served only one plan, as the fields of [tfbase.PrivatePlan] do.
	"attaches", "backup", "decision", "deletion_allowed", "destroyed", "has_system", "held", "hidden_loss",
	"missing", "no_holder", "planned", "removed", "resumed", "successor", "untainted", "users", "uses_checked",
}

// upgradePrivate returns a private state in today's form, and what it had that now belongs in the attribute applied.
func upgradePrivate(private []byte) (_ []byte, applied privateApplied) {
	if !slices.ContainsFunc(oldKeys, func(key string) bool { return bytes.Contains(private, []byte(`"`+key+`"`)) }) {
		return private, applied
	}
	private = handover.EditPrivate(private, func(keys handover.PrivateKeys) {
		applied = privateAppliedIn(keys)
		for _, key := range oldKeys {
			delete(keys, key)
		}
	})
	return private, applied
}

// privateApplied is a guest's bookkeeping from private state. The zero value changes nothing.
type privateApplied struct {
	keys handover.PrivateKeys
	// value is the same as the attribute applied.
	value string
}

func privateAppliedIn(keys handover.PrivateKeys) privateApplied {
	b := settings.Bookkeeping{Applied: settings.Applied{}, WasConfigured: true}
	var paths []string
	// A missing key lists nothing, so no setting is reverted and no volume deleted for it.
	_ = json.Unmarshal(keys[pathsKey], &paths)
	_ = json.Unmarshal(keys[slotsKey], &b.Known.Slots)
	for _, at := range paths {
		b.Applied[at] = true
	}
	kept := maps.Clone(keys)
	maps.DeleteFunc(kept, func(key string, _ []byte) bool { return key != pathsKey && key != slotsKey })
	return privateApplied{keys: kept, value: settings.TextOf(b.Value())}
}

// into returns a state with the bookkeeping in its attribute, or the same pointer if there is nothing to add.
func (a privateApplied) into(state *tfprotov6.DynamicValue) *tfprotov6.DynamicValue {
	if a.value == "" || !rawvalue.Of(state).At(settings.AppliedName).IsNull() {
		return state
	}
	return with(state, settings.AppliedName, encoded(a.value))
}

// outOf undoes [privateApplied.into], unless the resource has changed the attribute.
func (a privateApplied) outOf(state *tfprotov6.DynamicValue) *tfprotov6.DynamicValue {
	if textIn(state, settings.AppliedName) != a.value {
		return state
	}
	return with(state, settings.AppliedName, rawvalue.Null)
}

// keptIn returns a private state with the old keys, for a state whose attribute may stay null.
func (a privateApplied) keptIn(private []byte) []byte {
	if a.value == "" {
		return private
	}
	return handover.EditPrivate(private, func(keys handover.PrivateKeys) { maps.Copy(keys, a.keys) })
}
