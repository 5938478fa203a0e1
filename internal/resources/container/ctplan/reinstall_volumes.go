package ctplan

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// Effects of a reinstall or restore on a volume.
const (
	volumeKept      = "kept"
	volumeRebuilt   = "rebuilt"
	volumeRestored  = "restored"
	volumeDestroyed = "destroyed"
	volumeDetached  = "detached"
)

// keepsData reports whether a volume outlives a reinstall that has this effect on it.
func keepsData(effect string) bool { return effect == volumeKept || effect == volumeDetached }

// isCarriedOver reports whether the new container of a reinstall has the volume that the old one has in a slot.
func isCarriedOver(c *guestplan.Change, slot, effect string) bool {
	return effect == volumeKept || (effect == volumeDetached && c.OwnVolume(slot) != "")
}

// volumesOf iterates over the container's mounted and detached volumes, bind mounts and devices,
// sorted by slot.
func volumesOf(c *guestplan.Change) iter.Seq2[string, codec.Mount] {
	devices := c.State.Devices()
	return func(yield func(string, codec.Mount) bool) {
		for _, slot := range slices.Sorted(maps.Keys(devices)) {
			if (slot == ctmodel.RootSlot || ctmodel.OtherVolumes.Has(slot)) && !yield(slot, codec.ParseMount(deviceOf(c, slot))) {
				return
			}
		}
	}
}

// effectsOf returns the effect of a reinstall on each volume, by slot.
func effectsOf(c *guestplan.Change) map[string]string {
	effects := map[string]string{}
	for slot, mount := range volumesOf(c) {
		effects[slot] = effectOn(c, slot, mount)
		if !isConfigured(c, slot) && !slices.Contains([]string{"", slot}, slotThatKeeps(c, c.OwnVolume(slot))) {
			effects[slot] = volumeDestroyed
		}
	}
	effects[ctmodel.RootSlot] = effectOn(c, ctmodel.RootSlot, codec.Mount{})
	return effects
}

// effectOn returns the effect of a reinstall on one slot, regardless of other slots with the same volume.
func effectOn(c *guestplan.Change, slot string, mount codec.Mount) string {
	removals := c.Removals()
	i := slices.IndexFunc(removals, func(r guestplan.Removal) bool { return r.Slot == slot })
	isRemoved := i >= 0 && !isConfigured(c, slot) && !c.HasUnknown("mount_points")
	isLeftover := guests.IsDetached(slot) && slices.Contains(guests.DeletableLeftovers(c.Known), mount.Volume)
	isPending := codec.RequestsVolume(mount.Volume)
	switch {
	case isRestored(c, slot):
		return volumeRestored
	case slot == ctmodel.RootSlot:
		return volumeRebuilt
	case survives(c, mount) && isNamedByID(c, slot):
		return volumeKept
	case survives(c, mount) && (isRemoved || guests.IsDetached(slot)):
		return volumeDetached
	case isRemoved && (removals[i].Destroys || isPending), isLeftover:
		return volumeDestroyed
	case isRemoved:
		return volumeDetached
	case isPending && !isConfigured(c, slot):
		return volumeDestroyed
	case isPending, isErased(c, slot) != predict.No:
		return volumeRebuilt
	}
	return volumeKept
}

// isErased tells whether the configuration gives up the data of a mount point in a reinstall.
func isErased(c *guestplan.Change, slot string) predict.Fact {
	erased := ctmodel.ErasedSlots(c.Plan)
	isListUnknown := c.HasUnknown("reinstall") || !settings.IsFullyKnown(c.Plan.Reinstall()["erase"])
	mayBeConfigured := isConfigured(c, slot) || c.HasUnknown("mount_points")
	switch {
	case restores(c), !ctmodel.MountGroup.Has(slot), !mayBeConfigured, slices.Contains(ctmodel.KeptSlots(c.Plan), slot):
		return predict.No
	case slices.Contains(erased, slot):
		return predict.Yes
	}
	mayBeDestroyed := c.HasUnknown("mount_points") && slices.ContainsFunc(c.Removals(), func(r guestplan.Removal) bool { return r.Slot == slot && r.Destroys })
	return predict.No.Unless(isListUnknown || mayBeDestroyed)
}

