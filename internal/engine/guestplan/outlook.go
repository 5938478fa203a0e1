package guestplan

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// recordOutlook tells the objects that the run deletes whether the guest goes on using them.
func (d *Draft) recordOutlook(ctx context.Context) {
	if d.Client == nil || d.Diags.HasError() {
		return
	}
	vmid, outlook := d.State.VMID(), run.Outlook{IsDestroyed: !d.UpdatesInPlace()}
	switch {
	case d.Creates():
		vmid = d.OldVMID()
	case d.UpdatesInPlace() && d.Changes():
		outlook = inuse.OutlookOf(d.Before(), d.After().Guest)
		outlook.LeavesNode, outlook.MayLeaveNode = d.isCertainToMove(), d.Moves()
	}
	if vmid != 0 {
		objects.RecordOutlook(ctx, d.Data, vmid, outlook, d.Diags)
	}
}

// recordDestroyOutlook is [Draft.recordOutlook] for a destroy.
func recordDestroyOutlook(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, diags *diag.Diagnostics) {
	if vmid := settings.Load(ctx, req.State, diags).VMID(); r.Ready() && !diags.HasError() {
		objects.RecordOutlook(ctx, r.Data, vmid, run.Outlook{IsDestroyed: true}, diags)
	}
}
