package settings

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// A null entry in a map of objects, as in net1 = var.dmz ? {…} : null, counts as not configured. [Load] removes such
// entries, so no other code sees them. [Document.Save] puts them back, because the CLI requires a plan to have the
// same map keys as its configuration, and an apply's result to have the same keys as its plan.

// hasNullEntry reports whether a value contains a null entry of a map of objects.
func hasNullEntry(raw tftypes.Value) bool {
	listsObjects := false
	switch typ := raw.Type().(type) {
	case tftypes.Map:
		_, listsObjects = typ.ElementType.(tftypes.Object)
	case tftypes.Object:
	default:
		return false
	}
	var members map[string]tftypes.Value
	if raw.IsNull() || !raw.IsKnown() || raw.As(&members) != nil {
		return false
	}
	for _, member := range members {
		if (listsObjects && member.IsNull()) || hasNullEntry(member) {
			return true
		}
	}
	return false
}

func isNullEntry(parent, member attr.Value) bool {
	_, inMap := parent.(types.Map)
	_, isObject := member.(types.Object)
	return inMap && isObject && member.IsNull()
}

// withoutNullEntries removes the null map entries from a value. An entry for which the function keep returns true
// becomes an empty object instead.
func withoutNullEntries(at path.Path, value attr.Value, keep func(path.Path) bool) attr.Value {
	all := members(value)
	if all == nil {
		return value
	}
	for name, member := range all {
		switch here := memberPath(at, value, name); {
		case !isNullEntry(value, member):
			all[name] = withoutNullEntries(here, member, keep)
		case keep != nil && keep(here):
			all[name] = emptyObject(member.(types.Object))
		default:
			delete(all, name)
		}
	}
	return withMembers(value, all)
}

// emptyObject returns an object that has the same type as the given object, and whose attributes are all null.
func emptyObject(like types.Object) attr.Value {
	empty := Document{Types: like.AttributeTypes(context.Background())}
	return types.ObjectValueMust(empty.Types, empty.Nulls())
}

// memberPath returns the path of an attribute of an object, or of an entry of a map.
func memberPath(at path.Path, parent attr.Value, name string) path.Path {
	if _, isMap := parent.(types.Map); isMap {
		return at.AtMapKey(name)
	}
	return at.AtName(name)
}

// withNullEntries copies the null map entries, such as net1 = null, from its second argument into its first, and
// returns the result.
func withNullEntries(value, listed attr.Value) attr.Value {
	all := members(value)
	if all == nil {
		return value
	}
	for name, member := range members(listed) {
		if before, exists := all[name]; exists {
			all[name] = withNullEntries(before, member)
		} else if isNullEntry(listed, member) {
			all[name] = member
		}
	}
	return withMembers(value, all)
}

// KeepNullEntries turns each null map entry for which the function keep returns true into an empty object, as if net1 =
// null were net1 = {}. The entry then counts as configured.
func (d Document) KeepNullEntries(keep func(path.Path) bool) {
	for name, listed := range d.withNulls {
		d.Values[name] = withoutNullEntries(path.Root(name), listed, keep)
	}
}

// HasNullEntries reports whether the document had null map entries when it was loaded.
func (d Document) HasNullEntries() bool { return len(d.withNulls) > 0 }

// WithNullEntriesOf returns a copy of a plan that includes the null map entries of its configuration, ready to be saved.
func (d Document) WithNullEntriesOf(config, state Document) Document {
	if !config.HasNullEntries() && !state.HasNullEntries() {
		return d
	}
	d = d.Clone()
	d.withNulls = nil
	for name, planned := range d.Values {
		d.Values[name] = listedAs(planned, config.Values[name], config.withNulls[name], state.withNulls[name])
	}
	return d
}

// listedAs adds the null map entries of the Terraform configuration, such as net1 = null, to a planned value. A planned
// map that also has entries which are not configured gets the state's null entries instead, because the CLI accepts
// such a map only if it equals the state.
func listedAs(planned, config, listedConfig, listedState attr.Value) attr.Value {
	if entries := Entries(planned); entries != nil {
		given := Entries(config)
		for key := range entries {
			if given[key] == nil {
				return withNullEntries(planned, listedState)
			}
		}
		return withNullEntries(planned, listedConfig)
	}
	fields := Fields(planned)
	if fields == nil {
		return planned
	}
	given, configured, before := Fields(config), Fields(listedConfig), Fields(listedState)
	for name, field := range fields {
		fields[name] = listedAs(field, given[name], configured[name], before[name])
	}
	return withMembers(planned, fields)
}

// Unlisted returns a copy of a plan that [Document.Save] writes without null map entries such as net1 = null. If a
// configured map has an unknown entry, the whole map is planned as unknown, and undecided is true. The reason is that
// the entry may turn out to be null, and the CLI would not allow dropping a key that the plan has shown.
func (d Document) Unlisted(config Document) (plan Document, undecided bool) {
	var markUnknownMaps func(planned, config attr.Value) attr.Value
	markUnknownMaps = func(planned, config attr.Value) attr.Value {
		for _, entry := range Entries(config) {
			if _, isObject := entry.(types.Object); isObject && entry.IsUnknown() {
				undecided = true
				return valueOf(config.Type(context.Background()), tftypes.UnknownValue)
			}
		}
		fields, given := Fields(planned), Fields(config)
		if fields == nil || given == nil {
			return planned
		}
		for name, field := range fields {
			fields[name] = markUnknownMaps(field, given[name])
		}
		return withMembers(planned, fields)
	}
	plan = d.Clone()
	plan.withNulls = nil
	for name, planned := range plan.Values {
		plan.Values[name] = markUnknownMaps(planned, config.Values[name])
	}
	return plan, undecided
}
