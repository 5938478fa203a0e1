package privileges_test

import (
	"context"
	"strconv"

	"terraform-provider-proxmox/internal/lifecycle/volumes"
)

// exerciseVolume performs the operations of a proxmox_volume.
func exerciseVolume(ctx context.Context, s *subject) error {
	v, _, err := volumes.CreateVolume(ctx, s.Client, volumes.VolumeSpec{Name: "data-" + strconv.Itoa(s.vmid), Node: "pve1", Storage: "shared-nfs", Size: 1 << 30})
	if err != nil {
		return err
	}
	if err := volumes.GrowVolume(ctx, s.Client, v, 2<<30); err != nil {
		return err
	}
	return volumes.DeleteVolume(ctx, s.Client, v)
}
