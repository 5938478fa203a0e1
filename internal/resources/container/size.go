package container

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// correctSizes writes the actual size into the values of configured volumes. A resize changes only
// the current value, so a pending one would restore the old size at the next start. Also, a ZFS
// rollback on PVE 8 restores size= but not the volume's size.
func (a *containerApply) correctSizes(config *guestconfig.Config, values map[string]string) error {
	for slot := range ctmodel.VolumeValues(a.Managed, "size_gib") {
		wanted, actual := codec.ParseMount(values[slot]), codec.ParseMount(config.Get(slot))
		if wanted.Size == nil || actual.Size == nil || wanted.Volume != actual.Volume {
			continue
		}
		size := max(*actual.Size, a.Volumes.Grown[slot])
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