func isConfigured(c *guestplan.Change, slot string) bool { return c.Config.MountPoints()[slot] != nil }

// isNamedByID reports whether a mount point's volume attribute is set.
func isNamedByID(c *guestplan.Change, slot string) bool {
	return !settings.IsNull(settings.Fields(c.Config.MountPoints()[slot])["volume"])
}

// survives reports whether a mount's data outlives the container: another guest's volume, a bind
// mount or a device.
func survives(c *guestplan.Change, mount codec.Mount) bool {
	return !mount.IsVolume() || codec.IsForeign(mount.Volume, c.State.VMID())
}

// slotThatKeeps returns the slot in which a reinstall keeps one of the container's own volumes, or "". Of several
// slots with that volume, one that stays configured comes first, unless it names the volume by its ID.
func slotThatKeeps(c *guestplan.Change, volid string) (keeping string) {
	for slot, mount := range volumesOf(c) {
		if volid == "" || c.OwnVolume(slot) != volid || !keepsData(effectOn(c, slot, mount)) {
			continue
		}
		if isConfigured(c, slot) && !isNamedByID(c, slot) {
			return slot
		}
		if keeping == "" {
			keeping = slot
		}
	}
	return keeping
}

// keepsVolumes reports whether a reinstall has volumes to keep in a holder.
func keepsVolumes(c *guestplan.Change) bool {
	return len(c.Decided.Keeps)+len(c.Outgoing()) > 0 || slices.ContainsFunc(slices.Collect(maps.Keys(c.State.Devices())), guests.IsDetached)
}

// planKeeps decides which mount points a reinstall carries over to the new container. A removed one is among them,
// because the write that follows detaches it.
func (d *containerDraft) planKeeps() {
	if !d.Recreates() && !d.Unfinished() {
		return
	}
	if resumes := d.HasHolder && !d.Decided.Rebuild.Returns(); resumes || d.Decided.Rebuild.Exchanges() {
		d.Decided.TakenBack = nil
	}
	keeps := slices.DeleteFunc(ctmodel.KeptSlots(d.Plan), func(slot string) bool {
		return slot == "" || isNamedByID(d.Change, slot) || restores(d.Change)
	})
	effects := effectsOf(d.Change)
	for slot, mount := range volumesOf(d.Change) {
		isMountedAgain := survives(d.Change, mount) && effects[slot] == volumeKept && !isNamedByID(d.Change, slot)
		isMoved := !survives(d.Change, mount) && keepsData(effects[slot]) && !d.IsLost()
		if ctmodel.MountGroup.Has(slot) && (isMountedAgain || isMoved) {
			keeps = append(keeps, slot)
		}
	}
	keeps = append(keeps, heldMountPoints(d.holders)...)
	if missing := d.missingKeeps(keeps); !d.IsLost() {
		keeps = append(keeps, missing...) // The apply names the ways out.
	} else if len(missing) > 0 {
		d.Diags.AddAttributeWarning(settings.At("mount_points"), "Some mount points are created empty",
			"The volumes of "+strings.Join(missing, ", ")+" were deleted with the old container, so "+ctmodel.Kind.Describe(d.State)+" gets new ones.")
	}
	d.Decided.Keeps = slices.Compact(slices.Sorted(slices.Values(keeps)))
}

// missingKeeps returns the configured mount points whose volumes an unfinished reinstall should keep, but that are
// neither among those that were found nor replaced.
func (d *containerDraft) missingKeeps(found []string) (missing []string) {
	if len(d.holders) != 1 || d.Decided.Rebuild.Returns() {
		return nil
	}
	for slot := range d.Elements("mount_points") {
		volid := codec.VolumeIn(d.holders[0].OldConfig[slot])
		isToKeep := codec.MayBelongTo(volid, d.State.VMID()) && isErased(d.Change, slot) == predict.No && !isRestored(d.Change, slot)
		isThere := slices.Contains(found, slot) || (d.Device(slot) != "" && !d.IsLost())
		if isToKeep && !isThere {
			missing = append(missing, slot)
		}
	}
	return missing
}
