package image

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Only an ISO image can be in use. Disk images and templates are copied, so no guest refers to them afterwards.

func (r *Resource) medium(m model) inuse.Medium {
	return inuse.Medium{Data: r.Data, Node: m.Node.ValueString(), VolID: m.file().VolID(), Noun: "image"}
}

// eject reports whether an image is in no drive now. Otherwise it adds an error.
func (r *Resource) eject(ctx context.Context, state model, diags *diag.Diagnostics) bool {
	if state.Content.ValueString() != "iso" {
		return true
	}
	medium := r.medium(state)
	ctx, users, err := medium.AwaitUsers(ctx)
	if err == nil {
		users, err = medium.Eject(ctx, users)
	}
	switch {
	case err != nil:
		explain.AddError(diags, "delete "+medium.VolID, err)
		return false
	case len(users) > 0:
		addInUse(ctx, diags, medium.VolID, users)
		return false
	}
	if snapshots, _ := seedconfig.InSnapshots(ctx, r.Data.Client, medium.Node, medium.VolID); snapshots != "" {
		diags.AddWarning("Snapshots refer to the deleted ISO image", medium.VolID+" is in "+snapshots+". After a rollback, eject the image from the VM's CD-ROM drive before you start the VM.")
	}
	return true
}

func addInUse(ctx context.Context, diags *diag.Diagnostics, volid string, vms []proxmox.VolumeUser) {
	remedy := `Remove the drive from cdrom, or set volume_id = "none", which works in the apply that deletes the image. ` +
		"To give a VM a new version, let volume_id refer to the proxmox_image. If that is a new resource, use two applies, " +
		"and keep the old one in the first. Change a VM of another workspace first, in an apply of its own." +
		handover.WhyNoPromises(ctx)
	if slices.ContainsFunc(vms, func(vm proxmox.VolumeUser) bool { return vm.UID == "" }) {
		remedy = "Eject " + volid + " from the unmanaged VMs in Proxmox VE, and apply again. To keep the file for them, take it out of the state with a removed block."
	}
	diags.AddError("Cannot delete ISO image "+volid+": it is in use", fmt.Sprintf("This apply leaves it in a drive of %s, so it is kept.\n\n%s", nameAll(vms), remedy))
}

// refill inserts a new image where the apply has ejected its predecessor of the same name. The image is complete, so a
// failure must not taint it.
func (r *Resource) refill(ctx context.Context, plan model, diags *diag.Diagnostics) {
	if plan.Content.ValueString() != "iso" {
		return
	}
	const summary = "Drives stay empty until the next apply"
	medium := r.medium(plan)
	if !diags.HasError() {
		explain.AddWarningAs(diags, summary, "insert "+medium.VolID, medium.Insert(ctx))
	} else if waiting := medium.Waiting(); len(waiting) > 0 {
		diags.AddWarning(summary, "The old "+medium.VolID+" was ejected from "+nameAll(waiting)+". The apply that creates the new one also inserts it.")
	}
}

func nameAll(vms []proxmox.VolumeUser) string {
	names := make([]string, len(vms))
	for i, vm := range vms {
		names[i] = vm.String()
	}
	return objects.JoinNames(names)
}
