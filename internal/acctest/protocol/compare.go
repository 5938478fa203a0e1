package protocol

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// holdsSecret reports whether a write-only attribute of an object has a value.
func holdsSecret(t testing.TB, schema []*tfprotov6.SchemaAttribute, object tftypes.Value) bool {
	values := members(t, object)
	return values != nil && slices.ContainsFunc(schema, func(attribute *tfprotov6.SchemaAttribute) bool {
		each, nested := values[attribute.Name], attribute.NestedType
		isSingle := nested != nil && nested.Nesting == tfprotov6.SchemaObjectNestingModeSingle
		return attribute.WriteOnly && !each.IsNull() || isSingle && holdsSecret(t, nested.Attributes, each)
	})
}

// checkHidden fails the test if the provider returns a write-only attribute, which the CLI rejects.
func (r *Resource) checkHidden(t testing.TB, response string, object tftypes.Value) {
	t.Helper()

	if holdsSecret(t, r.schema.Block.Attributes, object) {
		t.Errorf("the %s of %s contains a write-only attribute", response, r.name)
	}
}

// invalid returns what the CLI rejects in a plan. An attribute must be planned as it is configured,
// or as it is in the state; only a computed one that is not configured is free.
func invalid(t testing.TB, schema []*tfprotov6.SchemaAttribute, config, planned, state tftypes.Value) []string {
	t.Helper()

	if config.IsNull() != planned.IsNull() {
		return []string{mismatch(t, "the resource", "configured", config, "planned", planned)}
	}
	return invalidAttributes(t, "", schema, config, planned, state)
}

func invalidAttributes(t testing.TB, at string, schema []*tfprotov6.SchemaAttribute, config, planned, state tftypes.Value) []string {
	var broken []string
	given, wanted, held := attributesOf(t, config, config.Type()), attributesOf(t, planned, config.Type()), attributesOf(t, state, config.Type())
	for _, attribute := range schema {
		name := attribute.Name
		config, planned, state := given[name], wanted[name], held[name]
		switch {
		case attribute.WriteOnly, attribute.Computed && (!attribute.Optional || config.IsNull()):
		case same(t, planned, config), !config.IsNull() && !state.IsNull() && same(t, planned, state):
		case attribute.NestedType == nil, config.IsNull(), planned.IsNull(), !planned.IsKnown():
			broken = append(broken, mismatch(t, at+"."+name, "configured", config, "planned", planned))
		default:
			broken = append(broken, invalidNested(t, at+"."+name, attribute.NestedType, config, planned, state)...)
		}
	}
	return broken
}

func invalidNested(t testing.TB, at string, schema *tfprotov6.SchemaObject, config, planned, state tftypes.Value) []string {
	if schema.Nesting == tfprotov6.SchemaObjectNestingModeSingle {
		return invalidAttributes(t, at, schema.Attributes, config, planned, state)
	}
	if schema.Nesting == tfprotov6.SchemaObjectNestingModeSet && (!config.IsFullyKnown() || !planned.IsFullyKnown()) {
		return nil
	}
	given, wanted, held := entries(t, config), entries(t, planned), entries(t, state)
	if !config.IsKnown() || !sameKeys(given, wanted) {
		return []string{mismatch(t, at, "configured", config, "planned", planned)}
	}
	if schema.Nesting == tfprotov6.SchemaObjectNestingModeSet {
		return nil
	}
	var broken []string
	for key := range given {
		broken = append(broken, invalidAttributes(t, at+"."+key, schema.Attributes, given[key], wanted[key], held[key])...)
	}
	return broken
}

// incompatible returns the values of a plan that were known and differ in a later plan or in the
// new state.
func incompatible(t testing.TB, at string, planned, final tftypes.Value) []string {
	if !planned.IsKnown() || same(t, planned, final) {
		return nil
	}
	promised, kept := entries(t, planned), entries(t, final)
	switch {
	case promised == nil || kept == nil:
	case planned.Type().Is(tftypes.Set{}):
		if len(kept) <= len(promised) && correlate(t, promised, kept) {
			return nil
		}
	case sameKeys(promised, kept):
		var broken []string
		for key := range promised {
			broken = append(broken, incompatible(t, at+"."+key, promised[key], kept[key])...)
		}
		return broken
	}
	return []string{mismatch(t, at, "planned", planned, "in the end", final)}
}

