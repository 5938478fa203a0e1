package lifecycle

import (
	"context"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// UsesOfLocalVolumes returns where other guests have attached the volumes that a guest's migration takes along. PVE
// deletes them on the old node regardless, or overwrites them there as replicas. Other guests are read only if there
// is such a volume.
func UsesOfLocalVolumes(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) ([]proxmox.ForeignUse, error) {
	config, err := c.View.GuestConfig(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err != nil {
		return nil, err
	}
	var local []string
	for _, volid := range config.Volumes() {
		storage := codec.Disk{Volume: volid}.Storage()
		if storage == "" || codec.IsForeign(volid, guest.VMID) {
			continue
		}
		if isShared, err := c.View.SharesStorage(ctx, guest.Node, storage); err != nil || !isShared {
			local = append(local, volid)
		}
	}
	if len(local) == 0 {
		return nil, nil
	}
	return c.View.ForeignUsesOf(ctx, guest.Node, guest.VMID, local)
}

// TiedByUses returns why a guest with these [UsesOfLocalVolumes] must not migrate, or "" if there are none.
func TiedByUses(uses []proxmox.ForeignUse) string {
	if len(uses) == 0 {
		return ""
	}
	described := make([]string, len(uses))
	for i, use := range uses {
		described[i] = use.String()
	}
	return "another guest would lose a local volume, because " + strings.Join(described, ", and ") + ". Detach the volume from the other guest first"
}
