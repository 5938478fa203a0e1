package settings

import (
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/tfbase/values"
)

// Reporting plans the values that appear in the state without being configured, such as a generated MAC address. It
// runs after the [Planner], and only on a plan that has changes.
type Reporting struct {
	// Inherited is set if the state reports every inherited setting, not only the [ForGuest.Filled] settings.
	Inherited bool
	// Relocated is set if the apply may give the guest's volumes a different storage or name.
	Relocated bool
	// Replaced is set if a restore may change any setting that is not configured, apart from a MAC address.
	Replaced bool
}

// Object adjusts a planned object: it marks as unknown the values that are not configured, and that the apply will read
// from PVE. The argument prior is the same object in the state.
func (r Reporting) Object(g *Group, config, planned, prior attr.Value) attr.Value {
	if !IsKnown(planned) {
		return planned
	}
	given, fields, had := Fields(config), Fields(planned), Fields(prior)
	// isNewlyUnset reports whether an attribute is planned as null, and either its object is new or it had a value
	// before.
	isNewlyUnset := func(name string) bool { return IsNull(fields[name]) && (had == nil || !IsNull(had[name])) }
	for i := range g.Settings {
		s := &g.Settings[i]
		isReported := r.Inherited || s.Filled
		mayMove := s.Filled && s.Source == Structural && r.Relocated
		mayBeReplaced := isReported && r.Replaced && s.Name != "mac_address"
		switch {
		case s.Source == Secret || !IsNull(given[s.Name]):
		case s.Source == Local && r.Inherited && isNewlyUnset(s.Name):
			fields[s.Name] = s.None()
		case s.Source == Local:
		case isReported && isNewlyUnset(s.Name), mayMove, mayBeReplaced:
			fields[s.Name] = s.Form.Unknown()
		}
	}
	for _, sub := range g.Groups {
		switch name := sub.Name; {
		case r.Inherited && r.Replaced && IsNull(given[name]) && !sub.Presence && !sub.AllLocal():
			fields[name] = sub.unknown()
		case !IsNull(fields[name]):
			fields[name] = r.group(sub, given[name], fields[name], had[name])
		case !r.Inherited || sub.Presence || !isNewlyUnset(name):
		case sub.AllLocal():
			fields[name] = (&Reader{Purpose: Importing}).Object(sub, "", nil)
		default:
			fields[name] = sub.unknown()
		}
	}
	return g.objectOrRoot(fields)
}

func (r Reporting) group(g *Group, config, planned, prior attr.Value) attr.Value {
	if g.Slots == nil {
		return r.Object(g, config, planned, prior)
	}
	given, had := Entries(config), Entries(prior)
	return g.MapSlots(config, planned, func(slot string, device attr.Value) attr.Value { return r.Object(g, given[slot], device, had[slot]) })
}

// MapSlots replaces each device in a planned map with the result of the function change. If any device changes, it also
// drops the slots that the Terraform configuration does not list, because the CLI accepts such extra slots only while
// the whole map equals the state.
func (g *Group) MapSlots(config, planned attr.Value, change func(slot string, device attr.Value) attr.Value) attr.Value {
	devices, changed := Entries(planned), false
	for slot, device := range devices {
		devices[slot] = change(slot, device)
		changed = changed || !values.Equal(devices[slot], device)
	}
	if !changed {
		return planned
	}
	if given := Entries(config); given != nil {
		maps.DeleteFunc(devices, func(slot string, _ attr.Value) bool { return given[slot] == nil })
	}
	return g.Mapping(devices)
}

// Inherit fills in a guest's inherited values. It replaces each value in the object for which needsValue returns true
// with the corresponding value from the argument all, which has every setting of the guest. It adds or removes slots of
// a map only if needsValue returns true for the map as a whole.
func (g *Group) Inherit(object, all attr.Value, needsValue func(attr.Value) bool) attr.Value {
	if !IsKnown(object) || !IsKnown(all) {
		return object
	}
	fields, actual := Fields(object), Fields(all)
	for i := range g.Settings {
		switch s := &g.Settings[i]; {
		case !needsValue(fields[s.Name]):
		case s.Source == Local:
			fields[s.Name] = s.None()
		default:
			fields[s.Name] = actual[s.Name]
		}
	}
	for _, sub := range g.Groups {
		value, has := fields[sub.Name], actual[sub.Name]
		switch {
		case needsValue(value) && !sub.Presence:
			value = has
		case sub.Slots == nil:
			value = sub.Inherit(value, has, needsValue)
		default:
			value = sub.MapSlots(nil, value, func(slot string, device attr.Value) attr.Value {
				return sub.Inherit(device, Entries(has)[slot], needsValue)
			})
		}
		fields[sub.Name] = value
	}
	return g.Object(fields)
}

// Own returns an object with only those attributes of a document that belong to the group.
func (g *Group) Own(d Document) attr.Value {
	own := make(map[string]attr.Value, len(g.Settings)+len(g.Groups))
	for name := range g.ObjectType().AttrTypes {
		own[name] = d.Values[name]
	}
	return g.objectOrRoot(own)
}
