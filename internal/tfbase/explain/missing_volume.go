package explain

import (
	"errors"

	"terraform-provider-proxmox/internal/lifecycle"
)

// MissingVolumeRemedy is the way out for a guest that refers to a volume that does not exist. blocked names the
// changes that cannot be applied until then.
func MissingVolumeRemedy(blocked string) string {
	return "restore what is missing, or detach a missing data disk in Proxmox VE and remove its unused disk, " +
		"or replace the guest with -replace, which also deletes its other disks. " +
		"If the replacement is refused until another change is applied, apply that change without " + blocked + " first. " +
		`For a system disk and for LVM, see "If a volume is missing" in the guide "Troubleshooting"`
}

// missingVolume explains a failed change of a volume that its storage does not list. A storage of files
// also omits a volume that it cannot read.
func missingVolume(err error) (explanation, bool) {
	lost, isLost := errors.AsType[*lifecycle.MissingVolumeError](err)
	if !isLost {
		return explanation{}, false
	}
	return explanation{
		cause: "its storage does not list the volume in " + lost.Slot,
		remedy: "Check that the storage is mounted and readable. If " + lost.Volume + " is lost, " +
			MissingVolumeRemedy("the changes to "+lost.Slot) + ".",
	}, true
}

// unseenVolume explains a change that has not found a volume which the guest's configuration names.
func unseenVolume(err error) (explanation, bool) {
	if _, ok := errors.AsType[*lifecycle.UnseenVolumeError](err); !ok {
		return explanation{}, false
	}
	return explanation{
		cause:  "the node does not see the volume",
		remedy: "Check that the storage is mounted on the node, and apply again. On NFS, a new volume can take longer to appear than the minute that the provider waits.",
	}, true
}
