package guestapply

import (
	"context"
	"errors"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// freeLeftoversFirst deletes the volumes that an earlier apply has failed to delete, because the update may need their
// names. It returns an error only if the update must not go on.
func (v *Volumes) freeLeftoversFirst(ctx context.Context) error {
	v.unfreed = v.freeLeftovers(ctx)
	// A container's reinstall destroys the container with all of its volumes.
	mayDeleteUnproven := v.Decided.Rebuild.Runs() && !errors.Is(v.unfreed, lifecycle.ErrProtected)
	if ctx.Err() != nil || mayDeleteUnproven {
		return v.unfreed
	}
	return nil
}

// settleLeftovers records the volumes that the update has failed to delete. It gets the update's error, which may be
// nil, and returns it together with its own.
func (v *Volumes) settleLeftovers(ctx context.Context, err error) error {
	// Try again: the update may have turned off protection, or a migration may have left the volumes on the old node.
	if v.unfreed != nil && (err == nil || v.Guest.Node != v.State.Node()) {
		err = errors.Join(err, v.freeLeftovers(ctx), v.Permission.readLatest(ctx))
	}
	if left, ok := errors.AsType[*lifecycle.LeftoverError](err); ok && !left.Orphaned && left.VMID == v.Guest.VMID {
		v.recordLeftovers(ctx, left.Volumes)
	}
	return err
}

// freeLeftovers deletes the volumes that earlier applies failed to delete, if it can prove that they are still the same
// volumes. It drops the others from the state's list of leftover volumes, without deleting them.
func (v *Volumes) freeLeftovers(ctx context.Context) error {
	if len(v.Known.Leftovers) == 0 {
		return nil
	}
	err := v.Permission.Wait(func() error { return v.recheckLeftovers(ctx) })
	if left := guests.DeletableLeftovers(v.Known); err == nil && len(left) > 0 {
		err = v.Permission.Wait(func() error { return lifecycle.FreeLeftovers(ctx, v.Client, v.Guest, left) })
	}
	// If the guest is gone, a reinstall has destroyed the volumes with it.
	if err == nil || proxmox.HasOwnership(err, proxmox.Gone) {
		v.Known = v.Known.WithoutLeftovers(v.Known.Leftovers...)
		return nil
	}
	return err
}

// saveLeftovers updates the list of leftover volumes in the state, for an apply that did not write the guest's
// settings.
func (v *Volumes) saveLeftovers(state settings.Document) {
	if len(guests.LeftoversOf(v.State))+len(v.Known.Leftovers) > 0 {
		state.Values[settings.AppliedName] = v.priorApplied()
	}
}

// recheckLeftovers waits for the PVE tasks of an earlier apply that may still be deleting volumes. It then checks the
// state's list of leftover volumes as a refresh does, and drops those that no longer belong there.
func (v *Volumes) recheckLeftovers(ctx context.Context) error {
	planned := guests.DeletableLeftovers(v.Known)
	config, err := lifecycle.AwaitVolumeTasks(ctx, v.Client, v.Guest)
	if err == nil {
		v.Known, err = guests.LeftoverCheck{Client: v.Client, Kind: v.Kind, State: v.State, Config: config, Diags: v.Diags}.Prune(ctx, v.Known)
	}
	if err != nil {
		return &lifecycle.LeftoverError{VMID: v.Guest.VMID, Volumes: v.Known.Leftovers, Err: err}
	}
	v.Deletes = slices.DeleteFunc(slices.Clone(v.Deletes), func(d proxmox.Deletion) bool {
		return d.Slot == "" && slices.Contains(planned, d.Volume) && !slices.Contains(v.Known.Leftovers, d.Volume)
	})
	return nil
}

// recordLeftovers records the volumes that this apply has failed to delete. A detached volume is recorded with its
// fingerprint, which lets a later apply delete it. A volume that is still attached may be the only copy of its data, so
// it gets no fingerprint.
func (v *Volumes) recordLeftovers(ctx context.Context, volids []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
	defer cancel()
	for _, volid := range volids {
		if slices.Contains(v.Known.Leftovers, volid) {
			continue
		}
		v.Known.Leftovers = append(v.Known.Leftovers, volid)
		if v.Permission.readLatest(ctx) != nil || guests.SlotWith(v.Latest, volid) != "" {
			continue
		}
		// Without a fingerprint, the next run only reports the volume, and does not delete it.
		if record, _ := guests.FingerprintRecord(ctx, v.Client, v.Latest, volid); record.Value != "" {
			v.Known.Fingerprints = append(v.Known.Fingerprints, record)
		}
	}
}
