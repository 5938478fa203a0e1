package settings

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// Visitor is called for each configured setting with its path, planned value and state value. A
// value is nil if its parent is absent.
type Visitor func(s *Setting, at path.Path, planned, prior attr.Value)

// each visits the configured settings of a group, with slots in sorted order.
func (g *Group) each(at path.Path, config, planned, prior attr.Value, visit Visitor) {
	if g.Slots == nil {
		g.EachIn(at, config, planned, prior, visit)
		return
	}
	configured := Entries(config)
	for _, slot := range slices.Sorted(maps.Keys(configured)) {
		g.EachIn(at.AtMapKey(slot), configured[slot], Entries(planned)[slot], Entries(prior)[slot], visit)
	}
}

// EachIn visits the configured settings in one object of the group.
func (g *Group) EachIn(at path.Path, config, planned, prior attr.Value, visit Visitor) {
	given := sharedFields(config)
	if given == nil {
		return
	}
	wanted, had := sharedFields(planned), sharedFields(prior)
	for i := range g.Settings {
		if s := &g.Settings[i]; !IsNull(given[s.Name]) {
			visit(s, at.AtName(s.Name), wanted[s.Name], had[s.Name])
		}
	}
	for _, sub := range g.Groups {
		if IsKnown(given[sub.Name]) {
			sub.each(at.AtName(sub.Name), given[sub.Name], wanted[sub.Name], had[sub.Name], visit)
		}
	}
}

// EachSecret visits the write-only settings in an object of the group. For each setting, it passes the planned and
// the prior value of the enclosing object.
func (g *Group) EachSecret(at path.Path, planned, prior attr.Value, visit func(at path.Path, planned, prior attr.Value)) {
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Source == Secret {
			visit(at.AtName(s.Name), planned, prior)
		}
	}
	for _, sub := range g.Groups {
		if sub.hasSecret() {
			sub.EachSecret(at.AtName(sub.Name), sharedFields(planned)[sub.Name], sharedFields(prior)[sub.Name], visit)
		}
	}
}

// Unchanged returns the configured paths whose planned value is already in the state. A device is unchanged if it is
// in the state and all of its configured settings are unchanged.
func (g *Group) Unchanged(config, plan, state Document) Applied {
	unchanged, changed := Applied{}, Applied{}
	g.EachIn(path.Empty(), config.Object(), plan.Object(), state.Object(), func(s *Setting, at path.Path, planned, prior attr.Value) {
		if IsKnown(planned) && IsSame(planned, prior) {
			unchanged[at.String()] = true
		} else if s.Source != Local && s.Source != Secret {
			changed[at.String()] = true
		}
	})
	g.Walk(path.Empty(), config.Object(), func(at path.Path) {
		if Fields(state.At(at)) != nil && !changed.HasBelow(at) {
			unchanged[at.String()] = true
		}
	})
	return unchanged
}
