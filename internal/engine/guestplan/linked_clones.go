package guestplan

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkLinkedClones rejects the destroy of a template that has unmanaged linked clones, once per run. Managed clones
// are left to the apply, because the run can replace them first.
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
		if !isMarked && !isLeftover && !r.Data.Run().Guest(clone.VMID).IsDestroyed {
			unmanaged = append(unmanaged, proxmox.NameGuest(r.Kind.Kind, clone.VMID, name, clone.Node))
		}
	}
	if len(unmanaged) > 0 {
		diags.AddError(fmt.Sprintf("Cannot destroy template %d: it has linked clones that this provider does not manage", vmid),
			strings.Join(unmanaged, "\n")+"\n\nDestroy them, or make them full copies by moving their disks to another storage. "+
				"To leave the template in place, remove it from the state instead.")
	}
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
