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

// DeleteVolumes removes the listed volumes from a guest and deletes them. It skips the volumes that the guest no
// longer has, and sends no request if none is left. A volume that was detached and could not be deleted is reported
// in a [*LeftoverError].
func DeleteVolumes(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, list proxmox.Deletions) (err error) {
	if own.Config() == nil {
		if own, err = c.Gate.Own(ctx, guest); err != nil {
			return err
		}
	}
	var detached []string
	if len(slotsToDetach(own.Config(), list)) > 0 {
		switch detached, err = detach(ctx, c, guest, own, list); {
		case wasInterrupted(ctx, err):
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
		return ignoreRootBusError(ctx, c, own.Config(), DeleteTracked(ctx, t, own, list, tried))
	})
	err = t.CleanUp(ctx, RevertRejected(ctx, c, guest, before, tried, err))
	if _, isLeftover := errors.AsType[*LeftoverError](err); err != nil && len(detached) > 0 && !isLeftover {
		return &LeftoverError{VMID: guest.VMID, Volumes: detached, Unchecked: wasInterrupted(ctx, err), Err: err}
	}
	return err
}

// withDetached returns the argument cause, the error of a write that was to detach the volumes volids. If the write has
// detached some of them despite the error, cause is wrapped in a [*LeftoverError] that names these volumes.
func withDetached(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, volids []string, cause error) error {
	isFromPVE := errors.As(cause, new(*apierrors.Error)) && !apierrors.IsDigestMismatch(cause)
	if len(volids) == 0 || !isFromPVE {
		return cause
	}
	own, err := c.Gate.Own(proxmox.Recovering(ctx), guest)
	if err != nil {
		return cause // The next refresh reports the detached volumes.
	}
	volids = slices.DeleteFunc(volids, func(volid string) bool { return len(UnusedSlotsOf(volid)(own.Config())) == 0 })
	if len(volids) == 0 {
		return cause
	}
	return &LeftoverError{VMID: guest.VMID, Volumes: volids, Err: cause}
}

// slotsToDetach returns the slots of the listed volumes that must be detached first, because PVE deletes them only as
// unused volumes. That applies to all volumes of a container, and to pending volumes.
func slotsToDetach(config *guestconfig.Config, list proxmox.Deletions) (slots []string) {
	for _, d := range list {
		isPending := codec.VolumeIn(config.Get(d.Slot)) != d.Volume
		if codec.VolumeIn(config.Wanted(d.Slot)) == d.Volume && (isPending || config.Kind == guestconfig.KindContainer) {
			slots = append(slots, d.Slot)
		}
	}
	return slots
}

// detach turns the volumes in the [slotsToDetach] into unused volumes, and returns their IDs.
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

// slotsToDelete returns the slots whose removal deletes the listed volumes: unused slots, and the drives of a VM.
func slotsToDelete(config *guestconfig.Config, list proxmox.Deletions) []string {
	slots := UnusedSlotsOf(list.Volumes()...)(config)
	for _, d := range list {
		if config.Kind != guestconfig.KindContainer && codec.VolumeIn(config.Get(d.Slot)) == d.Volume {
			slots = append(slots, d.Slot)
		}
	}
	return slots
}

// DeleteTracked sends an update that deletes volumes, waits for its task, and records in the tracker t the volumes that
// may be left behind. Each slot that the update deletes must contain one of the volumes that the argument list allows
// to be deleted.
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

// DeletionsIn returns the volumes in the given slots of a guest, as a list of volumes that may be deleted. Only an
// operation that has created or verified these volumes may use it.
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
