package guests

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// privatePlanned holds the guest's id from the first plan of a replacement, which has the
// state, to the second, which has only the private state of the first.
const privatePlanned = "planned"

// managed is what a later plan of this run needs of a guest's state.
func (k *Kind) managed(state settings.Document) tfbase.ManagedGuest {
	return tfbase.ManagedGuest{
		Kind: k.Kind, VMID: state.Integer("vmid"), Node: state.Text("node"), Name: state.Text(k.NameAttribute), Purge: onDestroy(state, "purge"),
	}
}

// trackReplacement finds out whether a plan replaces a guest, so that its dependants restore
// themselves, and warns of what goes with it where [Resource.planDestroy] has not.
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
		if _, taken, _ := d.Client.View.Guest(ctx, vmid); taken { // An error is reported with the check of the id.
			r.Data.NoteReplaced(vmid)
		}
	}
	r.warnTainted(ctx, d, vmid)
}

// warnTainted warns of what goes with a tainted guest. The CLI refreshes it, and then plans a
// new one without a word of it: they have the same id or, where none is configured, the same name.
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

// warnDestroyed warns of what goes with a guest that is destroyed, or replaced for a change of
// its configuration.
func (r *Resource) warnDestroyed(ctx context.Context, state settings.Document, req resource.ModifyPlanRequest, diags *diag.Diagnostics) {
	guest, config := r.Kind.managed(state), settings.Load(ctx, req.Config, diags)
	r.Data.Replacements.Take(guest.VMID)
	r.warnLosses(ctx, loss{guest: guest, replaced: config.Exists(), keepsID: config.Integer("vmid") == guest.VMID}, diags)
}
