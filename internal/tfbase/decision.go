package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase/handover"
)

// privateDecision passes a plan's decision to its apply. Its type depends on the resource, and it is never
// in a saved state.
const privateDecision PrivateKey[any] = "decision"

// RecordDecision passes what a plan decided to its apply. The CLI plans each resource again right
// before it applies the change, with ignore_changes and with all values known, and sends the
// private state of that plan to the apply.
func RecordDecision[T any](ctx context.Context, to PrivateWriter, decision T, diags *diag.Diagnostics) {
	privateDecision.Set(ctx, to, decision, diags)
}

// TakeDecision returns the plan's decision to Create or Update, and removes it from the private
// state of the response. It adds an error if the plan recorded none.
func TakeDecision[T any](ctx context.Context, from PrivateWriter, diags *diag.Diagnostics) T {
	decision, recorded := PrivateKey[T](privateDecision).Lookup(ctx, handover.PlannedPrivate(ctx), diags)
	if !recorded && !diags.HasError() {
		diags.AddError("The plan did not record its decisions", "Nothing was changed. This is a bug in the provider.")
	}
	privateDecision.Drop(ctx, from, diags)
	return decision
}
