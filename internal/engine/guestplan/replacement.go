package guestplan

import (
	"context"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// trackReplacement detects whether the plan replaces a guest, and records that so that the resources that depend on the
// guest can restore themselves. It checks the old guest's destroy, unless [planDestroy] already has, and records the
// new guest's VMID.
func (d *Draft) trackReplacement(ctx context.Context, r *guests.Resource) {
	if d.Client == nil {
		return
	}
	if !d.Creates() {
		r.Data.Run().RecordPlanned(r.Kind.Managed(ctx, d.State, d.Private, d.Diags))
		guests.PlannedPredecessor.Set(ctx, d.Private, d.State.VMID(), d.Diags)
		r.AddDeferredWarnings(ctx, d.Diags)
		return
	}
	vmid := d.Config.VMID()
	guests.PlannedSuccessor.Set(ctx, d.Private, vmid, d.Diags)
	d.recordSuccessor(ctx)
	if old := d.Predecessor; old != 0 {
		if guest := r.Data.Run().TakeManaged(old); guest != nil {
			var wasRead bool
			if d.loss, wasRead = checkLoss(ctx, r, losses.Loss{Guest: *guest, Replaced: true, KeepsID: vmid == old}, d.Diags); wasRead {
				saveUsesChecked(ctx, d.Private, d.Diags)
			}
		}
		return
	}
	if vmid != 0 {
		if _, taken, _ := d.Client.View.Guest(ctx, vmid); taken { // The VMID check reports any error.
			r.Data.Run().RecordReplaced(vmid)
		}
	}
	checkTainted(ctx, r, d, vmid)
}

// recordSuccessor records the VMIDs of a new guest and of the guest that it replaces, for the other plans of the run.
func (d *Draft) recordSuccessor(ctx context.Context) {
	if d.Client == nil {
		return
	}
	if !d.Config.Values["vmid"].IsUnknown() {
		d.Data.PlanVMID(ctx, d.Config.VMID(), d.Diags)
	}
	if d.Predecessor != 0 {
		d.Data.Run().RecordReplaced(d.Predecessor)
	}
}

// forgetPredecessor resets the fields that describe the old guest. The second plan of a replacement has read them from
// the private state of the first plan.
func (d *Draft) forgetPredecessor() { d.Adopting, d.Imported, d.ownership = "", false, "" }

// checkTainted checks the destroy of a tainted guest. The CLI refreshes the tainted guest, and then plans a new guest
// with no reference to it. So the two are matched by VMID or, if no VMID is configured, by name.
func checkTainted(ctx context.Context, r *guests.Resource, d *Draft, vmid int) {
	name := d.Config.Text(r.Kind.NameAttribute)
	for _, guest := range r.Data.Run().MayBeTainted(r.Data.ForTemplates) {
		byName := vmid == 0 && name != "" && guest.Name == name
		matches := guest.VMID == vmid || byName
		if guest.Kind != r.Kind.Kind || !matches {
			continue
		}
		var found diag.Diagnostics
		loss, _ := checkLoss(ctx, r, losses.Loss{
			Guest: guest, Replaced: true, KeepsID: !byName, Tainted: true, Guessed: byName, MayBeForgotten: byName && handover.PlanOf(ctx).RefreshesForgotten,
		}, &found)
		needsCertainty := len(found) > 0 || guests.IsRestored(d.Config)
		isNotTainted := byName && needsCertainty && isPlannedSoon(ctx, r, guest.VMID)
		if isNotTainted || !r.Data.Run().TakeTainted(guest.VMID) {
			continue
		}
		d.Diags.Append(found...)
		d.Tainted, d.loss = guest.VMID, loss
		if !byName {
			d.Predecessor = vmid
		}
		if r.Data.ForTemplates {
			checkLinkedClones(ctx, r, guest.VMID, d.Diags)
		}
		return
	}
}

// The CLI plans a guest right after refreshing it, unless the guest is tainted. So a guest that was refreshed but not
// planned seems tainted. planGrace is how long a new guest's plan waits for that guest to be planned after all, before
// it fails because of that guest.
const (
	planGrace     = 2 * time.Second
	planGraceStep = 20 * time.Millisecond
)

// isPlannedSoon waits up to planGrace for the CLI to plan a refreshed guest with its state, and reports whether that
// happened. Such a guest is not tainted.
func isPlannedSoon(ctx context.Context, r *guests.Resource, vmid int) bool {
	ctx, cancel := context.WithTimeout(ctx, planGrace)
	defer cancel()
	for r.Data.Run().Guest(vmid).MayBeTainted {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(planGraceStep):
		}
	}
	return true
}
