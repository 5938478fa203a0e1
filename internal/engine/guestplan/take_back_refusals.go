package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A guest never gets a new volume in place of its data. An entry gets its former volume back, or the plan fails while
// the guest has a volume that may be the entry's.

// largestStateVolume is the size up to which a volume is an EFI disk or a TPM state. LVM rounds those up to its extents.
const largestStateVolume codec.Size = 16 << 20

// RejectOtherVolumes rejects an update in which an entry would get a volume that is not meant for it: a new one while its
// data may be in another, or one that somebody else has put into its slot. The function isRefilled reports whether a
// reinstall or a restore gives an empty slot its contents.
func (d *Draft) RejectOtherVolumes(ctx context.Context, isRefilled func(slot string) bool) {
	if !d.UpdatesInPlace() || d.IsAsCopied() || d.State.Devices() == nil || d.isInDestroy() {
		return
	}
	for _, slot := range slices.Sorted(slices.Values(d.Kind.ConfiguredVolumes(d.Config))) {
		entry := d.Kind.DeviceIn(d.Config, slot)
		switch {
		case !settings.IsKnown(entry), slot == guests.RootSlot, d.Decided.TakenBack[slot] != "":
		case d.Device(slot) != "":
			d.checkOccupiedSlot(slot, entry)
		case namedVolume(entry) == nil && !isRefilled(slot):
			d.checkEmptyVolume(ctx, slot, entry)
		}
	}
}

func (d *Draft) checkEmptyVolume(ctx context.Context, slot string, entry attr.Value) {
	at, who := d.Kind.VolumeGroupOf(slot).PathOf(slot), d.Kind.Describe(d.State)
	former, isUnused := d.unusedVolume(slot)
	leaving, isLeaving := d.leavingVolume(slot)
	if isLeaving {
		former = leaving
	}
	switch other := otherOrigin(entry, former); {
	case !isUnused && !isLeaving:
		d.checkVolumesWithoutSlot(ctx, slot, entry)
	case d.isGivenUp(former.Volume()):
	case d.isForOtherData(slot, entry, former.Device):
		if !d.rejectVanishedMountPoint(slot) && !isLeaving { // A pending removal has a warning of its own.
			d.Diags.AddAttributeWarning(at, "A new volume takes the slot of a detached one",
				fmt.Sprintf("%s of %s gets a new volume, because its entry does not describe the one that the slot had (%s). "+
					"That one stays unused. To get it back instead, put the entry back as it was.", slot, who, former.Device))
		}
	case other != "":
		d.Diags.AddAttributeError(at.AtName(other), fmt.Sprintf("Cannot put %s back: its former volume has another %s", slot, other),
			fmt.Sprintf("%s of %s would be a new volume, and its former data would stay unused in %s. To get that back, first apply the entry without %s. %s",
				slot, who, former.Volume(), other, d.wayToNewVolume(slot)))
	default:
		d.Diags.AddAttributeError(at, fmt.Sprintf("Cannot put %s back together with a reinstall, a restore or a migration", slot),
			fmt.Sprintf("%s of %s would be a new volume, and its former data would stay unused in %s. Put the entry back in an apply of its own first. %s",
				slot, who, former.Volume(), d.wayToNewVolume(slot)))
	}
}

// checkVolumesWithoutSlot checks an entry whose slot has no recorded former volume.
func (d *Draft) checkVolumesWithoutSlot(ctx context.Context, slot string, entry attr.Value) {
	candidates := d.possibleVolumes(ctx, slot, entry)
	if len(candidates) == 0 {
		d.rejectVanishedMountPoint(slot)
		return
	}
	example := candidates[0]
	if len(candidates) > 1 {
		example = "<its id>"
	}
	d.Diags.AddAttributeError(d.Kind.VolumeGroupOf(slot).PathOf(slot), fmt.Sprintf("Cannot create %s: an unused volume may have its data", slot),
		fmt.Sprintf("%s would be a new volume, but %s has %s unused, and nothing shows from which slot. To get its former volume, %s. "+
			"To get a new volume, first delete or reassign what is unused in Proxmox VE, or attach it in another slot.",
			slot, d.Kind.Describe(d.State), strings.Join(candidates, ", "), d.wayToAttach(slot, example)))
}

// rejectVanishedMountPoint rejects a new volume for a mount point that somebody has removed, wherever its volume is, and
// reports whether it did. Unlike a blank disk, the new one would be mounted and used as if it had the data.
func (d *Draft) rejectVanishedMountPoint(slot string) bool {
	at := d.Kind.VolumeGroupOf(slot).PathOf(slot)
	hasVanished := d.Applied.Has(at) && d.State.Provisioned() && !d.Decided.Rebuild.Restores()
	if !hasVanished || !guestconfig.IsMount(slot) {
		return false
	}
	d.Diags.AddAttributeError(at, slot+" was removed from the container outside Terraform",
		"The provider does not replace it with an empty volume. Attach its volume again in Proxmox VE. To get a new, empty volume instead, "+
			"remove the mount point from the configuration, apply, and add it again.")
	return true
}

