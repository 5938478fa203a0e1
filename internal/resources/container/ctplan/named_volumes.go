package ctplan

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// checkNamedVolumes reports a mount point of a new or reinstalled container whose existing volume is gone.
func checkNamedVolumes(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	createsContainer := c.Creates() || c.Recreates()
	if !createsContainer || f.HasError() || handover.IsRepeated(ctx) {
		return
	}
	for slot, mount := range c.Elements("mount_points") {
		volid := settings.TextOf(mount["volume"])
		if volid == "" || ctmodel.IsHostPath(volid) || !codec.IsForeign(volid, c.State.VMID()) {
			continue
		}
		if owner := c.Data.Run().Guest(codec.VolumeOwner(volid)); owner.IsNew || owner.Update != nil {
			continue
		}
		isMissing, err := lacksVolume(ctx, c, volid)
		if !f.CouldNotCheck("whether the volume of "+slot+" exists", err) && isMissing {
			f.WillNotRun(forecast.Storage.Finds(settings.At("mount_points").AtMapKey(slot).AtName("volume"), "A container cannot be created: the volume of a mount point is missing",
				fmt.Sprintf("%s names %s, which does not exist on node %s. Set volume to an existing volume, or replace it with size_gib for a new one. "+
					"If this apply creates the volume, refer to its resource, or name that in depends_on.", slot, volid, c.Node)))
		}
	}
}

// lacksVolume reports whether a volume is proven not to exist for the checked node. PVE lists a volume as rootdir
// only while its owner is a container, and otherwise only on a storage for disk images.
func lacksVolume(ctx context.Context, c *guestplan.Change, volid string) (bool, error) {
	name, vmid := codec.Disk{Volume: volid}.Storage(), codec.VolumeOwner(volid)
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		return false, err
	}
	owner, exists, err := c.Client.View.Guest(ctx, vmid)
	if err != nil {
		return false, err
	}
	content := "images"
	if owner.Type == string(ctmodel.Kind.Kind) {
		content = ctmodel.Kind.Content
	}
	storage := storages.Named(name)
	wouldList := bool(storage.Active) && storage.Allows(content) && !c.Client.View.IsPlanned(proxmox.StoragesPath, name)
	if !wouldList || !c.Client.View.ShowsVolumes(ctx, name, vmid, !exists) {
		return false, nil
	}
	listed, err := c.Client.Storage.Content(ctx, c.Node, name, "")
	return !slices.ContainsFunc(listed, func(each proxmox.Volume) bool { return each.VolID == volid }), err
}
