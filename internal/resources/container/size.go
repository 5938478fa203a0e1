package container

import (
	"fmt"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// checkSizes rejects shrinking a volume, and resizing another guest's volume.
func (d *containerDraft) checkSizes() {
	if len(d.Replaces) > 0 {
		return
	}
	for slot, want := range volumeValues(d.Config, "size_gib") {
		actual, size, here := codec.ParseMount(d.Device(slot)), settings.BytesOf(want), volumeAt(slot).AtName("size_gib")
		prior := volumeValues(d.State, "size_gib")[slot]
		switch {
		case codec.RequestsVolume(d.Device(slot)) && d.keepsVolume(slot) && settings.IsKnown(want) && !want.Equal(prior):
			d.Diags.AddAttributeError(here, slot+" cannot be resized: its new volume is pending",
				fmt.Sprintf("Proxmox VE creates %s at the container's next start. Reboot the container first, or revert the pending change in Proxmox VE.", actual.Volume))
		case !settings.IsKnown(want), !d.keepsVolume(slot), actual.Size != nil && actual.Size.Satisfies(size):
		case !d.Creates() && d.RejectForeign(here, slot, "resize"), actual.Size == nil:
		case size < *actual.Size:
			d.Diags.AddAttributeError(here, slot+" cannot shrink: it is larger than configured",
				fmt.Sprintf("The volume is %s, but %s is configured. PVE can neither shrink a volume nor remove its size limit: "+
					"configure at least size_gib = %v.",
					actual.Size, size, settings.InGiB(*actual.Size)))
		}
	}
}

// correctSizes writes the actual size into the values of configured volumes. A resize changes only
// the current value, so a pending one would restore the old size at the next start. Also, a ZFS
// rollback on PVE 8 restores size= but not the volume's size.
func (a *containerApply) correctSizes(config *guestconfig.Config, values map[string]string) error {
	for slot := range volumeValues(a.Managed, "size_gib") {
		wanted, actual := codec.ParseMount(values[slot]), codec.ParseMount(config.Get(slot))
		if wanted.Size == nil || actual.Size == nil || wanted.Volume != actual.Volume {
			continue
		}
		size := max(*actual.Size, a.Grown[slot])
		if size <= *wanted.Size {
			continue
		}
		var err error
		if values[slot], err = (settings.Prop{Name: "size"}).Put(values[slot], size.String()); err != nil {
			return err
		}
	}
	return nil
}
