package fenceconfig

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/fencing"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// CheckTarget calls the function checks, which has the plan-time checks of a fence that need the cluster. It skips the
// call if the node or VM to fence cannot be reached and the request has an attestation, which is an operator's
// statement that this target is down. If the checks fail because the target cannot be reached, the error suggests
// adding an attestation.
func (r Request) CheckTarget(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics, checks func(*diag.Diagnostics)) {
	target := fencing.Request{Action: fencing.Action(r.Action.ValueString()), Node: r.Node.ValueString(), VMID: int(r.VMID.ValueInt64())}
	isKnown := !r.Action.IsUnknown() && !r.Node.IsUnknown() && !r.VMID.IsUnknown()
	if !r.Attestation.IsNull() {
		if cause := fencing.CheckReachable(ctx, client, target); cause != nil {
			if cause.ClusterResponds && isKnown {
				r.CheckPrivileges(ctx, client, diags)
				explain.AddError(diags, "fence the target", cause.CheckAttestable(ctx, client, target))
			}
			if diags.HasError() {
				return
			}
			diags.AddAttributeWarning(path.Root("attestation"), "The fence relies on its attestation",
				"The target cannot be reached: "+cause.Error()+"\n\nIf that is still so in the apply, nothing is stopped or verified, and what depends on the fence proceeds.")
			return
		}
		r.WarnOfNeedlessAttestation(diags)
	}
	var found diag.Diagnostics
	if checks(&found); found.HasError() {
		if cause := fencing.CheckReachable(ctx, client, target); cause != nil && cause.CheckListed(ctx, client, target) == nil {
			explain.AddError(diags, "fence the target", cause)
			return
		}
	}
	diags.Append(found...)
}

// WarnOfNeedlessAttestation warns if a fence has an attestation (an operator's statement that the target is down),
// which the provider ignores. Call it only for a target that can be reached.
func (r Request) WarnOfNeedlessAttestation(diags *diag.Diagnostics) {
	if r.Attestation.ValueString() != "" && !r.Node.IsUnknown() {
		diags.AddAttributeWarning(path.Root("attestation"), "The fence has an attestation, but its target can be reached",
			"The provider verifies the fence itself, and ignores the attestation. Remove it: during a later network outage, it would let a fence succeed although the target still runs.")
	}
}

// AttestedSummary is the summary of the warning that a fence was not verified, and relies on an operator's statement
// that the target is down.
const AttestedSummary = "The fence is attested, not verified"
