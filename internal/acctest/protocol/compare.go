package protocol

import (
	"maps"
	"strconv"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// hideSecrets sets write-only attributes to null, as they are in everything that the CLI stores.
func hideSecrets(t testing.TB, schema []*tfprotov6.SchemaAttribute, object tftypes.Value) tftypes.Value {
	t.Helper()

	if object.IsNull() || !object.IsKnown() {
		return object
	}
	values := maps.Clone(members(t, object)) // The map belongs to the object.
	for _, attribute := range schema {
		switch {
		case attribute.WriteOnly:
			values[attribute.Name] = tftypes.NewValue(attribute.Type, nil)
		case attribute.NestedType != nil && attribute.NestedType.Nesting == tfprotov6.SchemaObjectNestingModeSingle:
			values[attribute.Name] = hideSecrets(t, attribute.NestedType.Attributes, values[attribute.Name])
		}
	}
	return tftypes.NewValue(object.Type(), values)
}

// checkHidden fails the test if the provider returns a write-only attribute, which the CLI rejects.
func (r *Resource) checkHidden(t testing.TB, response string, object tftypes.Value) {
	t.Helper()

	if !object.Equal(hideSecrets(t, r.schema.Block.Attributes, object)) {
		t.Errorf("the %s of %s contains a write-only attribute", response, r.name)
	}
}

// checkPlan checks a plan against its configuration. A configured value must be planned as it is,
// or as the equivalent value in the state. A configured map must have exactly the configured keys.
func checkPlan(t testing.TB, at string, config, planned, state tftypes.Value) {
	t.Helper()

	switch {
	case config.IsNull() || !config.IsKnown() || planned.Equal(config) || planned.Equal(state):
		return
	case config.Type().Is(tftypes.List{}) && planned.IsKnown() && !planned.IsNull():
		checkList(t, at, config, planned)
		return
	case !isObject(config) || planned.IsNull() || !planned.IsKnown():
		t.Errorf("%s is planned as %s, but configured as %s", at, planned, config)
		return
	}
	given, wanted, held := members(t, config), members(t, planned), members(t, state)
	for name := range wanted {
		if _, configured := given[name]; !configured {
			t.Errorf("%s.%s is planned, but not configured", at, name)
		}
	}
	for name, each := range given {
		after, exists := wanted[name]
		if !exists {
			t.Errorf("%s.%s is configured, but not planned", at, name)
			continue
		}
		checkPlan(t, at+"."+name, each, after, held[name])
	}
}

// checkList is [checkPlan] for a list, whose elements may have their own defaults.
func checkList(t testing.TB, at string, config, planned tftypes.Value) {
	t.Helper()

	given, wanted := elements(t, config), elements(t, planned)
	if len(given) != len(wanted) {
		t.Errorf("the plan has %d elements in %s, but the configuration has %d", len(wanted), at, len(given))
		return
	}
	for i, each := range given {
		checkPlan(t, at+"."+strconv.Itoa(i), each, wanted[i], tftypes.NewValue(each.Type(), nil))
	}
}

// checkApplied checks the applied state against the plan: known values must not change.
func checkApplied(t testing.TB, at string, planned, applied tftypes.Value) {
	t.Helper()

	switch {
	case !applied.IsFullyKnown():
		t.Errorf("%s is not known after apply: %s", at, applied)
	case !planned.IsKnown() || planned.Equal(applied):
	case !isObject(planned) || planned.IsNull() || applied.IsNull():
		t.Errorf("%s is %s after apply, but was planned as %s", at, applied, planned)
	default:
		wanted, got := members(t, planned), members(t, applied)
		if len(wanted) != len(got) {
			t.Errorf("%s has %d members after apply, but %d were planned", at, len(got), len(wanted))
		}
		for name, each := range wanted {
			after, exists := got[name]
			if !exists {
				t.Errorf("%s.%s is missing after apply", at, name)
				continue
			}
			checkApplied(t, at+"."+name, each, after)
		}
	}
}

func isObject(v tftypes.Value) bool {
	return v.Type().Is(tftypes.Object{}) || v.Type().Is(tftypes.Map{})
}

// members returns the attributes of an object or the elements of a map, or nil if it is null or
// unknown.
func members(t testing.TB, of tftypes.Value) map[string]tftypes.Value {
	t.Helper()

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
