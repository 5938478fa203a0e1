package settings

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// elementsOf returns the elements of a list, set or map, or the attributes of an object.
func elementsOf(value attr.Value) []attr.Value {
	switch value := value.(type) {
	case types.List:
		return value.Elements()
	case types.Set:
		return value.Elements()
	}
	return slices.Collect(maps.Values(members(value)))
}

// containsUnknown reports whether a value is unknown or has an unknown part. A [Form] cannot
// compare or print such a value.
func containsUnknown(value attr.Value) bool {
	return value.IsUnknown() || slices.ContainsFunc(elementsOf(value), containsUnknown)
}

// canKeepStateValue reports whether the configured value is equivalent to the state's value, so that a plan may keep
// the latter. It returns false if a configured list or map has a null element. That element may have been unknown in
// the first plan, and the CLI rejects a second plan, during the apply, in which it has vanished.
func canKeepStateValue(f Form, state, config attr.Value) bool {
	if containsUnknown(config) {
		return false
	}
	_, isSet := config.(types.Set)
	hasNullElement := !isSet && slices.ContainsFunc(elementsOf(config), attr.Value.IsNull)
	return !hasNullElement && Satisfies(f, state, config)
}

// Devices returns the devices in a group's value, by slot. A group without slots has at most one device.
func (g *Group) Devices(value attr.Value) map[string]attr.Value {
	if g.Slots != nil || IsNull(value) {
		return Entries(value)
	}
	return map[string]attr.Value{g.Device: value}
}
