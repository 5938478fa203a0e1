package lifecycle

import (
	"cmp"
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// Move moves a guest's volume to another storage, converts it to another format, or both; "" keeps
// the current value. It does nothing if the volume already matches. A container must be stopped,
// and its volumes have no choice of format. It returns the configuration from before the move.
func Move(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, slot, storage, format string, progress func(line string)) (*guestconfig.Config, error) {
	return performAt(ctx, c, limiter.Site{Node: guest.Node, Storages: []string{storage}}, guest, own, func(own *proxmox.Owned) error {
		disk, err := codec.ParseDisk(own.Config().Get(slot))
		if err != nil || disk.Storage() == "" {
			return fmt.Errorf("%s has no disk in slot %s", guest, slot)
		}
		target := cmp.Or(storage, disk.Storage())
		if target == disk.Storage() && (format == "" || format == disk.VolumeFormat()) {
			return nil
		}
		volume, err := c.Gate.OwnVolume(ctx, own, slot)
		if err != nil {
			return err
		}
		var upid codec.UPID
		if guest.GuestKind() == guestconfig.KindContainer {
			upid, err = c.Containers.MoveMount(ctx, volume, target)
		} else {
			upid, err = c.VMs.MoveDisk(ctx, volume, target, format)
		}
		if err != nil {
			return err
		}
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: progress})
		return err
	})
}
