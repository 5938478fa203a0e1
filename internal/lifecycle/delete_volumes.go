package lifecycle

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// DeleteVolumes removes disks from a VM and deletes their volumes. slots selects them from the
// configuration that the gate read. If it selects none, no request is sent.
func DeleteVolumes(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, slots func(*guestconfig.Config) []string) error {
	var tried proxmox.ConfigUpdate
	before, err := perform(ctx, c, guest, own, func(own *proxmox.Owned) error {
		if tried.Delete = slots(own.Config()); len(tried.Delete) == 0 {
			return nil
		}
		return deleteVolumes(ctx, c, own, tried)
	})
	return revertRejected(ctx, c, guest, before, tried, err)
}

// deleteVolumes applies an update whose deleted keys are volumes, and waits for its task.
func deleteVolumes(ctx context.Context, c *proxmox.Client, own *proxmox.Owned, update proxmox.ConfigUpdate) error {
	volumes, err := c.Gate.OwnVolumes(ctx, own, update.Delete...)
	if err != nil {
		return err
	}
	upid, err := c.VMs.DeleteVolumes(ctx, volumes, update.Set)
	if err == nil {
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
	}
	return err
}

// UnusedSlotsOf returns a selector for [DeleteVolumes] that picks the unused slots containing the
// given volumes.
func UnusedSlotsOf(volids ...string) func(*guestconfig.Config) []string {
	return func(config *guestconfig.Config) []string {
		unused := config.Unused()
		return slices.DeleteFunc(slices.Sorted(maps.Keys(unused)), func(slot string) bool { return !slices.Contains(volids, unused[slot].Volume) })
	}
}
