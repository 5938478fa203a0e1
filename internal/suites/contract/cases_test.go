package contract

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// stage is what the configuration says of an attribute: the index of one of its values, or one of
// the constants.
type stage int

const (
	omitted    stage = -1 - iota
	null             // A null entry or element. A null attribute is the same as an omitted one.
	noResource       // The resource does not exist.
	withNull         // A list or set has the first value, and then null.
	withSecond       // A list or set has the first and the second value.
)

// manner is how a case changes an attribute.
type manner int

const (
	plainly manner = iota
	unknown        // The new value is unknown in the plan.
	ignored        // The attribute is in ignore_changes, and another one changes.
	drifted        // Like ignored, but the value changes in PVE and not in the configuration.
)

// change is one kind of case.
type change struct {
	name     string
	from, to stage
	how      manner
}

// keepsValue reports whether both stages mean the same.
func (c change) keepsValue() bool {
	isUnset := func(s stage) bool { return s == omitted || s == null }
	return c.from == c.to || isUnset(c.from) && isUnset(c.to) || c.from == 0 && c.to == withNull
}

// changes are tried on each attribute. They are ordered so that each starts where the last ended;
// otherwise a new resource is created.
var changes = []change{
	{"created while unknown", noResource, 0, unknown},
	{"unknown, then equal", 0, 0, unknown},
	{"changed under ignore_changes", 0, 1, ignored},
	{"removed under ignore_changes", 0, omitted, ignored},
	{"null under ignore_changes", 0, null, ignored},
	{"removed", 0, omitted, plainly},
	{"added under ignore_changes", omitted, 0, ignored},
	{"unknown, then still null", omitted, omitted, unknown},
	{"added as null", omitted, null, plainly},
	{"added after null", null, 0, plainly},
	{"changed to null", 0, null, plainly},
	{"null removed", null, omitted, plainly},
	{"added", omitted, 0, plainly},
	{"unknown, then null", 0, omitted, unknown},
	{"unknown, then added", omitted, 0, unknown},
	{"changed", 0, 1, plainly},
	{"unknown, then different", 1, 2, unknown},
	{"changed in PVE under ignore_changes", 2, 3, drifted},
}

// elementChanges are tried on an element of a list or set, at which ignore_changes cannot point.
var elementChanges = []change{
	{"created while unknown", noResource, 0, unknown},
	{"unknown, then equal", 0, 0, unknown},
	{"another is unknown, then null", 0, withNull, unknown},
	{"another is unknown, then added", withNull, withSecond, unknown},
	{"unknown, then different", withSecond, 1, unknown},
	{"changed to null", 1, null, plainly},
}

// changes returns the cases of an attribute. optional tells whether it is valid to omit it.
func (a *attribute) changes(optional bool) (possible []change) {
	if a.decoy {
		return []change{{"set although it has no effect", omitted, 0, plainly}}
	}
	all := changes
	if a.role == element {
		all = elementChanges
	}
	for _, c := range all {
		switch {
		case (c.from == null || c.to == null) && a.role == named:
		case a.required && (c.from == omitted || c.to == omitted && c.how != ignored):
		case (c.from == omitted || c.to == omitted || c.from == null || c.to == null) && !optional && a.role != element:
		case (c.to > 0 || c.to == withSecond) && len(a.values) == 1, c.from == noResource && a.subject.history != nil:
		default:
			possible = append(possible, c)
		}
	}
	return possible
}

// at returns the configuration at a stage.
func (a *attribute) at(t testing.TB, s stage) o {
	switch s {
	case omitted:
		return a.config.With(t, a.path, protocol.Omitted)
	case null:
		return a.config.With(t, a.path, nil)
	case withNull:
		return a.at(t, 0).With(t, a.second(), nil)
	case withSecond:
		return a.at(t, 0).With(t, a.second(), a.values[1])
	default:
		return a.config.With(t, a.path, a.values[int(s)%len(a.values)])
	}
}

// second returns the path of the element after this one.
func (a *attribute) second() string { return strings.TrimSuffix(a.path, "[0]") + "[1]" }

// step returns what a case asks of the CLI. edits counts the unrelated changes so far.
func (a *attribute) step(t testing.TB, c change, edits int) protocol.Step {
	to := c.to
	switch {
	case c.how == drifted:
		to = c.from
	case c.how == unknown && to == omitted && a.role == entry:
		to = null // An unknown entry cannot vanish.
	}
	step := protocol.Step{Config: a.unrelated().apply(t, a.at(t, to), edits)}
	switch c.how {
	case unknown:
		step.Unknown = []string{a.path}
		if to == withNull || to == withSecond {
			step.Unknown = []string{a.second()}
		}
	case ignored, drifted:
		step.Ignore = []string{cmp.Or(a.set, a.path)}
	case plainly:
	}
	return step
}

// edit is a change beside the one under test.
type edit struct {
	path string
	// value returns the nth value. What it changes in PVE must contain the word "unrelated".
	value func(n int) any
}

func (e edit) apply(t testing.TB, config o, n int) o { return config.With(t, e.path, e.value(n)) }

func text(n int) any     { return fmt.Sprint("unrelated ", n) }
func duration(n int) any { return strconv.Itoa(10+n) + "m" }

// edits are the unrelated changes, of which a subject takes those that its schema has.
var edits = []edit{{"description", text}, {"comment", text}, {"timeouts.update", duration}, {"timeout", duration}}

// unrelated returns the first edit outside the attribute.
func (a *attribute) unrelated() edit {
	for _, each := range a.subject.edits {
		if !strings.HasPrefix(each.path, a.path) && !strings.HasPrefix(a.path, each.path) {
			return each
		}
	}
	return edit{"timeouts.create", duration}
}
