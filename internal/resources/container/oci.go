package container

import (
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// resetImageSettings has the write that follows a reinstall put the configured values over those of an
// OCI image, and leave the image's where none is configured any more.
func (a *containerApply) resetImageSettings() {
	var paths []path.Path
	for _, s := range ctmodel.ImageSettings {
		a.Config.Rewrite(s.At)
		paths = append(paths, s.At)
	}
	a.DropReverts(paths...)
}
