package tfbase

import (
	"context"
	"encoding/json"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase/handover"
)

// PrivatePlan is the one value of private state that serves only one plan. Package server/replan removes it after
// each apply, also a failed one, so it is in no saved state.
const PrivatePlan PrivateKey[planFields] = "plan"

// planFields is private state within private state.
type planFields map[string]json.RawMessage

func (p planFields) GetKey(_ context.Context, key string) ([]byte, diag.Diagnostics) {
	return p[key], nil
}

func (p planFields) SetKey(_ context.Context, key string, value []byte) diag.Diagnostics {
	p[key] = value
	return nil
}

// PlanField is a field of [PrivatePlan] whose value is a T in JSON. It passes from a plan to its apply, or from the
// first plan of a replacement to the second, and on to the old object's destroy. Its form may change in any release.
//
// The fields are no struct, because each belongs to the one package that writes and reads it.
type PlanField[T any] string

// Get returns the field's value, or the zero value if the field is not set.
func (f PlanField[T]) Get(ctx context.Context, from PrivateReader, diags *diag.Diagnostics) T {
	value, _ := f.Lookup(ctx, from, diags)
	return value
}

// Lookup is like Get, and also reports whether the field is set.
func (f PlanField[T]) Lookup(ctx context.Context, from PrivateReader, diags *diag.Diagnostics) (T, bool) {
	return PrivateKey[T](f).Lookup(ctx, PrivatePlan.Get(ctx, from, diags), diags)
}

// Set stores a value, which must not contain secrets, because a saved plan has it.
func (f PlanField[T]) Set(ctx context.Context, to PrivateWriter, value T, diags *diag.Diagnostics) {
	fields := planFields{}
	maps.Copy(fields, PrivatePlan.Get(ctx, to, diags))
	PrivateKey[T](f).Set(ctx, fields, value, diags)
	PrivatePlan.Set(ctx, to, fields, diags)
}

// plannedDecision passes a plan's decision to its apply. Its type depends on the resource.
const plannedDecision PlanField[any] = "decision"

// RecordDecision passes what a plan decided to its apply. The CLI plans each resource again right
// before it applies the change, with ignore_changes and with all values known, and sends the
// private state of that plan to the apply.
func RecordDecision[T any](ctx context.Context, to PrivateWriter, decision T, diags *diag.Diagnostics) {
	plannedDecision.Set(ctx, to, decision, diags)
}

// DecisionOf returns the plan's decision to Create or Update. It adds an error if the plan recorded none.
func DecisionOf[T any](ctx context.Context, diags *diag.Diagnostics) T {
	decision, recorded := PlanField[T](plannedDecision).Lookup(ctx, handover.PlannedPrivate(ctx), diags)
	if !recorded && !diags.HasError() {
		diags.AddError("The plan did not record its decisions", "Nothing was changed. This is a bug in the provider.")
	}
	return decision
}
