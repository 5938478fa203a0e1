package ctreinstall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// dropPending reverts pending changes to the kept mount points. Stopping would apply them, and a
// pending removal would detach the volume. The new container gets its settings anyway.
func (r *Reinstallation) dropPending(ctx context.Context, config *guestconfig.Config) error {
	waiting := func(config *guestconfig.Config) []string {
		return slices.DeleteFunc(config.PendingKeys(), func(key string) bool { return !slices.Contains(r.spec.Keep, key) })
	}
	if len(waiting(config)) == 0 {
		return nil
	}
	_, err := lifecycle.Configure(ctx, r.c, r.guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return proxmox.ConfigUpdate{Revert: waiting(config)}, nil
	})
	if err != nil {
		return fmt.Errorf("cannot revert the pending changes to %s: %w", strings.Join(waiting(config), ", "), err)
	}
	return nil
}

// KeptVolumeMissingError reports that a volume to be kept is neither in the container nor in its holder
// container, because the volume was detached or its container was destroyed.
type KeptVolumeMissingError struct {
	// Slot is the mount point, such as mp0.
	Slot string
}

func (e *KeptVolumeMissingError) Error() string {
	return e.Slot + " is to be kept, but its volume is in neither the container nor the temporary container that holds the kept volumes during a reinstall"
}

// checkKeptVolumes returns an error if a kept mount point is missing or is not a volume.
func (r *Reinstallation) checkKeptVolumes(ctx context.Context, config *guestconfig.Config) error {
	var held []string
	if r.holder.VMID != 0 {
		holder, err := r.c.Containers.Pending(ctx, r.holder.Node, r.holder.VMID)
		if err != nil {
			return err
		}
		held = heldSlots(holder)
	}
	for _, slot := range r.spec.Keep {
		mount, here := config.Mounts()[slot]
		there := slices.Contains(held, slot)
		switch {
		case !here && !there:
			return &KeptVolumeMissingError{Slot: slot}
		case here && r.holder.VMID != 0 && slices.Contains(r.copies, slot): // It would be taken for a copy, and deleted with the holder.
			return fmt.Errorf("%s is to be kept, but the unfinished restore was to replace it: apply again, which begins the restore anew", slot)
		case here && !mount.IsVolume():
			return fmt.Errorf("%s is to be kept, but it mounts %s, which is not a storage volume", slot, mount.Volume)
		case here && mount.IsDirectorySubvolume():
			return fmt.Errorf("%s cannot be kept, because Proxmox VE cannot reassign the subvolume %s: move it to ZFS, or add %[1]s to reinstall.erase", slot, mount.Volume)
		}
	}
	for _, slot := range unusedSlots(config) {
		if volume := codec.ParseMount(config.Get(slot)); volume.IsDirectorySubvolume() {
			return fmt.Errorf("%s cannot be kept, because Proxmox VE cannot reassign the subvolume %s: delete it in Proxmox VE", slot, volume.Volume)
		}
	}
	return nil
}

// checkHolderVolumes returns an error if the holder container lacks a kept volume.
func (r *Reinstallation) checkHolderVolumes(ctx context.Context) error {
	return r.checkKeptVolumes(ctx, &guestconfig.Config{Kind: guestconfig.KindContainer, Node: r.guest.Node, VMID: r.guest.VMID})
}

// excludeForeignVolumes removes bind mounts, devices and the volumes of other guests from the list of volumes to move,
// and records them in r.foreign.
func (r *Reinstallation) excludeForeignVolumes() {
	r.foreign = map[string]string{}
	r.spec.Keep = slices.DeleteFunc(slices.Clone(r.spec.Keep), func(slot string) bool {
		line := cmp.Or(r.spec.OldConfig[slot], r.savedConfig[slot])
		isHostPath := line != "" && !codec.ParseMount(line).IsVolume()
		if !isHostPath && !codec.IsForeign(codec.VolumeIn(line), r.guest.VMID) {
			return false
		}
		r.foreign[slot] = line
		return true
	})
}

