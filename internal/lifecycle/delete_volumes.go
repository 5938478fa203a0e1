package lifecycle

import (
	"context"
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// DeleteVolumes removes the listed volumes from a guest and deletes them. It passes over those that
// the guest no longer has, and sends no request if that is all of them. A volume that was detached
// and could not be deleted is reported in a [*LeftoverError].
func DeleteVolumes(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, list proxmox.Deletions) (err error) {
	if own.Config() == nil {
		if own, err = c.Gate.Own(ctx, guest); err != nil {
			return err
		}
	}
	var detached []string
	if len(slotsToDetach(own.Config(), list)) > 0 {
		switch detached, err = detach(ctx, c, guest, own, list); {
		case isCutOff(ctx, err) && len(detached) > 0:
			return &LeftoverError{VMID: guest.VMID, Volumes: detached, Unchecked: true, Err: err}
		case err != nil:
			return withDetached(ctx, c, guest, detached, err)
		}
		own = nil
	}
	var tried proxmox.ConfigUpdate
	t := NewVolumeTracker(c, guest)
	before, err := Perform(ctx, c, guest, own, func(own *proxmox.Owned) error {
		tried.Delete = slotsToDelete(own.Config(), list)
		if len(tried.Delete) == 0 {
			return nil
		}
		return ignoreRootBus(ctx, c, own.Config(), DeleteTracked(ctx, t, own, list, tried))
	})
	err = t.CleanUp(ctx, RevertRejected(ctx, c, guest, before, tried, err))
	if left := new(LeftoverError); err != nil && len(detached) > 0 && !errors.As(err, &left) {
		return &LeftoverError{VMID: guest.VMID, Volumes: detached, Unchecked: isCutOff(ctx, err), Err: err}
	}
	return err
}

// withDetached returns the error of a write that was to detach volumes, as a [*LeftoverError] if the write
// has taken effect nevertheless.
func withDetached(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, volids []string, cause error) error {
	isFromPVE := errors.As(cause, new(*apierrors.Error)) && !apierrors.IsDigestMismatch(cause)
	if len(volids) == 0 || !isFromPVE {
		return cause
	}
	own, err := c.Gate.Own(proxmox.Recovering(ctx), guest)
	if err != nil {
		return cause // The next refresh names them.
	}
	volids = slices.DeleteFunc(volids, func(volid string) bool { return len(UnusedSlotsOf(volid)(own.Config())) == 0 })
	if len(volids) == 0 {
		return cause
	}
	return &LeftoverError{VMID: guest.VMID, Volumes: volids, Err: cause}
}

// slotsToDetach returns the slots of the listed volumes that PVE deletes only as unused volumes: those
// of a container, and those that are pending.
func slotsToDetach(config *guestconfig.Config, list proxmox.Deletions) (slots []string) {
	for _, d := range list {
		isPending := codec.VolumeIn(config.Get(d.Slot)) != d.Volume
		if codec.VolumeIn(config.Wanted(d.Slot)) == d.Volume && (isPending || config.Kind == guestconfig.KindContainer) {
			slots = append(slots, d.Slot)
		}
	}
	return slots
}

// detach turns the volumes of [slotsToDetach] into unused ones, and returns their IDs.
func detach(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, list proxmox.Deletions) (volids []string, _ error) {
	_, err := Configure(ctx, c, guest, own, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		slots := slotsToDetach(config, list)
		for _, slot := range slots {
			if !list.Covers(slot, config.Wanted(slot)) {
				return proxmox.ConfigUpdate{}, &proxmox.UnplannedDeletionError{Slot: slot, Device: config.Wanted(slot)}
			}
			volids = append(volids, codec.VolumeIn(config.Wanted(slot)))
		}
		return proxmox.ConfigUpdate{Delete: slots}, nil
	})
	return slices.Compact(slices.Sorted(slices.Values(volids))), err
}

// slotsToDelete returns the slots that contain the listed volumes: the unused ones, and a VM's drives.
func slotsToDelete(config *guestconfig.Config, list proxmox.Deletions) []string {
	slots := UnusedSlotsOf(list.Volumes()...)(config)
	for _, d := range list {
		if config.Kind != guestconfig.KindContainer && codec.VolumeIn(config.Get(d.Slot)) == d.Volume {
			slots = append(slots, d.Slot)
		}
	}
	return slots
}

// DeleteTracked applies an update whose deleted keys are volumes in list, and waits for its task.
func DeleteTracked(ctx context.Context, t *VolumeTracker, own *proxmox.Owned, list proxmox.Deletions, update proxmox.ConfigUpdate) error {
	volumes, err := t.c.Gate.PermitDeletion(ctx, own, list, update.Delete...)
	if err != nil {
		return err
	}
	if t.guest.GuestKind() == guestconfig.KindContainer {
		return t.c.Containers.DeleteUnused(ctx, volumes)
	}
	volids := make([]string, len(update.Delete))
	for i, slot := range update.Delete {
		volids[i] = codec.VolumeIn(own.Config().Get(slot))
	}
	return t.delete(ctx, own, volids, nil, func() (codec.UPID, error) { return t.c.VMs.DeleteVolumes(ctx, volumes, update.Set) })
}

// DeletionsIn names the volumes in slots of a guest, for an operation that has created or verified them.
func DeletionsIn(config *guestconfig.Config, slots ...string) proxmox.Deletions {
	var list proxmox.Deletions
	for _, slot := range slots {
		if d := proxmox.DeletionOf(slot, config.Get(slot)); d.Volume != "" {
			list = append(list, d)
		}
	}
	return list
}

// UnusedSlotsOf returns a function that picks the unused slots containing the given volumes.
func UnusedSlotsOf(volids ...string) func(*guestconfig.Config) []string {
	return func(config *guestconfig.Config) []string {
		unused := config.Unused()
		return slices.DeleteFunc(slices.Sorted(maps.Keys(unused)), func(slot string) bool { return !slices.Contains(volids, unused[slot].Volume) })
	}
}
