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

// namesIn returns the names of the attributes directly inside the object at a path that an apply has written. Calling
// it once is much faster than calling [Applied.Has] for every setting.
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

// Take makes this set agree with another set about one path: it adds the path if the other set contains it, and
// otherwise removes it.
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

// EmptyMark is appended to the recorded path of a slot that is configured as an empty object, as in net1 = {}. It
// distinguishes such a slot from net1 = null. Earlier releases treated the two alike, and recorded both without this
// suffix.
const EmptyMark = "{}"

// MarkEmptySlots records which applied slots were configured as empty objects, as in net1 = {}, by adding their paths
// with the suffix [EmptyMark]. It skips the slots in nullEntries, which were configured as null.
func (a Applied) MarkEmptySlots(nullEntries path.Paths) {
	for _, each := range slices.Collect(maps.Keys(a)) {
		isNull := func(at path.Path) bool { return at.String() == each }
		if strings.HasSuffix(each, `"]`) && !a.hasBelow(each) && !slices.ContainsFunc(nullEntries, isNull) {
			a[each+EmptyMark] = true
		}
	}
}

// IsUnmarkedEmptySlot reports whether a slot is recorded as applied, but has neither applied settings nor the suffix
// [EmptyMark]. An earlier release recorded a slot in this way for both net1 = {} and net1 = null.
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
