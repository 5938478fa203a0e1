package settings

import (
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"
)

// Reporting plans the values that appear in the state without being configured. It runs after the
// [Planner], on a plan that has changes.
type Reporting struct {
	// Inherited reports every setting, not only those that are [ForGuest.Filled].
	Inherited bool
	// Relocated is set if volumes may get a different storage or name.
	Relocated bool
}

// Object marks those values of a planned object as unknown; prior is its state.
func (r Reporting) Object(g *Group, config, planned, prior attr.Value) attr.Value {
	if !IsKnown(planned) {
		return planned
	}
	given, fields, had := Fields(config), Fields(planned), Fields(prior)
	// opens reports whether a value is new, or no longer configured.
	opens := func(name string) bool { return IsNull(fields[name]) && (had == nil || !IsNull(had[name])) }
	for i := range g.Settings {
		s := &g.Settings[i]
		isReported := r.Inherited || s.Filled || s.IsDerived()
		mayMove := s.Filled && s.Source == Structural && r.Relocated
		switch {
		case s.Source == Secret || !IsNull(given[s.Name]):
		case s.Source == Local && r.Inherited && opens(s.Name):
			fields[s.Name] = s.None()
		case s.Source == Local:
		case isReported && opens(s.Name), mayMove:
			fields[s.Name] = s.Form.Unknown()
		}
	}
	for _, sub := range g.Groups {
		switch name := sub.Name; {
		case !IsNull(fields[name]):
			fields[name] = r.group(sub, given[name], fields[name], had[name])
		case !r.Inherited || sub.Presence || !opens(name):
		case sub.AllLocal():
			fields[name] = (&Reader{Purpose: Importing}).Object(sub, "", nil)
		default:
			fields[name] = sub.unknown()
		}
	}
	return g.planned(fields)
}

func (r Reporting) group(g *Group, config, planned, prior attr.Value) attr.Value {
	if g.Slots == nil {
		return r.Object(g, config, planned, prior)
	}
	given, had := Entries(config), Entries(prior)
	return g.MapSlots(config, planned, func(slot string, device attr.Value) attr.Value { return r.Object(g, given[slot], device, had[slot]) })
}

// MapSlots applies change to each device of a planned map. The CLI accepts slots that a configured
// map does not name only while the whole map is unchanged, so they are dropped once it changes.
func (g *Group) MapSlots(config, planned attr.Value, change func(slot string, device attr.Value) attr.Value) attr.Value {
	devices, changed := Entries(planned), false
	for slot, device := range devices {
		devices[slot] = change(slot, device)
		changed = changed || !devices[slot].Equal(device)
	}
	if !changed {
		return planned
	}
	if given := Entries(config); given != nil {
		maps.DeleteFunc(devices, func(slot string, _ attr.Value) bool { return given[slot] == nil })
	}
	return g.Mapping(devices)
}

// Inherit replaces the values of object that isOpen selects with those from all, which contains
// every setting of the guest. A map keeps its slots.
func (g *Group) Inherit(object, all attr.Value, isOpen func(attr.Value) bool) attr.Value {
	if !IsKnown(object) || !IsKnown(all) {
		return object
	}
	fields, actual := Fields(object), Fields(all)
	for i := range g.Settings {
		switch s := &g.Settings[i]; {
		case s.IsDerived() || !isOpen(fields[s.Name]):
		case s.Source == Local:
			fields[s.Name] = s.None()
		default:
			fields[s.Name] = actual[s.Name]
		}
	}
	for _, sub := range g.Groups {
		value, has := fields[sub.Name], actual[sub.Name]
		switch {
		case isOpen(value) && !sub.Presence:
			value = has
		case sub.Slots == nil:
			value = sub.Inherit(value, has, isOpen)
		default:
			value = sub.MapSlots(nil, value, func(slot string, device attr.Value) attr.Value {
				return sub.Inherit(device, Entries(has)[slot], isOpen)
			})
		}
		fields[sub.Name] = value
	}
	return g.Object(fields)
}

// Own returns an object with only the group's attributes from a document.
func (g *Group) Own(d Document) attr.Value {
	own := make(map[string]attr.Value, len(g.Settings)+len(g.Groups))
	for name := range g.ObjectType().AttrTypes {
		own[name] = d.Values[name]
	}
	return g.planned(own)
}
