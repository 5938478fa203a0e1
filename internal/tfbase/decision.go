package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase/handover"
)

// privateDecision is the private state key of a plan's decision. It is never in a saved state.
const privateDecision = "decision"

// RecordDecision passes what a plan decided to its apply. The CLI plans each resource again right
// before it applies the change, with ignore_changes and with all values known, and sends the
// private state of that plan to the apply.
func RecordDecision[T any](ctx context.Context, to PrivateWriter, decision T, diags *diag.Diagnostics) {
	SetPrivate(ctx, to, privateDecision, decision, diags)
}

// TakeDecision returns the plan's decision to Create or Update, and removes it from the private
// state of the response. It adds an error if the plan recorded none.
func TakeDecision[T any](ctx context.Context, from PrivateWriter, diags *diag.Diagnostics) T {
	decision, recorded := GetPrivate[T](ctx, handover.PlannedPrivate(ctx), privateDecision, diags)
	if !recorded && !diags.HasError() {
		diags.AddError("The plan did not record its decisions", "Nothing was changed. This is a bug in the provider.")
	}
	DropPrivate(ctx, from, privateDecision, diags)
	return decision
}
