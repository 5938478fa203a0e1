package guestapply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// dropInherited removes the devices in drop_inherited from a guest that has not been configured yet.
func (v *Volumes) dropInherited(ctx context.Context) error {
	if !v.AwaitsSettings() || len(v.Managed.List(guestschema.DropName)) == 0 {
		return nil
	}
	config, err := v.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	dropped := v.Kind.Dropped(v.Managed, config.Current)
	if err := guests.CheckBootDiskStays(v.Managed, config, dropped); err != nil || len(dropped) == 0 {
		return err
	}
	return v.RemoveInherited(ctx, config, dropped...)
}

// RemoveInherited removes devices from a new guest, with their volumes.
func (v *Volumes) RemoveInherited(ctx context.Context, config *guestconfig.Config, dropped ...string) error {
	volumes := lifecycle.DeletionsIn(config, slices.DeleteFunc(slices.Clone(dropped), func(slot string) bool {
		return !v.Kind.IsOwnVolume(config.VMID, slot, config.Get(slot))
	})...)
	return v.Config.WithoutProtection(ctx, config, func() error {
		if err := v.removeDevices(ctx, dropped, volumes); err != nil {
			return fmt.Errorf("remove the inherited %s: %w", strings.Join(dropped, ", "), err)
		}
		return nil
	})
}

// removeDevices removes the devices in some slots from the guest, and deletes the given volumes.
func (v *Volumes) removeDevices(ctx context.Context, slots []string, volumes proxmox.Deletions) error {
	if len(volumes) > 0 {
		if err := lifecycle.DeleteVolumes(ctx, v.Client, v.Guest, v.Permission.Take(), volumes); err != nil {
			return err
		}
	}
	return v.Config.deleteKeys(ctx, func(key, _ string) bool { return slices.Contains(slots, key) })
}

// unprotect turns protection off if the plan does so and the change of a drive requires it.
func (v *Volumes) unprotect(ctx context.Context) error {
	// For a restored guest, the plan cannot know which drives will change, because the backup is read too late. So the
	// guest is treated as if a drive changes.
	isBeingRestored := v.AwaitsSettings() && guests.IsRestored(v.Plan)
	if len(v.Decided.NeedsUnprotected) > 0 || isBeingRestored {
		return v.Config.Unprotect(ctx)
	}
	return nil
}

// removed returns the volumes that the plan deletes with their devices.
func (v *Volumes) removed() proxmox.Deletions {
	return slices.DeleteFunc(slices.Clone(v.Deletes), func(d proxmox.Deletion) bool { return !slices.Contains(v.Decided.DeletedSlots, d.Slot) })
}

// postponeDeletions records that the removed volumes are only detached for now.
func (v *Volumes) postponeDeletions() { v.postpones = true }

func (v *Volumes) hasPostponed() bool { return v.postpones && len(v.removed()) > 0 }

// warnOfUndeleted names the removed volumes that a failed update has left detached.
func (v *Volumes) warnOfUndeleted(expired context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(expired), readBackTimeout)
	defer cancel()
	isRead := v.Permission.readLatest(ctx) == nil
	for _, d := range v.removed() {
		isInSlot := isRead && codec.VolumeIn(v.Latest.Wanted(d.Slot)) == d.Volume
		if !isInSlot && v.hasSentRemoval(d.Slot) {
			guests.RecordUndeleted(ctx, v.Private, d.Volume, d.Slot, v.Diags)
			v.Diags.AddWarning("A removed disk is not deleted, because the update has failed",
				fmt.Sprintf("%s, which was %s of %s, stays as an unused disk. To get it back, configure %[2]s again. Otherwise remove it in Proxmox VE, or it blocks a destroy.",
					d.Volume, d.Slot, v.Kind.Describe(v.State)))
		}
	}
}

// deleteRemoved deletes the removed volumes, and detaches them first if necessary.
func (v *Volumes) deleteRemoved(ctx context.Context) error {
	v.postpones = false
	removed := v.removed()
	if len(removed) == 0 {
		return nil
	}
	if err := lifecycle.DeleteVolumes(ctx, v.Client, v.Guest, v.Permission.Take(), removed); err != nil {
		return fmt.Errorf("delete the volumes of %s: %w", strings.Join(v.Decided.DeletedSlots, ", "), err)
	}
	return nil
}
