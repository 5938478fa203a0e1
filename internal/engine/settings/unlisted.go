package settings

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// An import fills the state with all settings and devices of a guest. The CLI requires a changed map to have exactly
// the configured keys, and an attribute that is not computed to be null unless it is configured. So a plan may have
// to drop values from the state, although the apply leaves them unchanged in PVE.

// Forgotten returns the paths in one object of the group that a plan drops from the state without removing them from
// PVE. The slots of a map are sorted. Settings that have their default value are omitted.
func (g *Group) Forgotten(at path.Path, applied Applied, planned, prior attr.Value) path.Paths {
	if !IsKnown(prior) || IsUnknown(planned) {
		return nil
	}
	var found path.Paths
	after, before := sharedFields(planned), sharedFields(prior)
	for i := range g.Settings {
		s := &g.Settings[i]
		here := at.AtName(s.Name)
		isDropped := s.Source == Configured && IsNull(after[s.Name]) && IsKnown(before[s.Name])
		if isDropped && !s.IsAbsent(before[s.Name]) && !applied.Has(here) {
			found = append(found, here)
		}
	}
	for _, sub := range g.Groups {
		here, value := at.AtName(sub.Name), after[sub.Name]
		switch {
		case value != nil && value.IsUnknown(), sub.Device != "" && applied.Has(here):
		case sub.Slots == nil:
			found = append(found, sub.Forgotten(here, applied, value, before[sub.Name])...)
		default:
			stays := Entries(value)
			for _, slot := range slices.Sorted(maps.Keys(Entries(before[sub.Name]))) {
				if stays[slot] == nil && !applied.Has(here.AtMapKey(slot)) {
					found = append(found, here.AtMapKey(slot))
				}
			}
		}
	}
	return found
}

// WithoutUnlisted returns a copy of a state that keeps only the device slots whose paths are in the given set. A map of
// devices is left unchanged if the set has none of its slots.
func (g *Group) WithoutUnlisted(listed Applied, state Document) Document {
	state = state.Clone()
	maps.Copy(state.Values, g.dropUnlisted(path.Empty(), listed, state.Object()))
	return state
}

// dropUnlisted implements [Group.WithoutUnlisted] for one object. It returns the new values of the attributes that
// lose a slot.
func (g *Group) dropUnlisted(at path.Path, listed Applied, object attr.Value) map[string]attr.Value {
	changed := map[string]attr.Value{}
	for _, sub := range g.Groups {
		value := Field(object, sub.Name)
		if !IsKnown(value) {
			continue
		}
		here := at.AtName(sub.Name)
		if sub.Slots == nil {
			if inner := sub.dropUnlisted(here, listed, value); len(inner) > 0 {
				fields := Fields(value)
				maps.Copy(fields, inner)
				changed[sub.Name] = withMembers(value, fields)
			}
			continue
		}
		slots, entries := listed.Slots(here), Entries(value)
		count := len(entries)
		maps.DeleteFunc(entries, func(slot string, _ attr.Value) bool { return !slices.Contains(slots, slot) })
		if len(slots) > 0 && len(entries) < count {
			changed[sub.Name] = sub.Mapping(entries)
		}
	}
	return changed
}

// IsComputed reports whether the group's attribute is computed in the schema, so that a plan can keep its value while
// the Terraform configuration omits it.
func (g *Group) IsComputed() bool { return g.Slots != nil || !g.hasSecret() }
