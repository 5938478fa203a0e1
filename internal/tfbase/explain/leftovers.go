package explain

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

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
		cause     = "volumes are left on the storage"
		again     = "Apply again once the storage is available: the next apply deletes them."
		continues = "What Proxmox VE has started continues. Apply again: the next apply deletes or names what it leaves behind."
	)
	switch {
	case errors.As(err, &left) && apierrors.IsBrokenRBDList(left):
		return explanation{cause: cause, remedy: brokenRBDListRemedy}, true
	case errors.As(err, &left) && left.Unchecked && errors.Is(left, context.DeadlineExceeded):
		return explanation{cause: "timed out", remedy: continues + " To wait longer, increase the resource's timeouts."}, true
	case errors.As(err, &left) && left.Unchecked:
		return explanation{cause: "it was interrupted", remedy: continues}, true
	case errors.As(err, &left) && left.Held:
		return explanation{cause: cause, remedy: fmt.Sprintf("%s Until then they belong to the temporary VM %d.", again, left.VMID)}, true
	case errors.As(err, &left) && left.Orphaned:
		return explanation{cause: cause, remedy: "Their guest no longer exists. After a destroy, apply again. " +
			"If they remain, or if a creation has left them, delete them with `pvesm free <volume>` on the node. " +
			"A token that cannot list them keeps a destroyed guest in the state until you remove it with `terraform state rm`."}, true
	case errors.As(err, &left) && errors.Is(left, lifecycle.ErrProtected):
		return explanation{cause: cause, remedy: "They are unused disks of the guest. Set protection = false and apply: that deletes them."}, true
	case errors.As(err, &left):
		return explanation{cause: cause, remedy: again + " It only names a volume that it cannot prove to be the same."}, true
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

// WarnOfOrphans names the volumes that are still listed under the VMID of a guest that is gone, if any.
func WarnOfOrphans(diags *diag.Diagnostics, who string, volids []string) {
	if len(volids) == 0 {
		return
	}
	diags.AddWarning("Volumes of a deleted guest are still on the storage", fmt.Sprintf("%s no longer exists, but these volumes still have its VMID. "+
		"The provider cannot prove that they are its own, and leaves them. If nothing needs their data, delete them on the node:\n  pvesm free %s",
		who, strings.Join(volids, "\n  pvesm free ")))
}

// WarnOfForbiddenHolder names the leftovers of a destroyed guest whose VMID no holder can get.
func WarnOfForbiddenHolder(diags *diag.Diagnostics, who string, volids []string) {
	diags.AddWarning("The volumes of a destroyed guest have to be deleted by hand",
		fmt.Sprintf("%s was destroyed, but Proxmox VE did not delete %s. The provider would need a temporary VM with the same VMID for that, which the cluster option "+
			"next-id forbids. Run `pvesm free <volume>` on the node for each volume that still exists.", who, strings.Join(volids, ", ")))
}