// mountForeign mounts the kept volumes of other guests in the new container.
func (r *Reinstallation) mountForeign(ctx context.Context) error {
	if len(r.foreign) == 0 {
		return nil
	}
	_, err := lifecycle.Configure(ctx, r.c, r.guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		missing := maps.Clone(r.foreign)
		maps.DeleteFunc(missing, func(slot, _ string) bool { return config.Get(slot) != "" })
		return proxmox.ConfigUpdate{Set: missing}, nil
	})
	if err != nil {
		return fmt.Errorf("cannot mount the volumes of other guests again: %w", err)
	}
	return nil
}

// unusedSlots returns the sorted slots of a container's own unused volumes.
func unusedSlots(config *guestconfig.Config) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(config.Unused())), func(slot string) bool {
		return codec.IsForeign(codec.VolumeIn(config.Get(slot)), config.VMID)
	})
}

// hasUnusedVolumes reports whether a container has unused volumes, or gets one when it stops.
func hasUnusedVolumes(config *guestconfig.Config) bool {
	return len(unusedSlots(config)) > 0 || slices.ContainsFunc(config.PendingKeys(), func(key string) bool {
		volid := codec.VolumeIn(config.Get(key))
		return guestconfig.IsMount(key) && volid != "" && volid != codec.VolumeIn(config.Wanted(key))
	})
}

// mountSlots returns those of the slots that are mount points.
func mountSlots(slots []string) []string {
	return slices.DeleteFunc(slices.Clone(slots), guestconfig.UnusedSlots.Has)
}

// moveKept moves the kept mount points and all unused volumes between the container and its holder container.
func (r *Reinstallation) moveKept(ctx context.Context, from, to proxmox.Guest) error {
	if r.holder.VMID == 0 {
		return nil
	}
	for _, slot := range r.spec.Keep {
		if isCopy := from.VMID == r.holder.VMID && slices.Contains(r.copies, slot); isCopy {
			continue
		}
		if err := r.move(ctx, from, to, slot); err != nil {
			return err
		}
	}
	source, err := r.c.Gate.Own(ctx, from)
	if err != nil {
		return err
	}
	for _, slot := range unusedSlots(source.Config()) {
		if err := r.move(ctx, from, to, slot); err != nil {
			return err
		}
	}
	return nil
}

// move reassigns a volume from one container to the other. If a user or HA has started the source container in the
// meantime, it is stopped again.
func (r *Reinstallation) move(ctx context.Context, from, to proxmox.Guest, slot string) error {
	// A kept volume whose slot the backup has filled becomes an unused one.
	mayBeUnused := guestconfig.UnusedSlots.Has(slot) || (r.restores() && to.VMID == r.guest.VMID)
	err := moveVolume(ctx, r.c, from, to, slot, mayBeUnused)
	if misplaced, ok := errors.AsType[*misplacedError](err); ok && misplaced.isInBoth {
		return fmt.Errorf("%w. That slot of %s has changed since the reinstall started: "+
			"remove the new disk in slot %s in Proxmox VE, or reassign it to another container, and apply again", err, r.guest, slot)
	}
	if !apierrors.IsRunning(err) {
		return err
	}
	if _, err := lifecycle.Stop(ctx, r.c, from, nil, r.spec.Power); err != nil {
		return fmt.Errorf("cannot stop %s: %w", from, err)
	}
	return moveVolume(ctx, r.c, from, to, slot, mayBeUnused)
}

// errHolderNotEmpty prevents the destroy of a holder container that still has volumes other than its root volume.
var errHolderNotEmpty = errors.New("the temporary container of the reinstall still has volumes")

// heldSlots returns the slots of the volumes that a holder container keeps for its guest.
func heldSlots(config *guestconfig.Config) []string {
	if isTrialOfBackup(config) {
		return nil
	}
	copies := records.TriedBackupIn(config.Description()).Copies
	return slices.DeleteFunc(volumeSlots(config), func(slot string) bool { return slices.Contains(copies, slot) })
}

// volumeSlots returns the slots of a container's volumes, except its root volume.
func volumeSlots(config *guestconfig.Config) []string {
	slots := slices.Sorted(maps.Keys(config.Unused()))
	for _, slot := range slices.Sorted(maps.Keys(config.Mounts())) {
		if slot != rootSlot {
			slots = append(slots, slot)
		}
	}
	return slots
}

func mustBeEmpty(config *guestconfig.Config) error {
	if left := heldSlots(config); len(left) > 0 {
		return fmt.Errorf("%w: %s", errHolderNotEmpty, strings.Join(left, ", "))
	}
	return nil
}
