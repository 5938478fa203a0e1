package values

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// Both libraries compare each element of a set with every other, which takes seconds for a blocklist.

// element is a value of either library.
type element[V any] interface {
	Equal(other V) bool
	String() string
}

// Beyond returns the elements that have no identical one among the others. An element that contains a set is identical
// only if that has the same order.
func Beyond[V element[V]](elements, others []V) (beyond []V) {
	byText := make(map[string]V, len(others))
	for _, each := range others {
		byText[each.String()] = each
	}
	for _, each := range elements {
		if other, has := byText[each.String()]; !has || !each.Equal(other) {
			beyond = append(beyond, each)
		}
	}
	return beyond
}

// isSameSet reports whether two sets have the same elements.
func isSameSet[V element[V]](a, b []V) bool {
	if len(a) != len(b) {
		return false
	}
	if slices.EqualFunc(a, b, V.Equal) {
		return true
	}
	lacks := func(others []V) func(V) bool {
		return func(each V) bool { return !slices.ContainsFunc(others, each.Equal) }
	}
	return !slices.ContainsFunc(Beyond(a, b), lacks(b)) && !slices.ContainsFunc(Beyond(b, a), lacks(a))
}

// Equal is like [attr.Value.Equal] for two values of one attribute, in linear time. b may be nil.
func Equal(a, b attr.Value) bool {
	if b == nil || !hasContent(a) || !hasContent(b) {
		return a.Equal(b)
	}
	switch a := a.(type) {
	case types.Set:
		b, is := b.(types.Set)
		return is && isSameSet(a.Elements(), b.Elements())
	case types.Map:
		b, is := b.(types.Map)
		return is && maps.EqualFunc(a.Elements(), b.Elements(), Equal)
	case types.Object:
		if b, is := b.(types.Object); is {
			return maps.EqualFunc(a.Attributes(), b.Attributes(), Equal)
		}
	}
	return a.Equal(b)
}

func hasContent(value attr.Value) bool { return !value.IsNull() && !value.IsUnknown() }

// EqualRaw is like [tftypes.Value.Equal], in linear time.
func EqualRaw(a, b tftypes.Value) bool {
	hasContent := func(value tftypes.Value) bool { return value.IsKnown() && !value.IsNull() }
	if !hasContent(a) || !hasContent(b) || !a.Type().Equal(b.Type()) {
		return a.Equal(b)
	}
	switch a.Type().(type) {
	case tftypes.Set:
		var first, second []tftypes.Value
		return a.As(&first) == nil && b.As(&second) == nil && isSameSet(first, second)
	case tftypes.Map, tftypes.Object:
		var first, second map[string]tftypes.Value
		return a.As(&first) == nil && b.As(&second) == nil && maps.EqualFunc(first, second, EqualRaw)
	}
	return a.Equal(b)
}
