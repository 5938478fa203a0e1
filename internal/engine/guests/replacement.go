package guests

import (
	"context"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// Keys of private state that pass from one step of a replacement to the next.
const (
	// privatePlanned passes the guest's VMID from the first plan of a replacement, which has the
	// state, to the second, which has only the first one's private state.
	privatePlanned = "planned"
	// privateSuccessor passes the new guest's configured VMID to the destroy of the old one, which
	// gets the private state of the new guest's plan.
	privateSuccessor = "successor"
)

// managed returns what a destroy and its plan need from a guest's state.
func (k *Kind) managed(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) tfbase.ManagedGuest {
	_, known := appliedIn(ctx, state, private, diags)
	return tfbase.ManagedGuest{
		Guest: k.GuestOf(ctx, state, private, diags), Name: state.Text(k.NameAttribute), Purge: onDestroy(state, "purge"),
		Known: known, AnyDisks: destroysUnknownDisks(state), HA: !settings.IsNull(state.Values[guestschema.HA.Name]), Replicas: replicas(state),
		Adopting: isAdopting(state), Unfinished: !knowsVolumes(ctx, state, private, diags), CreationSlots: loadCreationSlots(ctx, private, diags),
	}
}

// RecordRefreshed records a refreshed guest, which is all that the CLI shows of a tainted one.
func (r *Resource) RecordRefreshed(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) {
	r.Data.Replacements().Refreshed(r.Kind.managed(ctx, state, private, diags))
}

// trackReplacement detects whether a plan replaces a guest, so that its dependents can restore
// themselves. It checks the old guest's destroy, unless [Resource.planDestroy] already has, and
// records the new guest's VMID.
func (r *Resource) trackReplacement(ctx context.Context, d *Draft, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if d.Creates() {
		d.forgetPredecessor()
	}
	if d.Client == nil {
		return
	}
	run := r.Data.Replacements()
	if !d.Creates() {
		run.Planned(r.Kind.managed(ctx, d.State, req.Private, d.Diags))
		tfbase.SetPrivate(ctx, resp.Private, privatePlanned, d.State.VMID(), d.Diags)
		r.AddDeferredWarnings(d.Diags)
		return
	}
	vmid := d.Config.VMID()
	var found diag.Diagnostics
	if vmid != 0 {
		tfbase.SetPrivate(ctx, resp.Private, privateSuccessor, vmid, d.Diags)
	}
	if !d.Config.Values["vmid"].IsUnknown() {
		r.Data.PlanVMID(ctx, vmid, &found)
	}
	if old, second := tfbase.GetPrivate[int](ctx, req.Private, privatePlanned, d.Diags); second {
		r.Data.AnnounceReplaced(old)
		if guest, unchecked := run.Take(old); unchecked && r.checkLoss(ctx, losses.Loss{Guest: guest, Replaced: true, KeepsID: vmid == old}, &found) {
			saveUsesChecked(ctx, resp.Private, d.Diags)
		}
		d.Diags.Append(found.Errors()...)
		run.Defer(found.Warnings())
		return
	}
	d.Diags.Append(found...)
	if vmid != 0 {
		if _, taken, _ := d.Client.View.Guest(ctx, vmid); taken { // The VMID check reports any error.
			r.Data.AnnounceReplaced(vmid)
		}
	}
	r.checkTainted(ctx, d, vmid)
}

// forgetPredecessor drops what the second plan of a replacement has read about the old guest from
// the first one's private state.
func (d *Draft) forgetPredecessor() { d.Adopting, d.Imported, d.ownership = "", false, "" }

// checkTainted checks the destroy of a tainted guest. The CLI refreshes it, and then plans a new
// guest with no reference to it, so the two are matched by VMID or, if none is configured, by name.
func (r *Resource) checkTainted(ctx context.Context, d *Draft, vmid int) {
	name, run := d.Config.Text(r.Kind.NameAttribute), r.Data.Replacements()
	for _, guest := range run.Unplanned() {
		byName := vmid == 0 && name != "" && guest.Name == name
		matches := guest.VMID == vmid || byName
		if guest.Kind != r.Kind.Kind || !matches {
			continue
		}
		var found diag.Diagnostics
		r.checkLoss(ctx, losses.Loss{Guest: guest, Replaced: true, KeepsID: !byName, Tainted: true, Guessed: byName}, &found)
		isNotTainted := byName && (found.HasError() || IsRestored(d.Config)) && r.getsPlanned(ctx, guest.VMID)
		if isNotTainted || !run.TakeUnplanned(guest.VMID) {
			continue
		}
		d.Diags.Append(found...)
		d.tainted = guest.VMID
		if !byName {
			d.Predecessor = vmid
		}
		if r.Data.ForTemplates {
			r.CheckLinkedClones(ctx, guest.VMID, d.Diags)
		}
		return
	}
}

// The CLI plans a guest that is not tainted right after its refresh. planGrace is how long a plan
// waits for that before it fails because of a guest that seems tainted.
const (
	planGrace     = 2 * time.Second
	planGraceStep = 20 * time.Millisecond
)

// getsPlanned reports whether a refreshed guest is planned with its state within planGrace.
func (r *Resource) getsPlanned(ctx context.Context, vmid int) bool {
	ctx, cancel := context.WithTimeout(ctx, planGrace)
	defer cancel()
	for r.Data.Replacements().IsUnplanned(vmid) {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(planGraceStep):
		}
	}
	return true
}
