package settings

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// Visitor is called for each configured setting with its path, planned value and state value. A
// value is nil if its parent is absent.
type Visitor func(s *Setting, at path.Path, planned, held attr.Value)

// each visits the configured settings of a group, with slots in sorted order.
func (g *Group) each(at path.Path, config, planned, held attr.Value, visit Visitor) {
	if g.Slots == nil {
		g.EachIn(at, config, planned, held, visit)
		return
	}
	configured := Entries(config)
	for _, slot := range slices.Sorted(maps.Keys(configured)) {
		g.EachIn(at.AtMapKey(slot), configured[slot], Entries(planned)[slot], Entries(held)[slot], visit)
	}
}

// EachIn visits the configured settings in one object of the group.
func (g *Group) EachIn(at path.Path, config, planned, held attr.Value, visit Visitor) {
	given, wanted, had := Fields(config), Fields(planned), Fields(held)
	for i := range g.Settings {
		if s := &g.Settings[i]; !IsNull(given[s.Name]) {
			visit(s, at.AtName(s.Name), wanted[s.Name], had[s.Name])
		}
	}
	for _, sub := range g.Groups {
		sub.each(at.AtName(sub.Name), given[sub.Name], wanted[sub.Name], had[sub.Name], visit)
	}
}
