package ctplan

import (
	"cmp"
	"context"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// checkReplicatedVolumes checks that the container's volumes can be replicated.
func (d *containerDraft) checkReplicatedVolumes(ctx context.Context, c *guestplan.Checker) {
	root := d.Config.Values["root_volume"]
	isUndecided := d.HasUnknown("mount_points") || isUnknown(root) || isUnknown(settings.Fields(root)["storage"])
	if d.Creates() && isUndecided {
		return
	}
	slots, isUnseen := []string{ctmodel.RootSlot}, d.Creates() && inherits(d.Config) && d.source == nil
	if isUnseen {
		slots = append(slots, guestplan.UnseenVolume)
	}
	for slot, mount := range d.Elements("mount_points") {
		if settings.IsNull(mount["volume"]) {
			slots = append(slots, slot)
		}
	}
	c.CheckReplicatedVolumes(ctx, d.source, slots, func(slot string) string {
		switch copiedTo := ctmodel.StorageOfClone(d.Config, d.Defaults); {
		case d.source != nil && d.source.Get(slot) != "":
			return cmp.Or(copiedTo, d.source.Mounts()[slot].Storage())
		case !isUnseen:
			return d.Defaults.Storage
		case slot == ctmodel.RootSlot, slot == guestplan.UnseenVolume:
			return copiedTo
		}
		return ""
	})
}