// possibleVolumes returns the IDs of the unused volumes that may be an entry's, among those whose former slots are not
// recorded. It makes no API call for a guest without such volumes.
func (d *Draft) possibleVolumes(ctx context.Context, slot string, entry attr.Value) []string {
	volids := d.volumesWithoutSlot()
	if len(volids) == 0 || d.Client == nil {
		return nil
	}
	var swap vmreinstall.Swap
	if config, err := d.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID()); err == nil {
		swap, _ = vmreinstall.SwapOf(config)
	}
	reader := lifecycle.NewFingerprinter(ctx, d.Client, d.guestInState())
	return slices.DeleteFunc(volids, func(volid string) bool {
		seen, _ := reader.Read(ctx, volid) // A volume that cannot be read may have any size.
		return seen.IsMissing || slices.Contains(swap.Old, volid) || !d.mayBeVolumeOf(slot, entry, volid, seen.Size)
	})
}

// volumesWithoutSlot returns the sorted IDs of the guest's unused volumes that are not recorded for a slot, and that the
// update neither attaches nor deletes.
func (c *Change) volumesWithoutSlot() (volids []string) {
	accounted := map[string]bool{}
	for _, former := range c.detached {
		accounted[former.Volume()] = true
	}
	for _, slot := range c.Kind.ConfiguredVolumes(c.Config) {
		if named := namedVolume(c.Kind.DeviceIn(c.Config, slot)); named != nil && c.Device(slot) == "" {
			accounted[settings.TextOf(named)] = true
		}
	}
	for disk := range maps.Values(c.guestInState().Unused()) {
		if codec.MayBelongTo(disk.Volume, c.State.VMID()) && !accounted[disk.Volume] && !c.isGivenUp(disk.Volume) {
			volids = append(volids, disk.Volume)
		}
	}
	slices.Sort(volids)
	return volids
}

// mayBeVolumeOf reports whether a volume of a size, which is 0 if it is not known, can have been an entry's. The volume
// of an entry that was applied may have been moved since.
func (c *Change) mayBeVolumeOf(slot string, entry attr.Value, volid string, size codec.Size) bool {
	g := c.Kind.VolumeGroupOf(slot)
	isState := g.Slots == nil
	switch {
	case size != 0 && isState != (size <= largestStateVolume):
		return false
	case c.Applied.Has(g.PathOf(slot)):
		return true
	case !settings.IsFullyKnown(entry): // The plan that the apply repeats decides.
		return false
	}
	wanted := settings.Field(entry, "size_gib")
	isTooSmall := size != 0 && guests.MustGrow(size, wanted)
	return !isTooSmall && otherOrigin(entry, guests.Detached{Device: volid, Image: settings.TextOf(settings.Field(entry, "import_from"))}) == ""
}

// requireProof rejects the plan unless an unused volume is still the one that was detached from a slot. PVE gives the
// name of a deleted volume to the guest's next one.
func (d *Draft) requireProof(ctx context.Context, slot string, former guests.Detached) {
	if d.Client == nil || d.isInDestroy() {
		return
	}
	isProven, err := former.IsProven(ctx, d.Client, d.guestInState())
	if isProven {
		return
	}
	cause := "It has been written to, migrated or replaced since, or another of the guest's volumes looks the same."
	switch {
	case err != nil:
		cause = fmt.Sprintf("Its storage cannot be read: %s.", err)
	case former.Fingerprint == "":
		cause = "It was detached in Proxmox VE or by an interrupted apply, its storage reports nothing that identifies it, " +
			"or another volume was detached that looks the same."
	}
	d.Diags.AddAttributeError(d.Kind.VolumeGroupOf(slot).PathOf(slot), fmt.Sprintf("Cannot put %s back: its former volume cannot be identified", slot),
		fmt.Sprintf("%s has the unused volume %s, but nothing proves that it is the one that was detached from %s. %s\n\nTo attach it anyway, %s. %s",
			consequences.Capitalized(d.Kind.Describe(d.State)), former.Volume(), slot, cause, d.wayToAttach(slot, former.Device), d.wayToNewVolume(slot)))
}

// wayToAttach returns the clause that advises how to attach a device's unused volume in a slot. The device may be a
// placeholder for a volume's ID.
func (c *Change) wayToAttach(slot, device string) string {
	if c.Kind.VolumeGroupOf(slot).Slots == nil {
		return fmt.Sprintf("run `qm set %d --%s %s` on its node", c.State.VMID(), slot, device)
	}
	return "apply the entry with " + c.AttachInstead(cmp.Or(codec.VolumeIn(device), device))
}

// wayToNewVolume returns the sentence that advises how an entry gets a new volume although its slot has a former one.
func (c *Change) wayToNewVolume(slot string) string {
	way := "To get a new volume, first delete or reassign the unused one in Proxmox VE"
	if c.Outgoing()[slot] != "" {
		way = "To get a new volume, first reboot the guest, and delete or reassign the unused one in Proxmox VE"
	}
	if c.Kind.VolumeGroupOf(slot).Slots != nil {
		way += ", or move the entry to a free slot"
	}
	return way + "."
}

// guestInState returns the guest with the devices that its state has.
func (c *Change) guestInState() *guestconfig.Config {
	return &guestconfig.Config{Kind: c.Kind.Kind, VMID: c.State.VMID(), Node: c.State.Node(), Current: guests.DevicesIn(c.State)}
}
