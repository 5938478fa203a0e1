package lifecycle

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Fingerprint returns what tells one of a guest's idle volumes from a later one with its name, or "" if the volume
// is missing or its storage shows nothing of the kind. That is its size with its ctime, which LVM sets when it
// creates the volume and a file system with each write. ZFS and RBD have none, and report the used space instead.
func Fingerprint(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, volid string) (string, error) {
	disk := codec.Disk{Volume: volid}
	listed, err := LookUpVolume(ctx, c, proxmox.Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}, volid)
	switch {
	case err != nil:
		return "", err
	case listed.CTime != 0 && disk.IsQcow2OnBlockDevice(): // Its size is listed only while it is active.
		return records.Fingerprint(fmt.Sprint(0, listed.CTime)), nil
	case listed.CTime != 0:
		return records.Fingerprint(fmt.Sprint(int64(listed.Size), listed.CTime)), nil
	case listed.Size == 0:
		return "", nil
	}
	used, err := c.Storage.UsedSpace(ctx, config.Node, volid)
	if err != nil || used == listed.Size { // All full volumes look alike.
		return "", err
	}
	if used == 0 { // RBD reports that of an empty volume, and many plugins of every volume.
		if storages, err := c.View.Storages(ctx, config.Node); err != nil || storages.Named(disk.Storage()).Type != "rbd" {
			return "", err
		}
	}
	return records.Fingerprint(fmt.Sprintf("%d used %d", listed.Size, used)), nil
}
