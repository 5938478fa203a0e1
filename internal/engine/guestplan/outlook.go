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
		outlook.UID, outlook.LeavesNode, outlook.MayLeaveNode = d.State.UID(), d.isCertainToMove(), d.Moves()
		if pool := d.State.Pool(); pool != "" && settings.IsKnown(d.Plan.Values[guests.PoolName]) && d.Plan.Pool() != pool {
			outlook.Dropped = append(outlook.Dropped, run.Reference{Device: inuse.Pool, Name: pool})
		}
	}
	for _, volid := range d.ReloadedMedia() {
		outlook.Reloaded = append(outlook.Reloaded, run.Reference{Device: inuse.Drive, Name: volid})
	}
	if vmid != 0 {
		objects.RecordOutlook(ctx, d.Data, vmid, outlook, d.Diags)
	}
}

// ReloadedMedia returns, by slot, the ISO images that stay in their drives while the run replaces them under the same name.
func (c *Change) ReloadedMedia() map[string]string {
	if c.Client == nil || !c.UpdatesInPlace() {
		return nil
	}
	media := map[string]string{}
	for slot := range c.State.CDROMs() {
		volid := guests.Medium(c.State, slot)
		if file, _ := c.Client.View.PlannedFile(c.State.Node(), volid); file.Replaces && guests.Medium(c.Plan, slot) == volid {
			media[slot] = volid
		}
	}
	return media
}

// recordDestroyOutlook is [Draft.recordOutlook] for a destroy.
func recordDestroyOutlook(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, diags *diag.Diagnostics) {
	if vmid := settings.Load(ctx, req.State, diags).VMID(); r.Ready() && !diags.HasError() {
		objects.RecordOutlook(ctx, r.Data, vmid, run.Outlook{IsDestroyed: true}, diags)
	}
}
