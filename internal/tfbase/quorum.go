package tfbase

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// KeepsState reports whether a Read must leave the state unchanged because no reachable node has
// quorum. It warns once per run.
func (d *ProviderData) KeepsState(ctx context.Context, diags *diag.Diagnostics) bool {
	err := d.Client.View.CheckQuorum(ctx)
	if err == nil {
		return false
	}
	if explain.IsDueToBalancer(err) {
		d.WarnNotRefreshed(diags, "a resource", err)
		return true
	}
	d.Facts.WarnOnce("quorum", func() {
		diags.AddWarning("Refresh skipped: no reachable node has quorum", explain.Sentence(err.Error())+" The last known state is kept.\n\n"+explain.QuorumRemedy)
	})
	return true
}

// WarnNotRefreshed warns of a resource that could not be read, and so keeps its state. The resources of a
// node that cannot be reached share one warning, and so do those that a load balancer cannot prove to be gone.
func (d *ProviderData) WarnNotRefreshed(diags *diag.Diagnostics, what string, err error) {
	if explain.IsDueToBalancer(err) {
		d.Facts.WarnOnce("balancer", func() {
			diags.AddWarning("Resources that seem to be gone stay in the state: the endpoint is a load balancer, and a node is offline",
				"The provider cannot confirm whether "+what+" still exists, so its last known state is kept. "+explain.BalancerRemedy+"\n\n"+err.Error())
		})
		return
	}
	node := explain.UnreachableNode(err)
	if node == "" {
		explain.AddWarningAs(diags, "Cannot refresh a resource; its last known state is kept", "read "+what, err)
		return
	}
	d.Facts.WarnOnce("node "+node, func() {
		diags.AddWarning("Node "+node+" cannot be reached, so its resources are not refreshed",
			"For each guest and other resource on the node, such as "+what+", its last known state is kept, and changes fail until the node is back. "+
				"If it does not return, see the guide \"When a node fails or is retired\".\n\n"+err.Error())
	})
}

// RequireQuorum reports whether a node has quorum, which every change requires, and adds an error
// if not.
func (d *ProviderData) RequireQuorum(ctx context.Context, diags *diag.Diagnostics) bool {
	err := d.Client.View.CheckQuorum(ctx)
	explain.AddError(diags, "change anything", err)
	return err == nil
}

// MayChange calls [ProviderData.RequireQuorum] for any plan with changes, including a destroy. It
// makes no request if nothing changes or the client is not available yet.
func (b *ResourceBase) MayChange(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) bool {
	if !b.Ready() || values.EqualRaw(resp.Plan.Raw, req.State.Raw) {
		return true
	}
	ctx, cancel := b.WithReadTimeout(ctx)
	defer cancel()
	return b.Data.RequireQuorum(ctx, &resp.Diagnostics)
}
