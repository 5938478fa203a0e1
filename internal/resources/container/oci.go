package container

import "terraform-provider-proxmox/internal/resources/container/ctmodel"

// resetImageSettings has the write that follows a reinstall put the configured values over those of an
// OCI image, and leave the image's where none is configured any more.
func (a *containerApply) resetImageSettings() {
	a.Decided.Baseline.Unlisted = nil
	for _, s := range ctmodel.ImageSettings {
		a.Rewrite(s.At)
		delete(a.Decided.Removed, s.At.String())
	}
}
