package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// CanUndoReinstall reports whether an unfinished reinstall can be undone: the container is still the old container,
// and all of its volumes exist. A destroy that failed halfway may have deleted some of them.
func CanUndoReinstall(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, holder Holder) (bool, error) {
	inspection, err := c.Inspect(ctx, guest)
	if err != nil {
		return false, err
	}
	if inspection.Ownership != proxmox.Ours && !holder.foundUnfinished(inspection) {
		return false, nil
	}
	return hasItsVolumes(ctx, c, inspection.Config)
}

// foundUnfinished reports whether an unfinished container is the one that the holder's restore has found.
func (h Holder) foundUnfinished(inspection proxmox.Inspection) bool {
	if inspection.Ownership != proxmox.Unfinished || h.Backup.VolID == "" {
		return false
	}
	marker, _ := inspection.Config.Marker()
	return marker.Progress == h.Backup.OldProgress
}

// hasItsVolumes reports false if a storage shows that a volume of the guest is missing.
func hasItsVolumes(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (bool, error) {
	for _, volid := range slices.Sorted(maps.Values(config.Volumes())) {
		if codec.IsForeign(volid, config.VMID) || !c.View.ShowsVolumes(ctx, codec.Mount{Volume: volid}.Storage(), config.VMID, false) {
			continue
		}
		if _, exists, err := c.Storage.Volume(ctx, config.Node, volid); err != nil || !exists {
			return false, err
		}
	}
	return true, nil
}

// errUndoTooLate reports that the old container of a reinstall was destroyed, in whole or in part, since the plan.
var errUndoTooLate = errors.New("the old container has been destroyed since the plan, in whole or in part: plan again")

// BeginUndo moves the volumes from the temporary holder container, which keeps them during a reinstall, back to the old
// container, and recreates the container's replication jobs. Call [FinishUndo] afterwards. Both can be repeated after
// any error.
func BeginUndo(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, holder Holder, o lifecycle.PowerOptions) (warnings []string, _ error) {
	r := &Reinstallation{c: c, spec: ReinstallSpec{Power: o}, guest: guest, holder: holder.Guest, replicas: holder.replicas}
	err := r.undo(ctx, holder)
	return r.created.Warnings, undoError(guest, holder, err)
}

// FinishUndo destroys the holder container. If the argument start is set and the old container was running before the
// reinstall, it starts that container first, because only the holder records that it was running.
func FinishUndo(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, holder Holder, start bool, o lifecycle.PowerOptions) error {
	if start && holder.WasRunning {
		if _, err := lifecycle.Power(ctx, c, guest, nil, lifecycle.PowerRunning, o); err != nil {
			return undoError(guest, holder, err)
		}
	}
	return undoError(guest, holder, destroyEmpty(ctx, c, holder.Guest))
}

// Operation returns "restore" or "reinstall", whichever has created the holder.
func (h Holder) Operation() string {
	if h.Backup.VolID != "" {
		return "restore"
	}
	return "reinstall"
}

func undoError(guest proxmox.Guest, holder Holder, err error) error {
	if err != nil {
		return fmt.Errorf("undo the %s of %s: %w", holder.Operation(), guest, err)
	}
	return nil
}

func (r *Reinstallation) undo(ctx context.Context, holder Holder) error {
	// After a killed run, PVE may still be destroying the container.
	if _, err := lifecycle.AwaitSettled(ctx, r.c, r.guest, r.guest.Node); err != nil {
		return err
	}
	switch intact, err := CanUndoReinstall(ctx, r.c, r.guest, holder); {
	case err != nil:
		return err
	case !intact:
		return errUndoTooLate
	}
	for _, slot := range holder.Slots {
		if err := r.migrateHolderToGuest(ctx); err != nil {
			return err
		}
		if err := r.move(ctx, r.holder, r.guest, slot); err != nil {
			return err
		}
	}
	return r.restoreReplicas(ctx)
}
