package image

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/seedconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// checkDrives covers the replacement of an ISO image, whose old file is not deleted while it is in a drive.
// Only the plan of a managed VM knows what happens to its drives, so that plan warns for it.
func (r *Resource) checkDrives(ctx context.Context, d *draft) {
	if d.state.Content.ValueString() != "iso" {
		return
	}
	volid := d.state.VolumeID.ValueString()
	tfbase.ReplacedISOImages.Add(r.Data.Facts, volid)
	users, _ := seedconfig.Users(ctx, r.Data.Client, d.state.Node.ValueString(), volid) // The deletion reports the error.
	if unmanaged := slices.DeleteFunc(users, func(user proxmox.VolumeUser) bool { return user.UID != "" }); len(unmanaged) > 0 {
		d.diags.AddWarning("The apply will fail to delete an ISO image that an unmanaged VM has in a drive",
			"Eject "+volid+" in Proxmox VE before you apply. It is in "+joinUsers(unmanaged)+".")
	}
}

func joinUsers(users []proxmox.VolumeUser) string {
	names := make([]string, len(users))
	for i, user := range users {
		names[i] = user.String()
	}
	return strings.Join(names, "; ")
}
