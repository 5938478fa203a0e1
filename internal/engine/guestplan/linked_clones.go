package guestplan

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// checkLinkedClones rejects the destroy of a template that has unmanaged linked clones, once per run. The run can
// replace the managed clones first.
func checkLinkedClones(ctx context.Context, r *guests.Resource, vmid int, diags *diag.Diagnostics) {
	if vmid == 0 || !r.Ready() {
		return
	}
	r.Data.Run().RecordTemplateDestroyed(vmid)
	tfbase.OnceInPlans(ctx, r.Data.Facts, fmt.Sprint("linked clones of ", vmid), func() { rejectLinkedClones(ctx, r, vmid, diags) })
}

func rejectLinkedClones(ctx context.Context, r *guests.Resource, vmid int, diags *diag.Diagnostics) {
	clones, err := guests.LinkedClonesOf(ctx, r.Kind, r.Data.Client, vmid, func(string) bool { return true })
	explain.AddWarningAs(diags, "Cannot look for linked clones of the template", fmt.Sprintf("look for linked clones of template %d", vmid), err)
	var unmanaged []string
	for _, clone := range clones {
		name, isMarked := Identify(ctx, r.Data.Client, clone)
		// The run may finish the interrupted destroy of this clone.
		isLeftover := clone.Node == "" && r.Data.CloneRange.Contains(clone.VMID)
		// Only a destroy plans a clone before its template. One with restore_marker needs no marker for that.
		goesFirst := r.Data.Command.Destroys && r.Data.Run().Guest(clone.VMID).IsDestroyed
		if !isMarked && !isLeftover && !goesFirst {
			unmanaged = append(unmanaged, proxmox.NameGuest(r.Kind.Kind, clone.VMID, name, clone.Node))
		}
	}
	if len(unmanaged) > 0 {
		diags.AddError(fmt.Sprintf("Cannot destroy template %d: it has linked clones that this provider does not manage", vmid),
			strings.Join(unmanaged, "\n")+"\n\nMake them full copies by moving their disks to another storage, or destroy them first. "+
				"To leave the template in place, remove it from the state instead.")
	}
}

// rejectStayingClones rejects the removal of a template if the plan of a linked clone keeps a volume that depends on it.
// The CLI plans them in either order, so the later plan fails. It is not for a replacement, because the first plan of a
// clone does not show replace_triggered_by.
func rejectStayingClones(ctx context.Context, r *guests.Resource, template int, diags *diag.Diagnostics) {
	if template == 0 || !r.Ready() || r.Data.Command.Destroys || diags.HasError() {
		return
	}
	clones, _ := guests.LinkedClonesOf(ctx, r.Kind, r.Data.Client, template, func(string) bool { return true }) // checkLinkedClones reports the error.
	report := func(ctx context.Context, diags *diag.Diagnostics) {
		tfbase.OnceInPlans(ctx, r.Data.Client.Facts, fmt.Sprint("kept clones of ", template), func() {
			diags.AddError(fmt.Sprintf("Cannot destroy template %d: this plan keeps a linked clone of it", template),
				fmt.Sprintf("Proxmox VE does not destroy a template while these depend on it:\n%s\n\n"+
					"Keep the template until you have made them full copies, by moving their disks to another storage. Or destroy them too.", listClones(ctx, r.Data.Client, r.Kind, clones))+pastRefusal)
		})
	}
	for _, clone := range clones {
		if r.Data.Run().RecordObjection(run.GuestID(clone.VMID), run.Objection{Tie: tieToTemplate(ctx, r, clone, template), Report: report}) {
			report(ctx, diags)
		}
	}
}

// listClones returns a line for each linked clone, with its name even if it is new.
func listClones(ctx context.Context, client *proxmox.Client, kind *guests.Kind, clones []proxmox.Resource) string {
	names := make([]string, len(clones))
	for i, clone := range clones {
		clone.Type = string(kind.Kind)
		name, _ := Identify(ctx, client, clone)
		names[i] = proxmox.NameGuest(kind.Kind, clone.VMID, name, clone.Node)
	}
	return losses.Bullets(names)
}

// tieToTemplate returns the volumes of a linked clone that are based on a template. There are none if the clone cannot be read.
func tieToTemplate(ctx context.Context, r *guests.Resource, clone proxmox.Resource, template int) run.Tie {
	tie := run.Tie{IsOfNode: true} // A migration may move the volumes.
	if clone.Node == "" {
		return tie
	}
	config, err := r.Data.Client.View.GuestConfig(ctx, r.Kind.Kind, clone.Node, clone.VMID)
	if err != nil {
		return tie
	}
	for _, volid := range config.Volumes() {
		if base, _, isLinked := strings.CutLast(volid, "/"); isLinked && strings.Contains(base, fmt.Sprintf("-%d-", template)) {
			tie.References = append(tie.References, run.Reference{Device: inuse.Drive, Name: volid})
		}
	}
	return tie
}

// Identify reads a guest's name, and whether the guest has this provider's ownership marker. The cluster's resource
// list lacks the name of a new guest. The name is for messages, and is "" if it is unknown.
func Identify(ctx context.Context, client *proxmox.Client, guest proxmox.Resource) (name string, marked bool) {
	config, err := client.View.GuestConfig(ctx, guestconfig.Kind(guest.Type), guest.Node, guest.VMID)
	if err != nil {
		reported, _ := guest.Reported()
		return reported.Name, false
	}
	_, marked = config.Marker()
	return config.Name(), marked
}