// correlate reports whether each element of two sets has a compatible one in the other.
func correlate(t testing.TB, promised, kept map[string]tftypes.Value) bool {
	t.Helper()

	fulfilled, foreseen := map[string]bool{}, map[string]bool{}
	for i, planned := range promised {
		for j, final := range kept {
			if len(incompatible(t, "", planned, final)) == 0 {
				fulfilled[i], foreseen[j] = true, true
			}
		}
	}
	return len(fulfilled) == len(promised) && len(foreseen) == len(kept)
}

// same is [tftypes.Value.Equal] for values of one schema. It is much faster, since it compares no
// types and builds no paths.
func same(t testing.TB, a, b tftypes.Value) bool {
	if a.IsNull() || b.IsNull() || !a.IsKnown() || !b.IsKnown() {
		return a.IsNull() == b.IsNull() && a.IsKnown() == b.IsKnown()
	}
	if a.Type().Is(tftypes.Set{}) && a.Type().Equal(b.Type()) && slices.EqualFunc(sortedElements(t, a), sortedElements(t, b), tftypes.Value.Equal) {
		return true // Equal would compare each element with every other.
	}
	if !isObject(a) || !isObject(b) {
		return a.Equal(b)
	}
	return maps.EqualFunc(members(t, a), members(t, b), func(a, b tftypes.Value) bool { return same(t, a, b) })
}

func sortedElements(t testing.TB, set tftypes.Value) (sorted []tftypes.Value) {
	byText := map[string][]tftypes.Value{}
	for _, each := range elements(t, set) {
		byText[each.String()] = append(byText[each.String()], each)
	}
	for _, text := range slices.Sorted(maps.Keys(byText)) {
		sorted = append(sorted, byText[text]...)
	}
	return sorted
}

func mismatch(t testing.TB, at, first string, a tftypes.Value, second string, b tftypes.Value) string {
	t.Helper()

	return fmt.Sprintf("%s is %s %v, but %s %v;", strings.TrimPrefix(at, "."), first, decode(t, a), second, decode(t, b))
}

func sameKeys(a, b map[string]tftypes.Value) bool {
	return maps.EqualFunc(a, b, func(tftypes.Value, tftypes.Value) bool { return true })
}

// entries returns the parts of an object, map, list or set by name or index. It returns nil for a
// primitive, null or unknown value.
func entries(t testing.TB, of tftypes.Value) map[string]tftypes.Value {
	switch {
	case of.IsNull() || !of.IsKnown():
		return nil
	case isObject(of):
		return members(t, of)
	case of.Type().Is(tftypes.List{}), of.Type().Is(tftypes.Set{}), of.Type().Is(tftypes.Tuple{}):
		byIndex := map[string]tftypes.Value{}
		for i, each := range elements(t, of) {
			byIndex[strconv.Itoa(i)] = each
		}
		return byIndex
	}
	return nil
}

// attributesOf returns the attributes of an object. Those of a null object are null, and those of
// an unknown one unknown.
func attributesOf(t testing.TB, object tftypes.Value, as tftypes.Type) map[string]tftypes.Value {
	if known := members(t, object); known != nil {
		return known
	}
	var content any
	if !object.IsKnown() {
		content = tftypes.UnknownValue
	}
	all := map[string]tftypes.Value{}
	if as, ok := as.(tftypes.Object); ok {
		for name, attribute := range as.AttributeTypes {
			all[name] = tftypes.NewValue(attribute, content)
		}
	}
	return all
}

func isObject(v tftypes.Value) bool {
	switch v.Type().(type) {
	case tftypes.Object, tftypes.Map:
		return true
	}
	return false
}

// members returns the attributes of an object or the elements of a map, or nil if it is null or
// unknown.
func members(t testing.TB, of tftypes.Value) map[string]tftypes.Value {
	if of.IsNull() || !of.IsKnown() {
		return nil
	}
	return plain[map[string]tftypes.Value](t, of)
}

// objectOf converts a value to an [Object], or nil if it is null.
func objectOf(t testing.TB, of tftypes.Value) Object {
	t.Helper()

	object, _ := decode(t, of).(Object)
	return object
}
