package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Move moves a guest's volume to another storage, converts it to another format, or both; "" keeps the current value.
// It does nothing if the volume already matches. A container must be stopped, and its volumes have no choice of format.
// Pending options stay pending. It returns the guest's PVE configuration from before the move.
//
// If the original volume, or the copy of a failed attempt, cannot be deleted, the error is a [*LeftoverError]. If the
// copy may be damaged, the error is a [*proxmox.DamagedCopyError], and the guest keeps the original volume. After an
// intact copy, that volume stays as an unused one if the token may not delete it: see [mayDeleteSource].
func Move(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, slot, storage, format string, progress func(line string)) (*guestconfig.Config, error) {
	before, err := move(ctx, c, guest, own, slot, storage, format, progress)
	if errors.Is(err, errPendingOptions) {
		err = withoutPendingOptions(ctx, c, guest, slot, func() error {
			_, err := move(ctx, c, guest, nil, slot, storage, format, progress)
			return err
		})
	}
	return before, err
}

func move(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, slot, storage, format string, progress func(line string)) (*guestconfig.Config, error) {
	t := NewVolumeTracker(c, guest)
	t.replacedIn = slot
	storages := func(config *guestconfig.Config) []string {
		return append(storagesIn(codec.VolumeIn(config.Get(slot))), storage)
	}
	var kept *keptSource
	before, err := performOn(ctx, c, guest, own, storages, func(own *proxmox.Owned) error {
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
		if hasPendingOptions(own.Config(), slot) {
			return errPendingOptions
		}
		keeps, err := mustCheckMove(ctx, c, own.Config(), slot, target)
		if err != nil {
			return err
		}
		if keeps {
			copied := proxmox.Copy{Node: own.Node(), Storages: []string{target}, Began: c.Clock.Now()}
			kept = &keptSource{slot: slot, device: own.Config().Get(slot), copied: copied}
		}
		t.writesTo(target)
		return t.delete(ctx, own, []string{disk.Volume}, progress, func() (codec.UPID, error) {
			if guest.GuestKind() == guestconfig.KindContainer {
				return c.Containers.MoveMount(ctx, volume, target, keeps)
			}
			return c.VMs.MoveDisk(ctx, volume, target, format, keeps)
		})
	})
	switch {
	case kept == nil:
	case err != nil && ctx.Err() != nil:
		// The move's task may still be running, so the copy cannot be checked. The next run reports the original
		// volume, and does not delete it.
		err = errors.Join(err, kept.uncheckedError(guest))
	case t.untrack(codec.VolumeIn(kept.device)):
		err = errors.Join(err, kept.settle(ctx, c, guest))
	}
	return before, t.CleanUp(ctx, err)
}

// MoveKeepingSource is like [Move] for a stopped VM's disk, but keeps the source as an unused volume in any case. The
// caller deletes the source, or after an error the copy. It does nothing unless the slot has the volume source.
func MoveKeepingSource(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, slot, source, storage, format string) error {
	t := NewVolumeTracker(c, guest)
	t.writesTo(storage)
	storages := func(*guestconfig.Config) []string { return append(storagesIn(source), storage) }
	began := c.Clock.Now()
	before, err := performOn(ctx, c, guest, nil, storages, func(own *proxmox.Owned) error {
		if codec.VolumeIn(own.Config().Get(slot)) != source {
			return nil
		}
		volume, err := c.Gate.OwnVolume(ctx, own, slot)
		if err != nil {
			return err
		}
		began = c.Clock.Now()
		return t.delete(ctx, own, nil, nil, func() (codec.UPID, error) { return c.VMs.MoveDisk(ctx, volume, storage, format, true) })
	})
	if err == nil {
		err = c.ProveCopy(ctx, proxmox.Copy{Node: before.Node, Storages: []string{storage}, Began: began})
	}
	return t.CleanUp(ctx, err)
}
