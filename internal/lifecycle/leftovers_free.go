package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// Deleting a volume by its ID needs Datastore.Allocate, which allows deleting everything on the storage. So the
// provider adds a leftover volume to its guest as an unused volume, and deletes it there, after the usual ownership
// check. That task fails if the deletion fails, and the volume then stays in the guest's configuration.

// FreeLeftovers deletes the volumes that a [*LeftoverError] named, if they still exist and the guest
// does not have them attached.
func FreeLeftovers(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, volids []string) error {
	t := NewVolumeTracker(c, guest)
	t.recordNotDeleted(volids...)
	return t.free(ctx)
}

// CleanUp deletes the volumes that the tasks of an operation have left behind. It returns the argument cause, the
// operation's error, together with any error of the cleanup.
func (t *VolumeTracker) CleanUp(ctx context.Context, cause error) error {
	ctx = proxmox.Recovering(ctx)
	found := t.find(ctx, nil)
	if suspects := t.unwantedIDs(); found.partial && ctx.Err() != nil && len(suspects) > 0 {
		return errors.Join(cause, &LeftoverError{VMID: t.guest.VMID, Volumes: suspects, Unchecked: true, Err: ctx.Err()})
	}
	if found.isEmpty() {
		return cause
	}
	err := t.free(ctx)
	if err == nil {
		err = t.unprovenError()
	}
	if err == nil {
		return cause
	}
	return errors.Join(cause, err)
}

// free deletes the leftover volumes of a guest that still exists.
func (t *VolumeTracker) free(ctx context.Context) error {
	err := t.tryFree(ctx)
	if err == nil {
		clear(t.unwanted)
		return nil
	}
	return &LeftoverError{VMID: t.guest.VMID, Volumes: t.unwantedIDs(), Err: err}
}

func (t *VolumeTracker) tryFree(ctx context.Context) error {
	own, err := t.c.Gate.Own(ctx, t.guest)
	if err != nil {
		return err
	}
	t.guest.Node = own.Node()
	f := t.find(ctx, own.Config())
	if t.narrowTo(f); len(f.left) == 0 {
		return nil
	}
	if f.err != nil {
		return f.err
	}
	if t.replacedIn != "" {
		if err := CheckVolumesExist(ctx, t.c, own.Config(), t.replacedIn); err != nil {
			clear(t.unwanted) // The volumes to delete are the only copy of the data.
			return fmt.Errorf("%s is kept because %w", strings.Join(f.left, ", "), err)
		}
	}
	if err := addUnused(ctx, t.c, t.guest, own, f.left); err != nil {
		return err
	}
	if err := t.checkUnattached(ctx, f.left); err != nil {
		return err
	}
	if err := deleteUnused(ctx, t.c, t.guest, f.left); err != nil {
		return err
	}
	for _, storage := range storagesIn(f.left...) {
		listed, _, _ := t.list(ctx, storage) // The task has succeeded, so a failed list is no error.
		for _, volume := range listed {
			if _, unwanted := t.unwanted[keyOf(volume.VolID)]; unwanted {
				return fmt.Errorf("storage %s still lists %s", storage, volume.VolID)
			}
		}
	}
	return nil
}

// checkUnattached returns an error if another guest has attached one of the leftover volumes, as an operator may do
// to rescue its data.
func (t *VolumeTracker) checkUnattached(ctx context.Context, volids []string) error {
	uses, err := t.c.View.ForeignUsesOf(t.c.View.ForDeletion(ctx), t.guest.Node, t.guest.VMID, volids)
	if err != nil || len(uses) == 0 {
		return err
	}
	return fmt.Errorf("%s: detach it there first and, to keep its data, reassign it from VMID %d in Proxmox VE (Reassign Owner)", uses[0], t.guest.VMID)
}

// addUnused adds volumes to a guest's configuration as unused volumes. It skips those that the guest already refers
// to.
func addUnused(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, volids []string) error {
	_, err := Perform(ctx, c, guest, own, func(own *proxmox.Owned) error {
		set := asUnused(own.Config(), volids)
		if len(set) == 0 {
			return nil
		}
		return c.Guests(guest.GuestKind()).Update(ctx, own, proxmox.ConfigUpdate{Set: set})
	})
	return err
}

// asUnused assigns a free unusedN slot to each volume that the configuration does not refer to yet. It takes the slots
// with the highest numbers. On a running VM a new unusedN key stays pending, and the next start would write it over any
// disk that PVE has detached into the same slot. PVE detaches a disk into the lowest slot that has no current value.
func asUnused(config *guestconfig.Config, volids []string) map[string]string {
	refs, set, number := referencesOf(config), map[string]string{}, guestconfig.UnusedSlotCount-1
	for _, volid := range volids {
		if key := keyOf(volid); refs.attached[key] || refs.unused[key] != "" {
			continue
		}
		for ; ; number-- {
			if slot := "unused" + strconv.Itoa(number); config.Get(slot)+config.Pending[slot]+set[slot] == "" {
				set[slot] = volid
				break
			}
		}
	}
	return set
}

// deleteUnused deletes the volumes among volids that the guest has as unused volumes.
func deleteUnused(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, volids []string) error {
	_, err := PerformAt(ctx, c, limiter.Site{Node: guest.Node, Storages: storagesIn(volids...)}, guest, nil, func(own *proxmox.Owned) error {
		var slots []string
		refs := referencesOf(own.Config())
		for _, volid := range volids {
			if slot := refs.unused[keyOf(volid)]; slot != "" {
				slots = append(slots, slot)
			}
		}
		switch {
		case len(slots) == 0:
			return nil
		case IsProtected(own.Config()):
			return ErrProtected
		}
		volumes, err := c.Gate.PermitDeletion(ctx, own, proxmox.AsUnused(volids...), slots...)
		if err != nil {
			return err
		}
		if guest.GuestKind() == guestconfig.KindContainer {
			return c.Containers.DeleteUnused(ctx, volumes)
		}
		upid, err := c.VMs.DeleteVolumes(ctx, volumes, nil)
		if err == nil {
			_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
		}
		return err
	})
	return err
}

// CheckVolumesExist returns an error if the volume in one of the given slots of a guest does not exist on its
// storage. It skips a storage whose volumes cannot be listed.
func CheckVolumesExist(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, slots ...string) error {
	volids := make([]string, len(slots))
	for i, slot := range slots {
		volids[i] = codec.VolumeIn(config.Get(slot))
	}
	if missing := missingVolumes(ctx, c, config, volids); len(missing) > 0 {
		return fmt.Errorf("the guest refers to %s, which its storage does not have", strings.Join(missing, ", "))
	}
	return nil
}

// missingVolumes returns the volumes among volids that the guest owns and that provably do not exist.
func missingVolumes(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, volids []string) (missing []string) {
	volids = slices.DeleteFunc(slices.Clone(volids), func(volid string) bool { return codec.VolumeOwner(volid) != config.VMID })
	t := NewVolumeTracker(c, proxmox.Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node})
	t.hadErrors = true // This makes the tracker verify that an empty list is complete.
	for _, storage := range storagesIn(volids...) {
		listed, complete, _ := t.list(ctx, storage)
		for _, volid := range volids {
			key := keyOf(volid)
			if complete && key.storage == storage && !slices.ContainsFunc(listed, func(v proxmox.Volume) bool { return keyOf(v.VolID) == key }) {
				missing = append(missing, volid)
			}
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing)
}
