package settings

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// A null entry of a map of objects, as in net1 = var.dmz ? {…} : null, is not listed. [Load] removes
// such entries, so no other code sees them. The CLI requires a plan to have the keys of its
// configuration, and a result those of its plan, so [Document.Save] puts them back.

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

// withoutNullEntries removes the null entries of a value. Those that keep selects become empty
// objects instead.
func withoutNullEntries(at path.Path, value attr.Value, keep func(path.Path) bool) attr.Value {
	all := members(value)
	if all == nil {
		return value
	}
	for name, member := range all {
		switch here := below(at, value, name); {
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

// emptyObject returns an object of the same type whose attributes are all null.
func emptyObject(like types.Object) attr.Value {
	empty := Document{Types: like.AttributeTypes(context.Background())}
	return types.ObjectValueMust(empty.Types, empty.Nulls())
}

// below returns the path of a member of an object or a map.
func below(at path.Path, parent attr.Value, name string) path.Path {
	if _, isMap := parent.(types.Map); isMap {
		return at.AtMapKey(name)
	}
	return at.AtName(name)
}

// withNullEntries adds the null entries of listed to a value.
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

// KeepNullEntries turns the null entries that keep selects into empty objects.
func (d Document) KeepNullEntries(keep func(path.Path) bool) {
	for name, listed := range d.listed {
		d.Values[name] = withoutNullEntries(path.Root(name), listed, keep)
	}
}

// HasNullEntries reports whether the document was loaded with null entries.
func (d Document) HasNullEntries() bool { return len(d.listed) > 0 }

// ListedAs returns a plan that is saved with the null entries of its configuration.
func (d Document) ListedAs(config, state Document) Document {
	if !config.HasNullEntries() && !state.HasNullEntries() {
		return d
	}
	d = d.Clone()
	d.listed = nil
	for name, planned := range d.Values {
		d.Values[name] = listedAs(planned, config.Values[name], config.listed[name], state.listed[name])
	}
	return d
}

// listedAs adds the configured null entries to a planned value. A map with entries that are not
// configured gets the prior ones instead, because the CLI accepts it only if it is unchanged.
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

// Unlisted returns a plan that is saved without null entries. An unknown entry may turn out null and
// could then not be dropped, so its whole map is planned as unknown, which undecided reports.
func (d Document) Unlisted(config Document) (plan Document, undecided bool) {
	var open func(planned, config attr.Value) attr.Value
	open = func(planned, config attr.Value) attr.Value {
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
			fields[name] = open(field, given[name])
		}
		return withMembers(planned, fields)
	}
	plan = d.Clone()
	plan.listed = nil
	for name, planned := range plan.Values {
		plan.Values[name] = open(planned, config.Values[name])
	}
	return plan, undecided
}
