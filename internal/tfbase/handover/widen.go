package handover

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/tfbase/values"
)

// AllowPrior lets the plan that the apply repeats keep the prior value at some paths, as it does if
// the unknown values there turn out to change nothing. That plan cannot tell that it is a repetition,
// and the CLI holds it to every known value of this one. So whatever differs from the prior value is
// planned as unknown.
func (p *Plan) AllowPrior(planned *tftypes.Value, prior tftypes.Value, paths path.Paths) {
	for _, at := range paths {
		var changed bool
		*planned, changed = widenAt(*planned, prior, at.Steps())
		if changed {
			p.HasOtherKeys = true
		}
	}
}

// widenAt widens the part at a path of attributes and map keys, if both values have it.
func widenAt(planned, prior tftypes.Value, steps path.PathSteps) (widened tftypes.Value, changed bool) {
	if len(steps) == 0 {
		return widen(planned, prior)
	}
	name := steps[0].String()
	if key, isKey := steps[0].(path.PathStepElementKeyString); isKey {
		name = string(key)
	}
	after, before := members(planned), members(prior)
	if after[name].Type() == nil || before[name].Type() == nil {
		return planned, false
	}
	after[name], changed = widenAt(after[name], before[name], steps[1:])
	if !changed {
		return planned, false
	}
	return tftypes.NewValue(planned.Type(), after), true
}

// widen makes as little of a planned value unknown as the CLI needs to accept the prior one for it.
func widen(planned, prior tftypes.Value) (widened tftypes.Value, changed bool) {
	if !planned.IsKnown() || values.EqualRaw(planned, prior) {
		return planned, false
	}
	unknown := tftypes.NewValue(planned.Type(), tftypes.UnknownValue)
	if planned.IsNull() || prior.IsNull() {
		return unknown, true
	}
	part := func(planned, prior tftypes.Value) tftypes.Value {
		widened, differs := widen(planned, prior)
		changed = changed || differs
		return widened
	}
	switch planned.Type().(type) {
	case tftypes.Object, tftypes.Map:
		after, before := members(planned), members(prior)
		if maps.EqualFunc(after, before, func(_, _ tftypes.Value) bool { return true }) {
			for name := range after {
				after[name] = part(after[name], before[name])
			}
			return tftypes.NewValue(planned.Type(), after), changed
		}
	case tftypes.List:
		if after, before := elements(planned), elements(prior); len(after) == len(before) {
			for i := range after {
				after[i] = part(after[i], before[i])
			}
			return tftypes.NewValue(planned.Type(), after), changed
		}
	case tftypes.Set:
		if correlate(elements(planned), elements(prior)) {
			return planned, false
		}
	}
	return unknown, true
}

// correlate reports whether the CLI accepts the prior elements of a set for the planned ones: they
// are no more, and each element has a counterpart.
func correlate(planned, prior []tftypes.Value) bool {
	accepts := func(planned, prior tftypes.Value) bool {
		_, changed := widen(planned, prior)
		return !changed
	}
	undecided := values.Beyond(planned, prior)
	vanishes := func(each tftypes.Value) bool {
		return !slices.ContainsFunc(prior, func(other tftypes.Value) bool { return accepts(each, other) })
	}
	appears := func(each tftypes.Value) bool {
		return !slices.ContainsFunc(undecided, func(other tftypes.Value) bool { return accepts(other, each) })
	}
	return len(prior) <= len(planned) && !slices.ContainsFunc(undecided, vanishes) && !slices.ContainsFunc(values.Beyond(prior, planned), appears)
}

// members returns a copy of the parts of an object or map, or nil for any other value.
func members(value tftypes.Value) (all map[string]tftypes.Value) {
	if value.IsNull() || value.As(&all) != nil {
		return nil
	}
	return maps.Clone(all)
}

// elements returns a copy of the parts of a list or set, or nil for any other value.
func elements(value tftypes.Value) (all []tftypes.Value) {
	if value.As(&all) != nil {
		return nil
	}
	return slices.Clone(all)
}
