package ctplan

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// checkPutBack rejects a mount point that is put back together with a reinstall or a restore, where it would get an empty volume.
func checkPutBack(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Recreates() || !c.Decided.ReplacesVolumes {
		return
	}
	for _, slot := range slices.Sorted(maps.Keys(c.Config.MountPoints())) {
		if isErased(c, slot) == predict.No && !isRestored(c, slot) && c.DescribesUnusedVolume(slot, hasPathOf) {
			f.AddAttributeError(ctmodel.VolumeAt(slot), fmt.Sprintf("Cannot put %s back together with a reinstall or a restore", slot),
				fmt.Sprintf("%s of %s would be a new, empty volume, and its former data would stay unused. Put the entry back in an apply of its own first.", slot, c.Kind.Describe(c.State)))
		}
	}
}

// hasPathOf reports whether an entry has the path of a mount point. With another path, it is meant for other data.
func hasPathOf(entry attr.Value, mounted string) bool {
	mountedAt, _ := settings.Prop{Name: "mp"}.Get(mounted)
	wanted := settings.Field(entry, "path")
	return settings.IsUnknown(wanted) || path.Clean(ctmodel.RawLine.Encode(settings.TextOf(wanted))) == path.Clean(mountedAt)
}
