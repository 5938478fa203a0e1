package guestplan

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// checkOccupiedSlot rejects a new entry whose slot has a volume with another owner or another path, unless the entry
// names that volume. Any other volume is adopted, such as the disk of a clone.
func (d *Draft) checkOccupiedSlot(slot string, entry attr.Value) {
	at, device := d.Kind.VolumeGroupOf(slot).PathOf(slot), d.Device(slot)
	isImported := d.Imported && !settings.IsNull(d.Kind.DeviceIn(d.State, slot))
	isNew := !d.Applied.Has(at) && !isImported
	if !isNew || d.Decided.Rebuild.Restores() || d.Kind.VolumeGroupOf(slot).Slots == nil || !d.Kind.IsVolume(slot, device) {
		return
	}
	volid, _, _ := strings.Cut(cmp.Or(codec.VolumeIn(device), device), ",") // A path of the node is no volume.
	var has, adoption string
	switch otherPath := d.otherPath(slot, entry, device); {
	case d.displacesForeign(slot, entry):
		has = fmt.Sprintf("%s, which belongs to VMID %d", volid, codec.VolumeOwner(volid))
		adoption = "remove that volume from the guest first"
	case namedVolume(entry) != nil:
		return
	case d.OwnVolume(slot) == "":
		has = volid + ", which is not the guest's own volume"
		if owner := codec.VolumeOwner(volid); owner != 0 {
			has = fmt.Sprintf("%s, which belongs to VMID %d", volid, owner)
		}
		adoption = "apply the entry with " + d.nameInstead(volid) + " to manage it"
	case otherPath != "":
		has = fmt.Sprintf("%s, which is mounted at %s", volid, otherPath)
		adoption = fmt.Sprintf("first apply the entry with path = %q to manage it", otherPath)
	default:
		return
	}
	d.Diags.AddAttributeError(at, fmt.Sprintf("Cannot add %s: the slot has a volume that is not configured", slot),
		fmt.Sprintf("%s of %s has %s. The new entry would take it over. Move the entry to a free slot, or %s.", slot, d.Kind.Describe(d.State), has, adoption))
}

// displacesForeign reports whether a VM's entry names a proxmox_volume, and its slot has the volume of a third guest. The
// other attributes that name a volume never replace one.
func (c *Change) displacesForeign(slot string, entry attr.Value) bool {
	wanted, has := settings.TextOf(settings.Field(entry, "volume")), codec.VolumeIn(c.Device(slot))
	isOther := wanted != "" && codec.IsForeign(has, codec.VolumeOwner(wanted))
	return c.Kind.Kind == guestconfig.KindVM && isOther && codec.IsForeign(has, c.State.VMID())
}

// nameInstead is like [Change.AttachInstead], for a volume or device that is in the entry's slot.
func (c *Change) nameInstead(volid string) string {
	switch {
	case c.Kind.Kind == guestconfig.KindContainer, codec.VolumeOwner(volid) != 0:
		return c.AttachInstead(volid)
	case codec.IsLUN(volid):
		return fmt.Sprintf("only lun = %q", volid)
	default:
		return fmt.Sprintf("only host_device = %q", volid)
	}
}
