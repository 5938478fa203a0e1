package settings

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
)

// OmitDefaults reduces a group's value to what a configuration needs to set. It removes PVE's defaults,
// the provider's own defaults, and objects that end up empty.
func (g *Group) OmitDefaults(value attr.Value) attr.Value {
	if !IsKnown(value) {
		return value
	}
	if g.Slots == nil {
		return g.omitObjectDefaults(value, g.Device != "" || g.Presence)
	}
	elements := map[string]attr.Value{}
	for slot, element := range Entries(value) {
		elements[slot] = g.omitObjectDefaults(element, true)
	}
	if len(elements) == 0 {
		return g.null()
	}
	return g.Mapping(elements)
}

// omitObjectDefaults removes the default values from one object. If kept is set, the object stays even when it is
// empty, because its presence is meaningful.
func (g *Group) omitObjectDefaults(value attr.Value, kept bool) attr.Value {
	fields := Fields(value)
	if fields == nil {
		return value
	}
	for i := range g.Settings {
		s := &g.Settings[i]
		if s.Source != Required && s.isDefault(fields[s.Name]) {
			fields[s.Name] = s.Form.Null()
		}
		kept = kept || !IsNull(fields[s.Name])
	}
	for _, sub := range g.Groups {
		fields[sub.Name] = sub.OmitDefaults(fields[sub.Name])
		kept = kept || !IsNull(fields[sub.Name])
	}
	if !kept {
		return g.null()
	}
	return withMembers(value, fields)
}

// isDefault reports whether a value equals the default that applies when the setting is not configured.
func (s *Setting) isDefault(value attr.Value) bool {
	if !IsKnown(value) {
		return false
	}
	imported := s.Source == Local && s.Imported != nil && s.Form.Same(value, s.Imported)
	return imported || s.IsAbsent(value)
}

// IsAbsent reports whether a known value equals the default that applies when PVE's configuration omits the setting.
func (s *Setting) IsAbsent(value attr.Value) bool {
	return !IsNull(s.Absent) && s.Form.Same(value, s.Absent)
}
