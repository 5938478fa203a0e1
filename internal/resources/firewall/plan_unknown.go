package firewall

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/tfbase/values"
)

// mayKeep returns the attributes that keep the state's spelling if their unknown values turn out
// unchanged.
func (d *draft) mayKeep(ctx context.Context, req resource.ModifyPlanRequest) (paths path.Paths) {
	if req.Config.Raw.IsFullyKnown() {
		return nil
	}
	unchanged := req.Config
	unchanged.Raw = filledFrom(req.State.Raw, req.Config.Raw)
	best := modelOf(ctx, unchanged, d.diags)
	if d.diags.HasError() {
		return nil
	}
	filled := fields(unchanged.Raw)
	for name, isSame := range best.ruleset().sameAs(d.before.ruleset()) {
		mayStaySame := isSame && !d.plan[name].IsFullyKnown()
		if mayStaySame && !d.state[name].IsNull() && !hasNullEntry(filled[name]) {
			paths.Append(path.Root(name))
		}
	}
	return paths
}

// filledFrom returns a configured value with the state's values in place of its unknown ones, and
// null where the state has none.
func filledFrom(state, config tftypes.Value) tftypes.Value {
	switch {
	case config.IsFullyKnown():
		return config
	case !config.IsKnown() && state.IsNull():
		return tftypes.NewValue(config.Type(), nil)
	case !config.IsKnown():
		return state
	}
	if filled, before := fields(config), fields(state); filled != nil {
		for name := range filled {
			filled[name] = filledFrom(before[name], filled[name])
		}
		return tftypes.NewValue(config.Type(), filled)
	}
	filled, before := items(config), items(state)
	if _, isSet := config.Type().(tftypes.Set); isSet {
		added := slices.DeleteFunc(values.Beyond(filled, before), func(item tftypes.Value) bool { return !item.IsKnown() })
		return tftypes.NewValue(config.Type(), append(added, before...))
	}
	before = append(before, make([]tftypes.Value, len(filled))...)
	for i := range filled {
		filled[i] = filledFrom(before[i], filled[i])
	}
	return tftypes.NewValue(config.Type(), filled)
}

// items returns the elements of a list or set, or nil if it is null.
func items(collection tftypes.Value) (all []tftypes.Value) {
	if collection.IsNull() || collection.As(&all) != nil {
		return nil
	}
	return slices.Clone(all)
}
