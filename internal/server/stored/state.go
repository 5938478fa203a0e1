package stored

import (
	"bytes"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/vmihailenco/msgpack/v5"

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
	if raw := rawvalue.Of(state); !bytes.Contains(raw, []byte(oldLabel)) && !bytes.Contains(raw, []byte(sizePrefix)) {
		return state
	}
	old := appliedIn(state)
	if current := upgradeApplied(old); current != old {
		return withApplied(state, encoded(current))
	}
	return state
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

// appliedIn returns the attribute applied of a state, or "" if it has no such text.
func appliedIn(state *tfprotov6.DynamicValue) (text string) {
	_ = msgpack.Unmarshal(rawvalue.Of(state).At(settings.AppliedName), &text) // It may be unknown, or a network's bool.
	return text
}

// withApplied returns a copy of a state with another value of the attribute applied, or the state if it has none.
func withApplied(state *tfprotov6.DynamicValue, value rawvalue.Value) *tfprotov6.DynamicValue {
	attributes := rawvalue.Of(state).Members()
	i := slices.IndexFunc(attributes, func(each rawvalue.Member) bool { return each.Key == settings.AppliedName })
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
