package ctplan

import (
	"path"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// hasPathOf reports whether an entry has the path of a mount point. With another path, it is meant for other data.
func hasPathOf(entry attr.Value, mounted string) bool {
	mountedAt, _ := settings.Prop{Name: "mp"}.Get(mounted)
	wanted := settings.Field(entry, "path")
	return settings.IsUnknown(wanted) || path.Clean(ctmodel.RawLine.Encode(settings.TextOf(wanted))) == path.Clean(mountedAt)
}
