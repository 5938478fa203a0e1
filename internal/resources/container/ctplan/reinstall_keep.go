package ctplan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// rejectKeptTwice rejects a second mount point for a kept volume, and reports whether there is one. PVE renames
// the volume when it leaves the first slot, and does not update the other.
func rejectKeptTwice(c *guestplan.Change, f *guestplan.Findings) (found bool) {
	for slot, mount := range c.Elements("mount_points") {
		volid, lists := settings.TextOf(mount["volume"]), "mount_points"
		if volid == "" && isErased(c, slot) == predict.No && !isRestored(c, slot) {
			volid = c.OwnVolume(slot)
		}
		if slices.Contains(ctmodel.KeptSlots(c.Plan), slot) {
			lists = "mount_points and from reinstall.keep"
		}
		if keeping := slotThatKeeps(c, volid); ctmodel.MountGroup.Has(keeping) && keeping != slot {
			found = true
			verb, _ := verbOf(c)
			reject(c, f, ctmodel.VolumeAt(slot), "the container: "+slot+" mounts the kept volume of "+keeping,
				fmt.Sprintf("A %s renames %s, so it can keep that volume in only one mount point. Remove %s from %s. "+
					"The data stays in %s, and a later apply can mount it again by its new name.", verb, volid, slot, lists, keeping))
		}
	}
	return found
}

// ignoredVolume explains a volume attribute that the user did not write. The CLI copies all of an
// ignored mount point from the state into the configuration, and then requires it to stay.
const ignoredVolume = "\n\nignore_changes on mount_points, or on a whole slot, also sets volume. " +
	`Ignore single attributes instead, such as mount_points["mp0"].size_gib.`

// checkLists rejects the entries of reinstall.keep and reinstall.erase that name no configured mount point, and those of
// reinstall.keep that have no volume.
func checkLists(c *guestplan.Change, f *guestplan.Findings) {
	if restores(c) {
		return
	}
	kept := ctmodel.KeptSlots(c.Plan)
	check := func(list, slot string) {
		switch {
		case slot == "", !isConfigured(c, slot) && c.HasUnknown("mount_points"): // The repeated plan checks it.
		case !isConfigured(c, slot):
			rejectUnlisted(list, slot, &f.Diagnostics)
		case list == "keep" && deviceOf(c, slot) == "":
			rejectMissingKept(slot, &f.Diagnostics)
		case list == "erase" && slices.Contains(kept, slot):
			f.AddAttributeError(settings.At("reinstall").AtName(list), slot+" is in both reinstall.keep and reinstall.erase", "Remove it from one of the two lists.")
		}
	}
	for _, slot := range kept {
		check("keep", slot)
	}
	for _, slot := range ctmodel.ErasedSlots(c.Plan) {
		check("erase", slot)
	}
}

// checkKept rejects the volumes that cannot move to a holder, and mount points that name a volume whose ID changes.
func checkKept(c *guestplan.Change, f *guestplan.Findings) {
	effects := effectsOf(c)
	verb, here := verbOf(c)
	for slot, mount := range volumesOf(c) {
		if !keepsData(effects[slot]) || survives(c, mount) || !mount.IsDirectorySubvolume() {
			continue
		}
		remedy := "Move it to a ZFS storage in an earlier apply, or copy its data to a mount point with a size."
		switch {
		case guests.IsDetached(slot):
			remedy = "Delete it in Proxmox VE, or mount it and move it to a ZFS storage."
		case !restores(c):
			remedy += " To delete its data instead, have " + slot + " in mount_points and in reinstall.erase."
		}
		reject(c, f, here, "the container with "+slot+": it is a subvolume on a directory or Btrfs storage",
			"A kept volume is reassigned to a temporary container, which Proxmox VE cannot do with a volume that has size_gib = 0 on such a storage. "+remedy)
	}
	for slot, mount := range c.Elements("mount_points") {
		if volid := settings.TextOf(mount["volume"]); codec.MayBelongTo(volid, c.State.VMID()) {
			reject(c, f, ctmodel.VolumeAt(slot).AtName("volume"), "the container: "+slot+" names one of its own volumes",
				fmt.Sprintf("The %s renames or replaces %s, so the new container could not mount it by that name. "+
					"Remove the volume attribute: the provider then mounts the volume again under a new name.", verb, volid)+ignoredVolume)
		}
	}
}

// checkPendingKept rejects keeping a slot that a pending change gives another volume. The plan shows that one, but
// the reinstall would keep the present one.
func checkPendingKept(c *guestplan.Change, f *guestplan.Findings, config *guestconfig.Config) {
	for _, slot := range c.Decided.Keeps {
		if guests.IsIncoming(config, slot) {
			verb, here := verbOf(c)
			remedy := "Reboot the container first, or revert the pending change in Proxmox VE."
			if !restores(c) {
				remedy += " To delete the data of the new volume instead, add " + slot + " to reinstall.erase."
			}
			f.AddAttributeError(here, "Cannot keep "+slot+" in a "+verb+": it has a pending volume change",
				fmt.Sprintf("The slot has %s now, and %s from the next start on. %s",
					cmp.Or(codec.VolumeIn(config.Get(slot)), "no volume"), codec.VolumeIn(config.Wanted(slot)), remedy))
		}
	}
}

// rejectUnlisted rejects an entry of reinstall.keep or reinstall.erase that mount_points lacks.
func rejectUnlisted(list, slot string, diags *diag.Diagnostics) {
	here := settings.At("reinstall").AtName(list)
	switch {
	case slot == ctmodel.RootSlot && list == "keep":
		diags.AddAttributeError(here, "Cannot keep the root volume in a reinstall", "A reinstall always replaces the root volume. Keep data on mount points.")
	case slot == ctmodel.RootSlot: // It is erased anyway.
	case !ctmodel.MountGroup.Has(slot):
		diags.AddAttributeError(here, slot+" in reinstall."+list+" is not a mount point", "Use slots such as mp0.")
	default:
		diags.AddAttributeError(here, slot+" is not in mount_points", "Every slot in reinstall."+list+" must be configured in mount_points.")
	}
}

func rejectMissingKept(slot string, diags *diag.Diagnostics) {
	diags.AddAttributeError(settings.At("reinstall").AtName("keep"), slot+" in reinstall.keep does not exist",
		"The container has no volume in that slot. Remove the slot from reinstall.keep.")
}
