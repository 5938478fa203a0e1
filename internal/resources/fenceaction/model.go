package fenceaction

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/fenceconfig"
	"terraform-provider-proxmox/internal/fencing"
)

// model is the data of a proxmox_fence_action.
type model struct {
	fenceconfig.Request

	UnfenceOnDestroy types.Bool `tfsdk:"unfence_on_destroy"`
	Refence          types.Bool `tfsdk:"refence"`
	Triggers         types.Map  `tfsdk:"triggers"`

	State    types.String `tfsdk:"state"`
	Reasons  types.List   `tfsdk:"reasons"`
	Checks   types.Map    `tfsdk:"checks"`
	FencedAt types.String `tfsdk:"fenced_at"`
	Before   types.Object `tfsdk:"before"`
}

// target identifies what is fenced, independent of the resource that fences it.
func (m *model) target() string {
	slots := []string{}
	for _, slot := range m.NICs.Elements() {
		slots = append(slots, slot.String())
	}
	slices.Sort(slots)
	return fmt.Sprint(m.Action.ValueString(), m.Node.ValueString(), m.VMID.ValueInt64(), slots)
}

// is reports whether the fence has one of the states.
func (m *model) is(states ...fencing.State) bool {
	return slices.Contains(states, fencing.State(m.State.ValueString()))
}

// setProof stores the result of a verification.
func (m *model) setProof(ctx context.Context, proof fencing.Proof, diags *diag.Diagnostics) {
	m.State = types.StringValue(string(proof.State))
	reasons := proof.Reasons
	if reasons == nil {
		reasons = []string{}
	}
	checks := proof.Checks
	if checks == nil {
		checks = map[string]bool{}
	}
	var problems diag.Diagnostics
	m.Reasons, problems = types.ListValueFrom(ctx, types.StringType, reasons)
	diags.Append(problems...)
	m.Checks, problems = types.MapValueFrom(ctx, types.BoolType, checks)
	diags.Append(problems...)
}

// setPerformed stores the result of a verification and the time of the fence.
func (m *model) setPerformed(ctx context.Context, proof fencing.Proof, diags *diag.Diagnostics) {
	m.setProof(ctx, proof, diags)
	m.FencedAt = types.StringValue(proof.At.UTC().Format(time.RFC3339))
}

// setFailed records a fence that failed partway, or failed to resume an earlier one. Its state is
// unknown, and fenced_at is null.
func (m *model) setFailed(ctx context.Context, err error, diags *diag.Diagnostics) {
	proof := fencing.Proof{State: fencing.Unknown, Reasons: []string{err.Error()}}
	if unproven, ok := errors.AsType[*fencing.UnverifiedError](err); ok && len(unproven.Unmet) > 0 {
		proof.Reasons = unproven.Unmet
	}
	m.setProof(ctx, proof, diags)
	m.FencedAt = types.StringNull()
}

// setUnknown marks the results of performing the fence as unknown.
func (m *model) setUnknown() {
	m.State, m.FencedAt = types.StringUnknown(), types.StringUnknown()
	m.Reasons, m.Checks = types.ListUnknown(types.StringType), types.MapUnknown(types.BoolType)
	m.Before = types.ObjectUnknown(beforeTypes)
}
