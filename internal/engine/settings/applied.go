package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
)

// Applied is the set of setting and slot paths that were applied from the configuration. Only these
// are reverted when they are no longer configured.
type Applied map[string]bool

// Has reports whether the path was applied.
func (a Applied) Has(at path.Path) bool { return len(a) > 0 && a[at.String()] }

// namesIn returns the applied attributes of the object at a path. Printing the path of each of its
// settings for [Applied.Has] takes much longer.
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

// Take makes a path applied if it is in from, and otherwise removes it.
func (a Applied) Take(from Applied, at string) {
	for _, each := range []string{at, at + EmptyMark} {
		delete(a, each)
		if from[each] {
			a[each] = true
		}
	}
}

// Forget removes a path and those below it.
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

// EmptyMark follows the path of a slot that is configured without any setting. Earlier releases
// applied a null entry like an empty one, and recorded neither with the mark.
const EmptyMark = "{}"

// MarkEmptySlots marks the slots that have no settings, except those of null entries.
func (a Applied) MarkEmptySlots(nullEntries path.Paths) {
	for _, each := range slices.Collect(maps.Keys(a)) {
		isNull := func(at path.Path) bool { return at.String() == each }
		if strings.HasSuffix(each, `"]`) && !a.hasBelow(each) && !slices.ContainsFunc(nullEntries, isNull) {
			a[each+EmptyMark] = true
		}
	}
}

// IsUnmarkedEmptySlot reports whether an earlier release may have applied a slot for a null entry.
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
