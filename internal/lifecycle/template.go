package lifecycle

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// MakeTemplate turns a VM of ours into a template, unless it is one. A VM that is made with
// the flag of a template would not do: of the disks that are copies of images PVE makes no
// base images then, on which linked clones could stand.
func MakeTemplate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, progress func(line string)) error {
	_, err := perform(ctx, c, guest, own, func(own *proxmox.Owned) error {
		if own.Config().Template() {
			return nil
		}
		volumes, err := c.Gate.OwnVolumes(ctx, own, slices.Sorted(maps.Keys(own.Config().Volumes()))...)
		if err != nil {
			return err
		}
		upid, err := c.VMs.MakeTemplate(ctx, volumes)
		if err != nil {
			return err
		}
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: progress})
		return err
	})
	return err
}
