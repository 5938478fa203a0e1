package lifecycle

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// MakeTemplate converts a managed VM to a template, unless it already is one. Creating the VM with
// the template flag is not enough: PVE would not convert imported disks to base images, which
// linked clones need.
func MakeTemplate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, progress func(line string)) error {
	_, err := perform(ctx, c, guest, own, func(own *proxmox.Owned) error {
		if own.Config().Template() {
			return nil
		}
		volumes, err := c.Gate.OwnVolumes(ctx, own, slices.Sorted(maps.Keys(own.Config().Volumes()))...)
		if err != nil {
			return err
		}
		upid, err := c.VMs.ConvertToTemplate(ctx, volumes)
		if err != nil {
			return err
		}
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: progress})
		return err
	})
	return err
}
