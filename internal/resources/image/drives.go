package image

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// blockedBy returns an ISO image with the VMs that have it in a drive.
func blockedBy(volid string, vms []proxmox.VolumeUser) *objects.Blocked {
	blocked := &objects.Blocked{
		Kind: "an ISO image", Object: "ISO image " + volid, Advice: `A VM ejects it with volume_id = "none".`,
		HowToReplace: "Set create_before_destroy in its lifecycle, and give the new one another file_name.",
	}
	for _, vm := range vms {
		blocked.Users = append(blocked.Users, objects.User{Resource: run.GuestID(vm.VMID), Name: vm.String()})
		if vm.UID == "" {
			blocked.Advice = "Eject " + volid + " from the unmanaged VMs in Proxmox VE."
		}
	}
	return blocked
}

// warnOfUsers warns of the VMs that keep an ISO image from being deleted. In a replacement, the plan of a managed VM
// comes later and knows what happens to its drives, so that plan warns for it.
func (r *Resource) warnOfUsers(ctx context.Context, state *model, isReplaced bool, diags *diag.Diagnostics) {
	if state.Content.ValueString() != "iso" || diags.HasError() || !r.Ready() {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	volid := state.VolumeID.ValueString()
	vms, _ := seedconfig.Users(ctx, r.Data.Client, state.Node.ValueString(), volid) // The deletion reports the error.
	if !isReplaced {
		blockedBy(volid, vms).WarnOfRemoval(ctx, r.Data, diags)
		return
	}
	run.ReplacedISOImages.Add(r.Data.Facts, volid)
	blocked := blockedBy(volid, slices.DeleteFunc(vms, func(vm proxmox.VolumeUser) bool { return vm.UID != "" }))
	blocked.HowToReplace = blocked.Advice
	blocked.WarnOfReplacement(r.Data, diags)
}
