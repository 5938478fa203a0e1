package protocol

import (
	"maps"
	"slices"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// ignoreChanges returns the configuration that the CLI sends with a plan: each ignored path has the
// value of the state, including the computed attributes below it.
func ignoreChanges(t testing.TB, schema []*tfprotov6.SchemaAttribute, state, config tftypes.Value, paths []string) tftypes.Value {
	t.Helper()

	if state.IsNull() {
		return config
	}
	if slices.Equal(paths, []string{"all"}) {
		return withoutReadOnly(t, schema, state)
	}
	for _, path := range paths {
		config = ignorePath(t, state, config, parsePath(t, path))
	}
	return config
}

// ignorePath has no effect if what contains the path is missing in the state or the configuration.
// The exception is the key of a map, which is added or removed. An unknown map stays unknown.
func ignorePath(t testing.TB, state, config tftypes.Value, steps []tftypes.AttributePathStep) tftypes.Value {
	t.Helper()

	isMap := config.Type().Is(tftypes.Map{})
	if !config.IsKnown() && (isMap || len(steps) != 0) {
		return config
	}
	if len(steps) == 0 {
		return state
	}
	key, isKey := steps[0].(tftypes.ElementKeyString)
	if isKey != isMap {
		t.Fatalf("the key of a map, and nothing else, is written in brackets and quotes: %s", pathText(steps))
	}
	before, had := walk(t, state, steps[:1])
	if isKey && len(steps) == 1 {
		kept := map[string]tftypes.Value{}
		maps.Copy(kept, members(t, config))
		delete(kept, string(key))
		if had {
			kept[string(key)] = before
		}
		if len(kept) == 0 && config.IsNull() {
			return config
		}
		return tftypes.NewValue(config.Type(), kept)
	}
	given, has := walk(t, config, steps[:1])
	if !had || !has {
		return config
	}
	given = ignorePath(t, before, given, steps[1:])
	if index, isIndex := steps[0].(tftypes.ElementKeyInt); isIndex {
		list := slices.Clone(elements(t, config))
		list[index] = given
		return tftypes.NewValue(config.Type(), list)
	}
	object := maps.Clone(members(t, config))
	object[stepText(steps[0])] = given
	return tftypes.NewValue(config.Type(), object)
}

// withoutReadOnly sets the attributes of an object that cannot be configured to null.
func withoutReadOnly(t testing.TB, schema []*tfprotov6.SchemaAttribute, object tftypes.Value) tftypes.Value {
	t.Helper()

	if object.IsNull() {
		return object
	}
	values := maps.Clone(members(t, object))
	for _, attribute := range schema {
		each, nested := values[attribute.Name], attribute.NestedType
		switch {
		case attribute.Computed && !attribute.Optional:
			each = tftypes.NewValue(each.Type(), nil)
		case nested == nil || each.IsNull():
		case nested.Nesting == tfprotov6.SchemaObjectNestingModeSingle:
			each = withoutReadOnly(t, nested.Attributes, each)
		case nested.Nesting == tfprotov6.SchemaObjectNestingModeMap:
			byKey := map[string]tftypes.Value{}
			for key, entry := range members(t, each) {
				byKey[key] = withoutReadOnly(t, nested.Attributes, entry)
			}
			each = tftypes.NewValue(each.Type(), byKey)
		default:
			list := []tftypes.Value{}
			for _, element := range elements(t, each) {
				list = append(list, withoutReadOnly(t, nested.Attributes, element))
			}
			each = tftypes.NewValue(each.Type(), list)
		}
		values[attribute.Name] = each
	}
	return tftypes.NewValue(object.Type(), values)
}
