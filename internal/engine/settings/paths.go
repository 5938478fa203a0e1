package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// Abbreviated returns the paths as a short text, which [ExpandPaths] reads.
func (a Applied) Abbreviated() string {
	return strings.TrimPrefix(abbreviate(slices.Sorted(maps.Keys(a))), AppliedLabel)
}

// ExpandPaths returns the paths in some results of [Applied.Abbreviated].
func ExpandPaths(texts ...string) Applied {
	paths := Applied{}
	for _, at := range expand(strings.Join(texts, " ")) {
		paths[at] = true
	}
	return paths
}

// PathsByKey groups the paths of a plan's or state's settings and devices by the keys that store them in PVE. It omits
// the paths that d lacks.
func (g *Group) PathsByKey(paths Applied, d Document) map[string]Applied {
	byKey, lines := map[string]Applied{}, g.Lines(paths, d)
	for _, line := range slices.Concat(lines.Devices, lines.Settings) {
		if byKey[line.Key] == nil {
			byKey[line.Key] = Applied{}
		}
		byKey[line.Key][line.At.String()] = true
	}
	return byKey
}

// Only returns an object of all settings without the optional settings and the devices that are not among some paths.
func (g *Group) Only(paths Applied, object attr.Value) attr.Value {
	return g.only(path.Empty(), paths, object)
}

func (g *Group) only(at path.Path, paths Applied, object attr.Value) attr.Value {
	fields := Fields(object)
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Source != Required && !paths.Has(at.AtName(s.Name)) {
			fields[s.Name] = s.Form.Null()
		}
	}
	isListed := func(at path.Path) bool { return paths.Has(at) || paths.HasBelow(at) }
	for _, sub := range g.Groups {
		switch at, value := at.AtName(sub.Name), fields[sub.Name]; {
		case !IsKnown(value):
		case sub.Slots != nil:
			entries := Entries(value)
			maps.DeleteFunc(entries, func(slot string, _ attr.Value) bool { return !isListed(at.AtMapKey(slot)) })
			for slot, entry := range entries {
				entries[slot] = sub.only(at.AtMapKey(slot), paths, entry)
			}
			if fields[sub.Name] = sub.Mapping(entries); len(entries) == 0 {
				fields[sub.Name] = sub.null()
			}
		default:
			if fields[sub.Name] = sub.only(at, paths, value); !isListed(at) {
				fields[sub.Name] = sub.null()
			}
		}
	}
	return g.Object(fields)
}
