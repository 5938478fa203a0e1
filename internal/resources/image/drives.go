package image

import (
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
)

// blockedBy returns an ISO image with the VMs that have it in a drive.
func blockedBy(volid string, vms []proxmox.VolumeUser) *objects.Blocked {
	blocked := &objects.Blocked{
		Object: "ISO image " + volid, Advice: `A VM ejects it with volume_id = "none".`,
		HowToReplace: "Set create_before_destroy in its lifecycle, and give the new one another file_name.",
	}
	for _, vm := range vms {
		blocked.Users = append(blocked.Users, objects.User{Name: vm.String()})
		if vm.UID == "" {
			blocked.Advice = "Eject " + volid + " from the unmanaged VMs in Proxmox VE."
		}
	}
	return blocked
}
