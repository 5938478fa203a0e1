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

// Move brings a volume of a guest to another storage, into another format, or both;
// "" is what it has. One that is there already is left alone. A container has to be
// stopped, and its volumes have no formats to choose. It returns what the gate read
// before.
func Move(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, slot, storage, format string, progress func(line string)) (*guestconfig.Config, error) {
	return performAt(ctx, c, limiter.Site{Node: guest.Node, Storages: []string{storage}}, guest, own, func(own *proxmox.Owned) error {
		disk, err := codec.ParseDisk(own.Config().Get(slot))
		if err != nil || disk.Storage() == "" {
			return fmt.Errorf("%s has no disk %s", guest, slot)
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
