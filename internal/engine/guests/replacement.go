package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// privatePlanned passes the guest's VMID from the first plan of a replacement, which has the state,
// to the second, which has only the first one's private state.
const privatePlanned = "planned"

// managed returns what later plans of this run need from a guest's state.
func (k *Kind) managed(state settings.Document) tfbase.ManagedGuest {
	return tfbase.ManagedGuest{
		Kind: k.Kind, VMID: state.Integer("vmid"), Node: state.Text("node"), Name: state.Text(k.NameAttribute), Purge: onDestroy(state, "purge"),
	}
}

// trackReplacement detects whether a plan replaces a guest, so that its dependents can restore
// themselves. It warns about what is deleted with the guest, unless [Resource.planDestroy] already
// has.
func (r *Resource) trackReplacement(ctx context.Context, d *Draft, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if d.Client == nil {
		return
	}
	run := &r.Data.Replacements
	if !d.Creates() {
		run.Planned(r.Kind.managed(d.State))
		tfbase.SetPrivate(ctx, resp.Private, privatePlanned, d.State.Integer("vmid"), d.Diags)
		r.AddDeferredWarnings(d.Diags)
		return
	}
	vmid := d.Config.Integer("vmid")
	if old, second := tfbase.GetPrivate[int](ctx, req.Private, privatePlanned, d.Diags); second {
		r.Data.NoteReplaced(old)
		if guest, untold := run.Take(old); untold {
			var warnings diag.Diagnostics
			r.warnLosses(ctx, loss{guest: guest, replaced: true, keepsID: vmid == old}, &warnings)
			run.Defer(warnings)
		}
		return
	}
	if vmid != 0 {
		if _, taken, _ := d.Client.View.Guest(ctx, vmid); taken { // The VMID check reports any error.
			r.Data.NoteReplaced(vmid)
		}
	}
	r.warnTainted(ctx, d, vmid)
}

// warnTainted warns about what is deleted with a tainted guest. The CLI refreshes it, and then
// plans a new guest with no reference to it, so the two are matched by VMID or, if none is
// configured, by name.
func (r *Resource) warnTainted(ctx context.Context, d *Draft, vmid int) {
	name := d.Config.Text(r.Kind.NameAttribute)
	for _, guest := range r.Data.Replacements.Unplanned() {
		byName := vmid == 0 && name != "" && guest.Name == name
		if guest.Kind != r.Kind.Kind || guest.VMID != vmid && !byName {
			continue
		}
		if _, untold := r.Data.Replacements.Take(guest.VMID); untold {
			r.warnLosses(ctx, loss{guest: guest, replaced: true, keepsID: !byName, guessed: byName}, d.Diags)
			return
		}
	}
}

// warnDestroyed warns about what is deleted with a guest that is destroyed, or replaced because of
// a configuration change.
func (r *Resource) warnDestroyed(ctx context.Context, state settings.Document, req resource.ModifyPlanRequest, diags *diag.Diagnostics) {
	guest, config := r.Kind.managed(state), settings.Load(ctx, req.Config, diags)
	r.Data.Replacements.Take(guest.VMID)
	r.warnLosses(ctx, loss{guest: guest, replaced: config.Exists(), keepsID: config.Integer("vmid") == guest.VMID}, diags)
}
