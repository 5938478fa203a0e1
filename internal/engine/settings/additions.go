package settings

import (
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"
)

// Additions returns the attributes of the object prior that gain a setting or device from actual, with
// those added. isWritten selects them by their configuration key, and with "" selects a new object as a whole.
func (g *Group) Additions(prior, actual attr.Value, isWritten func(key string) bool) map[string]attr.Value {
	before, now, added := Fields(prior), Fields(actual), map[string]attr.Value{}
	for i := range g.Settings {
		s := &g.Settings[i]
		isStored := s.Source != Local && !s.IsDerived()
		if isStored && IsNull(before[s.Name]) && IsKnown(now[s.Name]) && isWritten(s.Key) {
			added[s.Name] = now[s.Name]
		}
	}
	for _, sub := range g.Groups {
		if sub.Slots == nil {
			if object := sub.extended(sub.Device, before[sub.Name], now[sub.Name], isWritten); object != nil {
				added[sub.Name] = object
			}
			continue
		}
		entries, gains := map[string]attr.Value{}, false
		maps.Copy(entries, Entries(before[sub.Name]))
		for slot, entry := range Entries(now[sub.Name]) {
			if object := sub.extended(sub.Slots.KeyOf(slot), entries[slot], entry, isWritten); object != nil {
				entries[slot], gains = object, true
			}
		}
		if gains {
			added[sub.Name] = sub.Mapping(entries)
		}
	}
	return added
}

// extended returns one object with its [Group.Additions], or nil if it has none.
func (g *Group) extended(key string, prior, actual attr.Value, isWritten func(key string) bool) attr.Value {
	switch {
	case !IsKnown(actual), key != "" && !isWritten(key):
		return nil
	case IsNull(prior) && isWritten(key):
		return actual
	case key != "":
		isWritten = func(string) bool { return true } // A device's options are written together.
	}
	added := g.Additions(prior, actual, isWritten)
	if len(added) == 0 {
		return nil
	}
	fields := Fields(prior)
	if fields == nil {
		fields = Document{Types: g.ObjectType().AttrTypes}.Nulls()
	}
	maps.Copy(fields, added)
	return g.Object(fields)
}
