package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
)

// Applied is the set of attribute paths, of settings and device slots, that an apply has written from the
// configuration. Only these paths are reverted when they are removed from the configuration.
type Applied map[string]bool

// Has reports whether the path was applied.
func (a Applied) Has(at path.Path) bool { return len(a) > 0 && a[at.String()] }

// namesIn returns the names of the applied attributes of the object at a path. It is much faster than formatting the
// path of every setting for [Applied.Has].
func (a Applied) namesIn(at path.Path) []string {
	prefix := at.String()
	if prefix != "" {
		prefix += "."
	}
	var names []string
	for each, isApplied := range a {
		if name, inside := strings.CutPrefix(each, prefix); inside && isApplied && !strings.ContainsAny(name, ".[") {
			names = append(names, name)
		}
	}
	return names
}

// Take copies the status of one path from another set: it adds the path if from contains it, and otherwise removes
// it.
func (a Applied) Take(from Applied, at string) {
	for _, each := range []string{at, at + EmptyMark} {
		delete(a, each)
		if from[each] {
			a[each] = true
		}
	}
}

// Forget removes a path and all paths nested in it.
func (a Applied) Forget(at path.Path) {
	maps.DeleteFunc(a, func(each string, _ bool) bool {
		rest, found := strings.CutPrefix(each, at.String())
		isSamePath := rest == "" || rest == EmptyMark
		return found && (isSamePath || rest[0] == '.')
	})
}

// HasBelow reports whether any path inside an object was applied.
func (a Applied) HasBelow(at path.Path) bool { return a.hasBelow(at.String()) }

func (a Applied) hasBelow(at string) bool {
	for each := range a {
		if strings.HasPrefix(each, at+".") {
			return true
		}
	}
	return false
}

// EmptyMark is appended to the path of a slot that is configured as an empty object, as in net1 = {}. Earlier
// releases applied a null map entry like an empty object, and recorded both without this suffix.
const EmptyMark = "{}"

// MarkEmptySlots adds a path with [EmptyMark] for each applied slot that has no settings, unless the slot's map entry
// is null.
func (a Applied) MarkEmptySlots(nullEntries path.Paths) {
	for _, each := range slices.Collect(maps.Keys(a)) {
		isNull := func(at path.Path) bool { return at.String() == each }
		if strings.HasSuffix(each, `"]`) && !a.hasBelow(each) && !slices.ContainsFunc(nullEntries, isNull) {
			a[each+EmptyMark] = true
		}
	}
}

// IsUnmarkedEmptySlot reports whether a slot was applied without settings and without [EmptyMark]. An earlier release
// may have recorded such a slot for a null map entry.
func (a Applied) IsUnmarkedEmptySlot(at path.Path) bool {
	return a.Has(at) && !a.HasBelow(at) && !a[at.String()+EmptyMark]
}

// ConfiguredPaths returns the paths that are set in a configuration.
func (g *Group) ConfiguredPaths(config Document) Applied {
	given := Applied{}
	g.Walk(path.Empty(), config.Object(), func(at path.Path) { given[at.String()] = true })
	return given
}

// PathOf returns the path of the device in a slot of a top-level group.
func (g *Group) PathOf(slot string) path.Path {
	if g.Slots == nil {
		return At(g.Name)
	}
	return At(g.Name).AtMapKey(slot)
}
