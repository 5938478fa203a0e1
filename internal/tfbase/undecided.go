package tfbase

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// The CLI destroys an object before it learns whether the unknown values that force its replacement have changed. So such
// a plan shows an update, and package server/inplace lets that update replace the object if a value does differ. An
// object with data is the exception, because prevent_destroy and the readers of a plan guard only a replacement that it shows.

// Stake is what the replacement of an object costs.
type Stake struct {
	// HasData is set if the replacement may lose data. The apply of an update then fails if it would have to replace the object.
	HasData bool
	// GoesAnyway is set if the run destroys the guest that the object belongs to, so that its replacement loses nothing.
	GoesAnyway bool
}

// PlanUndecided plans an update if only unknown values force the replacement in resp, and reports whether it has. The
// plan of r is then complete. Call it in each plan of an existing object, once resp has the planned values and the
// attributes that force replacement, and before any check. It calls the ModifyPlan of r with the prior values in place of
// the unknown ones.
func PlanUndecided(ctx context.Context, r resource.ResourceWithModifyPlan, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse, stake Stake) bool {
	undecided := handover.UndecidedOf(ctx)
	undecided.IsPossible, undecided.LosesData = true, stake.HasData && !stake.GoesAnyway
	unknown := undecidedPaths(req, resp)
	if len(unknown) == 0 || stake.GoesAnyway {
		return false
	}
	unchanged := req
	for _, at := range unknown {
		prior := valueAt(req.State.Raw, at)
		unchanged.Config.Raw, unchanged.Plan.Raw = withValueAt(unchanged.Config.Raw, at, prior), withValueAt(unchanged.Plan.Raw, at, prior)
	}
	resp.Plan, resp.RequiresReplace = unchanged.Plan, nil
	r.ModifyPlan(ctx, unchanged, resp)

	planned, err := plannedAsNew(ctx, req.Config)
	if err != nil {
		resp.Diagnostics.AddError("Cannot decode the resource's data", "This is a bug in the provider: "+err.Error())
		return true
	}
	handover.PlanOf(ctx).AllowPrior(&planned, resp.Plan.Raw, path.Paths{path.Empty()})
	resp.Plan.Raw, undecided.Is = planned, true
	result := "this update destroys the resource and then creates it again, regardless of prevent_destroy and create_before_destroy"
	if stake.HasData {
		result = "this apply fails without changing the resource, and the next plan replaces it"
	}
	resp.Diagnostics.AddWarning("A value is unknown until apply, and may force replacement",
		fmt.Sprintf("To see the outcome in the plan, first apply what %[1]s depends on, with -target. If %[1]s turns out unchanged, the resource stays. "+
			"If it differs, %[2]s.", anyOf(unknown), result))
	return true
}

// WarnOfUnknownReplacement takes the place of [PlanUndecided] for an object that keeps the replacement in resp. It warns if
// only unknown values force it.
func WarnOfUnknownReplacement(req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if unknown := undecidedPaths(req, resp); len(unknown) > 0 {
		resp.Diagnostics.AddWarning("An unknown value forces replacement",
			fmt.Sprintf("The value of %s is not known until the apply, so this resource is replaced even if it turns out unchanged. "+
				"To avoid that, first apply what the value depends on, with -target, or set it to a value that is known in the plan.", anyOf(unknown)))
	}
}

func anyOf(paths [][]string) string {
	names := make([]string, len(paths))
	for i, at := range paths {
		names[i] = strings.Join(at, ".")
	}
	return strings.Join(names, " or ")
}

// undecidedPaths returns the unknown values that force replacement, or nil if a known value forces it too.
func undecidedPaths(req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) (unknown [][]string) {
	for _, forcing := range resp.RequiresReplace {
		var at []string
		for _, step := range forcing.Steps() {
			if at = append(at, step.String()); !valueAt(req.Config.Raw, at).IsKnown() {
				break
			}
		}
		if valueAt(req.Config.Raw, at).IsFullyKnown() || !mayEqual(valueAt(resp.Plan.Raw, at), valueAt(req.State.Raw, at)) {
			return nil
		}
		if !slices.ContainsFunc(unknown, func(other []string) bool { return slices.Equal(other, at) }) {
			unknown = append(unknown, at)
		}
	}
	return unknown
}

// mayEqual reports whether a planned value can turn out to be the prior one.
func mayEqual(planned, prior tftypes.Value) bool {
	switch {
	case !planned.IsKnown():
		return true
	case planned.IsFullyKnown(), prior.IsNull():
		return values.EqualRaw(planned, prior)
	}
	var after, before []tftypes.Value
	if planned.As(&after) != nil || prior.As(&before) != nil {
		return maps.EqualFunc(membersOf(planned), membersOf(prior), mayEqual)
	}
	if !planned.Type().Is(tftypes.Set{}) {
		return slices.EqualFunc(after, before, mayEqual)
	}
	isNew := func(element tftypes.Value) bool {
		return !slices.ContainsFunc(before, func(old tftypes.Value) bool { return mayEqual(element, old) })
	}
	return len(after) >= len(before) && !slices.ContainsFunc(values.Beyond(after, before), isNew)
}

// plannedAsNew returns a plan that agrees with that of any new object: the configuration, with unknown computed values.
func plannedAsNew(ctx context.Context, config tfsdk.Config) (tftypes.Value, error) {
	return tftypes.Transform(config.Raw, func(at *tftypes.AttributePath, value tftypes.Value) (tftypes.Value, error) {
		if _, isAttribute := at.LastStep().(tftypes.AttributeName); !isAttribute {
			return value, nil
		}
		switch attribute, _ := config.Schema.AttributeAtTerraformPath(ctx, at); {
		case attribute == nil: // It is a part of an attribute's value.
		case attribute.IsWriteOnly():
			return tftypes.NewValue(value.Type(), nil), nil
		case attribute.IsComputed() && value.IsNull():
			return tftypes.NewValue(value.Type(), tftypes.UnknownValue), nil
		}
		return value, nil
	})
}

// membersOf returns the attributes of an object or the entries of a map, and nil for any other value.
func membersOf(value tftypes.Value) (all map[string]tftypes.Value) {
	if value.IsNull() || value.As(&all) != nil {
		return nil
	}
	return all
}

// valueAt returns the value at a path of attributes. Below a null object it is null.
func valueAt(value tftypes.Value, at []string) tftypes.Value {
	for _, name := range at {
		switch object, _ := value.Type().(tftypes.Object); {
		case !value.IsKnown():
			return value
		case value.IsNull():
			value = tftypes.NewValue(object.AttributeTypes[name], nil)
		default:
			value = membersOf(value)[name]
		}
	}
	return value
}

// withValueAt returns a copy of an object with another value at a path of attributes.
func withValueAt(object tftypes.Value, at []string, value tftypes.Value) tftypes.Value {
	if len(at) == 0 {
		return value
	}
	all := maps.Clone(membersOf(object))
	if all == nil {
		return object
	}
	all[at[0]] = withValueAt(all[at[0]], at[1:], value)
	return tftypes.NewValue(object.Type(), all)
}
