package guestplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
)

const linkedClone = "linked_clone"

// PlanLinked plans linked_clone, which matters only at creation. The argument forces specifies whether a change of the
// value forces replacement. It is false if the template or container that the guest was cloned from is unknown.
func (d *Draft) PlanLinked(forces bool) {
	config, state := d.Config.Values[linkedClone], d.State.Values[linkedClone]
	switch {
	case d.Creates():
		d.Plan.Values[linkedClone] = config
	case settings.IsNull(config), d.KeepUndecided(linkedClone, forces):
	default:
		d.Plan.Values[linkedClone] = config
		if forces && settings.IsTrue(config) != settings.IsTrue(state) {
			d.Replaces.Append(settings.At(linkedClone))
		}
	}
}

// checkTemplateDestroy checks the linked clones of a template that the plan destroys.
func checkTemplateDestroy(ctx context.Context, r *guests.Resource, from tfsdk.State, diags *diag.Diagnostics) {
	if state := settings.Load(ctx, from, diags); r.Kind.IsTemplate(state) {
		checkLinkedClones(ctx, r, state.VMID(), diags)
		rejectStayingClones(ctx, r, state.VMID(), diags)
	}
}

// checkTemplateReplacement checks that a replaced template can be destroyed. It also warns if the template's clones
// will not be replaced or reinstalled from the new template.
func checkTemplateReplacement(ctx context.Context, r *guests.Resource, d *Draft) {
	switch {
	case d.Client == nil:
	case d.Kind.IsTemplate(d.State) && len(d.Replaces) > 0:
		checkLinkedClones(ctx, r, d.State.VMID(), d.Diags)
		d.warnSameVMID()
	case d.Kind.IsTemplate(d.Config) && d.Creates():
		checkLinkedClones(ctx, r, d.Predecessor, d.Diags) // With -replace, only this second plan sees the replacement.
	}
}

func (d *Draft) warnSameVMID() {
	if !d.Kind.IsTemplate(d.Config) || !d.Config.Values["vmid"].Equal(d.State.Values["vmid"]) {
		return
	}
	d.Diags.AddAttributeWarning(settings.At("vmid"), "The template is replaced under the same VMID, so its clones keep their disks",
		fmt.Sprintf("Template %d is replaced under the same VMID, so its clones keep their disks. ", d.State.VMID())+
			"Clones with reinstall or replace = \"auto\" follow their template only when it changes to another VMID. To give them the new disks, remove or change the template's vmid, or "+d.Kind.RenewClones+".")
}
