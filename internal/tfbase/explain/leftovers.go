package explain

import (
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// leftovers explains volumes that should have been deleted.
func leftovers(err error) (explanation, bool) {
	var (
		left     *lifecycle.LeftoverError
		unproven *lifecycle.UnprovenLeftoverError
		inTheWay *lifecycle.VolumeInTheWayError
	)
	const (
		cause = "volumes are left on the storage"
		again = "Apply again once the storage is available: the next apply deletes them."
	)
	switch {
	case errors.As(err, &left) && apierrors.IsBrokenRBDList(left):
		return explanation{cause: cause, remedy: brokenRBDListRemedy}, true
	case errors.As(err, &left) && left.Held:
		return explanation{cause: cause, remedy: fmt.Sprintf("%s Until then they belong to the temporary VM %d.", again, left.VMID)}, true
	case errors.As(err, &left) && left.Orphaned:
		return explanation{cause: cause, remedy: "Their guest no longer exists. Apply again; if they remain, delete them with `pvesm free <volume>` on the node. " +
			"A token that cannot list them keeps a destroyed guest in the state until you remove it with `terraform state rm`."}, true
	case errors.As(err, &left) && errors.Is(left, lifecycle.ErrProtected):
		return explanation{cause: cause, remedy: "They are unused disks of the guest. Set protection = false and apply: that deletes them."}, true
	case errors.As(err, &left):
		return explanation{cause: cause, remedy: again}, true
	case errors.As(err, &unproven):
		return explanation{cause: cause, remedy: "Then apply again."}, true
	case errors.As(err, &inTheWay):
		return explanation{
			cause:  "a volume of an earlier guest has its VMID",
			remedy: "The provider deletes only volumes that it can prove are its own. Delete that volume or choose another vmid, and apply again.",
		}, true
	default:
		return explanation{}, false
	}
}
