package stored

import (
	"bytes"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/vmihailenco/msgpack/v5"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/server/rawvalue"
)

// The old words of a guest's attribute applied.
const (
	// oldLabel has the place of [settings.AppliedLabel].
	oldLabel = "bookkeeping, safe to ignore: "
	// sizePrefix starts what reads like a volume's slot, but has the size of a volume that could not be deleted. It is
	// dropped, because a size does not identify a volume.
	sizePrefix = "left-"
)

// upgradeState returns a state with today's form of each value.
func upgradeState(state *tfprotov6.DynamicValue) *tfprotov6.DynamicValue {
	state = upgradeBackup(state)
	if raw := rawvalue.Of(state); !bytes.Contains(raw, []byte(oldLabel)) && !bytes.Contains(raw, []byte(sizePrefix)) {
		return state
	}
	old := textIn(state, settings.AppliedName)
	if current := upgradeApplied(old); current != old {
		return with(state, settings.AppliedName, encoded(current))
	}
	return state
}

// removedMark followed the backup in restore_from once that line was removed.
const removedMark = " (no longer configured)"

// upgradeBackup copies a guest's backup from restore_from to restored_from, if the state lacks it there.
func upgradeBackup(state *tfprotov6.DynamicValue) *tfprotov6.DynamicValue {
	old := textIn(state, guestschema.RestoreFromName)
	if old == "" || textIn(state, guestschema.RestoredFromName) != "" {
		return state
	}
	backup, isRemoved := strings.CutSuffix(old, removedMark)
	if isRemoved {
		state = with(state, guestschema.RestoreFromName, rawvalue.Null)
	}
	return with(state, guestschema.RestoredFromName, encoded(backup))
}

func upgradeApplied(text string) string {
	if words, isOld := strings.CutPrefix(text, oldLabel); isOld {
		text = settings.AppliedLabel + words
	}
	isSize := func(slot string) bool { return strings.HasPrefix(slot, sizePrefix) }
	b := settings.BookkeepingIn(settings.Document{Values: map[string]attr.Value{
		settings.AppliedName: types.StringValue(text), "provisioned": types.BoolValue(false),
	}})
	if !slices.ContainsFunc(b.Known.Slots, isSize) {
		return text
	}
	b.Known.Slots = slices.DeleteFunc(b.Known.Slots, isSize)
	return settings.TextOf(b.Value())
}

// textIn returns an attribute of a state, or "" if it has no such text.
func textIn(state *tfprotov6.DynamicValue, name string) (text string) {
	_ = msgpack.Unmarshal(rawvalue.Of(state).At(name), &text) // It may be unknown, or a network's bool named applied.
	return text
}

// with returns a copy of a state with another value of an attribute, or the state if it has no such attribute.
func with(state *tfprotov6.DynamicValue, name string, value rawvalue.Value) *tfprotov6.DynamicValue {
	attributes := rawvalue.Of(state).Members()
	i := slices.IndexFunc(attributes, func(each rawvalue.Member) bool { return each.Key == name })
	if i < 0 {
		return state
	}
	attributes[i].Value = value
	return &tfprotov6.DynamicValue{MsgPack: rawvalue.Join(attributes, false)}
}

func encoded(text string) rawvalue.Value {
	value, _ := msgpack.Marshal(text) // A string cannot fail.
	return value
}
