package explain

import (
	"errors"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// foreignVolume explains that a volume belongs to another guest or cannot be imported.
func foreignVolume(err error) (explanation, bool) {
	source, ok := errors.AsType[*lifecycle.ImportSourceError](err)
	switch {
	case errors.As(err, new(*proxmox.ForeignVolumeError)):
		return explanation{
			cause:  "a volume belongs to another guest",
			remedy: "The volume was not changed. Change it through the guest that owns it, or reassign it to this guest in Proxmox VE (Reassign Owner).",
		}, true
	case ok:
		return explanation{cause: "the source of import_from cannot be copied", remedy: source.Remedy}, true
	}
	return explanation{}, false
}
