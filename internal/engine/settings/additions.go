package settings

import (
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"
)

// Additions extends the object prior with the settings and devices that it lacks, and that were added or changed
// between two versions of a guest's settings (the arguments before and after). It returns only the attributes that gain
// something, each with its extended value.
func (g *Group) Additions(prior, before, after attr.Value) map[string]attr.Value {
	has, was, is, added := Fields(prior), Fields(before), Fields(after), map[string]attr.Value{}
	for i := range g.Settings {
		s := &g.Settings[i]
		isWritten := s.Source == Configured || s.Source == Required
		isMissingFromPrior := isWritten && IsNull(has[s.Name])
		if isMissingFromPrior && IsKnown(is[s.Name]) && !IsSame(is[s.Name], was[s.Name]) {
			added[s.Name] = is[s.Name]
		}
		if s.ByName && IsKnown(has[s.Name]) && !IsSame(is[s.Name], was[s.Name]) {
			gained := onlyNamed(is[s.Name], UnlistedNames(is[s.Name], has[s.Name]))
			added[s.Name] = TextSetOf(append(ItemsOf(has[s.Name]), ItemsOf(gained)...)...)
		}
	}
	for _, sub := range g.Groups {
		if sub.Slots == nil {
			if object := sub.withAdditions(has[sub.Name], was[sub.Name], is[sub.Name]); object != nil {
				added[sub.Name] = object
			}
			continue
		}
		entries, earlier, gains := map[string]attr.Value{}, Entries(was[sub.Name]), false
		maps.Copy(entries, Entries(has[sub.Name]))
		for slot, entry := range Entries(is[sub.Name]) {
			if object := sub.withAdditions(entries[slot], earlier[slot], entry); object != nil {
				entries[slot], gains = object, true
			}
		}
		if gains {
			added[sub.Name] = sub.Mapping(entries)
		}
	}
	return added
}

// withAdditions is [Group.Additions] for one nested object or device, such as cpu or disks["scsi0"], and returns it
// whole. prior is its value in the state, and may be null. before and after are its values in PVE around a failed
// update. The result is prior plus what the update has written and prior lacks, or nil if there is nothing to add.
func (g *Group) withAdditions(prior, before, after attr.Value) attr.Value {
	switch {
	case !IsKnown(after):
		return nil
	case IsNull(prior) && IsNull(before):
		return after
	}
	added := g.Additions(prior, before, after)
	if len(added) == 0 {
		return nil
	}
	fields := Document{Types: g.ObjectType().AttrTypes}.Nulls()
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Source == Required {
			fields[s.Name] = Fields(after)[s.Name]
		}
	}
	maps.Copy(fields, Fields(prior))
	maps.Copy(fields, added)
	return g.Object(fields)
}

// ChangedPaths compares two versions of a guest's settings, and returns the paths of the settings and devices that were
// added or changed. It ignores those that were removed.
func (g *Group) ChangedPaths(before, after attr.Value) Applied {
	changed := Document{Types: g.ObjectType().AttrTypes}
	changed.Values = changed.Nulls()
	maps.Copy(changed.Values, g.Additions(nil, before, after))
	return g.ConfiguredPaths(changed)
}
