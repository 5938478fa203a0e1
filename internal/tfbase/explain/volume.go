package explain

import (
	"errors"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// foreignVolume explains that a volume belongs to another guest or cannot be imported.
func foreignVolume(err error) (explanation, bool) {
	var foreign *proxmox.ForeignVolumeError
	var source *lifecycle.ImportSourceError
	switch {
	case errors.As(err, &foreign):
		return explanation{
			cause:  "a volume belongs to another guest",
			remedy: "The volume was not changed. Change it through the guest that owns it, or reassign it to this guest in Proxmox VE (Reassign Owner).",
		}, true
	case errors.As(err, &source):
		return explanation{cause: "the source of import_from cannot be copied", remedy: source.Remedy}, true
	}
	return explanation{}, false
}
