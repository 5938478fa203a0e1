package settings

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// MayStay reports whether a planned value may turn out to equal the state once it is fully known. It ignores map
// entries that only the state has. In doubt, it returns true.
func MayStay(planned, state attr.Value) bool {
	switch parts := members(planned); {
	case IsUnknown(planned), IsNull(planned) && IsNull(state):
		return true
	case IsNull(planned), IsNull(state):
		return false
	case parts != nil:
		before := members(state)
		for name, part := range parts {
			if !MayStay(part, before[name]) {
				return false
			}
		}
		return true
	}
	return containsUnknown(planned) || IsSame(planned, state)
}

// mayKeepStateValue reports whether a configured collection with unknown elements may turn out to be equivalent to
// the state's value. That is possible if the state contains every item of the known elements.
func mayKeepStateValue(f Form, state, config attr.Value) bool {
	var items func(attr.Value) []string
	switch f := f.(type) {
	case TextList:
		items = f.Spelling.folded
	case TextSet:
		items = f.Spelling.folded
	case Pairs:
		items = func(value attr.Value) []string { return strings.Split(f.Print(value), "\n") }
	case Items:
		items = func(value attr.Value) []string {
			known := slices.DeleteFunc(elementsOf(value), containsUnknown)
			return strings.Split(f.Print(types.SetValueMust(f.Typ().(types.SetType).ElemType, known)), "\n")
		}
	default:
		return false // The values of other forms have only one spelling, so none is merely equivalent.
	}
	had := map[string]bool{"": true}
	for _, item := range items(state) {
		had[strings.ToLower(item)] = true // Most clusters store tags in lower case.
	}
	return !slices.ContainsFunc(items(config), func(item string) bool { return !had[strings.ToLower(item)] })
}
