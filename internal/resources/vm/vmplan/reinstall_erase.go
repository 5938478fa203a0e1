package vmplan

import (
	"cmp"
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Thick LVM gives a new volume the extents of deleted ones, and clears only its first sectors. A copy overwrites all of
// them. lvm.wipe_removed overwrites a volume when it is deleted, and so does nothing for those deleted before it was set.

// oldDataDetail describes a replacement on such a storage in the plan.
const oldDataDetail = " by a new disk on thick LVM, which may contain the data of volumes that were deleted there without lvm.wipe_removed"

// storageWithOldData returns the storage of a disk that the reinstall is about to create on thick LVM without a source.
// It returns "" for any other disk, and while that is unknown.
func (v *vmFacts) storageWithOldData(ctx context.Context, c *guestplan.Change, slot string) string {
	source, isReplaced := c.NewDisks[slot]
	configured := settings.Field(c.Config.Disks()[slot], "storage")
	isKnown := v.sourcesKnown && !settings.IsUnknown(configured)
	isCreatedEmpty := isReplaced && source == "" && !v.reinstalls.HasSwapped(c.Plan)
	if storage := cmp.Or(settings.TextOf(configured), v.reinstalled.Disks()[slot].Storage()); isKnown && isCreatedEmpty && c.Client.View.ReusesData(ctx, storage) {
		return storage
	}
	return ""
}

// checkErased rejects a disk in reinstall.erase that would come back with old data.
func (v *vmFacts) checkErased(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, reject func(cause, remedy string)) {
	if allowed := c.Config.Reinstall()["allow_old_data"]; settings.IsTrue(allowed) || settings.IsUnknown(allowed) {
		return
	}
	for _, slot := range vmmodel.ErasedDisks(c.Plan) {
		name := v.storageWithOldData(ctx, c, slot)
		if name == "" {
			continue
		}
		storage, _, err := c.Client.View.StorageConfig(ctx, name)
		explain.AddError(&f.Diagnostics, "read whether storage "+name+" wipes deleted volumes", err)
		if err == nil && !storage.WipesRemoved {
			reject(fmt.Sprintf("the erased disk %s would contain old data", slot),
				fmt.Sprintf("Set disks.%s.storage to a storage of another type, or set reinstall.allow_old_data = true to accept that. "+
					"Storage %s is thick LVM, which gives a new disk the space of deleted volumes without clearing it. "+
					"Its lvm.wipe_removed (saferemove) also lets this plan pass, but clears only the volumes that are deleted from then on.", slot, name))
		}
	}
}
