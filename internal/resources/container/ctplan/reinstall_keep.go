package ctplan

import (
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// slotThatKeeps returns the first slot of reinstall.keep that has one of the container's own volumes, or "".
func slotThatKeeps(c *guestplan.Change, volid string) string {
	for _, slot := range ctmodel.KeptSlots(c.Plan) {
		if volid != "" && c.OwnVolume(slot) == volid {
			return slot
		}
	}
	return ""
}

// rejectKeptTwice rejects a second mount point for a kept volume, and reports whether there is one. PVE renames
// the volume when it leaves the first slot, and does not update the other.
func rejectKeptTwice(c *guestplan.Change, f *guestplan.Findings) (found bool) {
	for slot, mount := range c.Elements("mount_points") {
		volid, lists := settings.TextOf(mount["volume"]), "mount_points"
		if slices.Contains(ctmodel.KeptSlots(c.Plan), slot) {
			volid, lists = c.OwnVolume(slot), "mount_points and from reinstall.keep"
		}
		if keeping := slotThatKeeps(c, volid); keeping != "" && keeping != slot {
			found = true
			f.AddAttributeError(ctmodel.VolumeAt(slot), "Cannot reinstall the container: "+slot+" mounts the kept volume of "+keeping,
				fmt.Sprintf("A reinstall renames %s, so it can keep that volume in only one mount point. Remove %s from %s. "+
					"The data stays in %s, and a later apply can mount it again by its new name.", volid, slot, lists, keeping))
		}
	}
	return found
}

// ignoredVolume explains a volume attribute that the user did not write. The CLI copies all of an
// ignored mount point from the state into the configuration, and then requires it to stay.
const ignoredVolume = "\n\nignore_changes on mount_points, or on a whole slot, also sets volume. " +
	`Ignore single attributes instead, such as mount_points["mp0"].size_gib.`

// checkKept rejects entries of reinstall.keep that do not exist, or whose configured volume ID
// would change.
func checkKept(c *guestplan.Change, f *guestplan.Findings) {
	here := settings.At("reinstall").AtName("keep")
	configured := c.Config.MountPoints()
	knowsSlots := settings.IsFullyKnown(c.Plan.At(here)) && !settings.IsUnknown(c.Config.Values["mount_points"])
	for _, slot := range ctmodel.KeptSlots(c.Plan) {
		mount, listed := configured[slot]
		switch {
		case !listed && !knowsSlots: // The repeated plan checks it.
		case !listed:
			rejectUnlistedKept(slot, &f.Diagnostics)
		case deviceOf(c, slot) == "":
			rejectMissingKept(slot, &f.Diagnostics)
		case codec.IsForeign(codec.VolumeIn(deviceOf(c, slot)), c.State.VMID()):
		case codec.ParseMount(deviceOf(c, slot)).IsDirectorySubvolume():
			f.AddAttributeError(here, "Cannot keep "+slot+" in a reinstall: it is a subvolume on a directory or Btrfs storage",
				"A kept volume is reassigned to a temporary container, which Proxmox VE cannot do with a volume that has size_gib = 0 on such a storage. "+
					"Move it to a ZFS storage in an earlier apply, or copy its data to a mount point with a size.")
		case !settings.IsNull(settings.Fields(mount)["volume"]):
			f.AddAttributeError(here, slot+" cannot be in reinstall.keep while its volume is set",
				"A kept volume is renamed during the reinstall. Remove the volume attribute. "+
					"A bind mount or a device keeps its data anyway: for one of those, remove the slot from reinstall.keep instead."+ignoredVolume)
		}
	}
}

// checkByID rejects a mount point that names a volume which the reinstall destroys.
func checkByID(c *guestplan.Change, f *guestplan.Findings) {
	for slot, mount := range c.Elements("mount_points") {
		volid := settings.TextOf(mount["volume"])
		if codec.MayBelongTo(volid, c.State.VMID()) && !slices.Contains(ctmodel.KeptSlots(c.Plan), slot) {
			f.AddAttributeError(ctmodel.VolumeAt(slot).AtName("volume"), "Cannot reinstall the container: "+slot+" names a volume that the reinstall destroys",
				fmt.Sprintf("The reinstall would destroy %s, so the new container could not mount it. Remove the volume attribute. To keep the data, "+
					"also add %s to reinstall.keep: the provider then mounts the volume again under a new name.", volid, slot)+ignoredVolume)
		}
	}
}

// checkPendingKept rejects keeping a slot that a pending change gives another volume. The plan shows that one, but
// the reinstall would keep the present one.
func checkPendingKept(c *guestplan.Change, f *guestplan.Findings, config *guestconfig.Config) {
	for _, slot := range ctmodel.KeptSlots(c.Plan) {
		if guests.IsOutgoing(config, slot) && guests.IsIncoming(config, slot) {
			f.AddAttributeError(settings.At("reinstall").AtName("keep"), "Cannot keep "+slot+" in a reinstall: it has a pending volume change",
				fmt.Sprintf("The slot has %s now, and %s from the next start on. Reboot the container first, or revert the pending change in Proxmox VE.",
					codec.VolumeIn(config.Get(slot)), codec.VolumeIn(config.Wanted(slot))))
		}
	}
}

// rejectUnlistedKept rejects an entry of reinstall.keep that mount_points lacks.
func rejectUnlistedKept(slot string, diags *diag.Diagnostics) {
	here := settings.At("reinstall").AtName("keep")
	switch {
	case slot == ctmodel.RootSlot:
		diags.AddAttributeError(here, "Cannot keep the root volume in a reinstall", "A reinstall always replaces the root volume. Keep data on mount points.")
	case !ctmodel.MountGroup.Has(slot):
		diags.AddAttributeError(here, slot+" in reinstall.keep is not a mount point", "Use slots such as mp0.")
	default:
		diags.AddAttributeError(here, slot+" is not in mount_points", "Every slot in reinstall.keep must be configured in mount_points.")
	}
}

func rejectMissingKept(slot string, diags *diag.Diagnostics) {
	diags.AddAttributeError(settings.At("reinstall").AtName("keep"), slot+" in reinstall.keep does not exist",
		"The container has no volume in that slot. Remove the slot from reinstall.keep.")
}
