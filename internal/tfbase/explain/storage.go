package explain

import "terraform-provider-proxmox/internal/proxmox/apierrors"

// storageFailure explains errors of a storage that is slow, dead or lacks its pool.
func storageFailure(err error) (explanation, bool) {
	switch {
	case apierrors.IsStorageTimeout(err), apierrors.IsStorageDead(err):
		return explanation{
			cause: "the storage did not respond in time",
			remedy: "Check it on the node with `pvesm status`, and apply again once it responds. The node may also be waiting for another " +
				"of its storages, or be overloaded.",
		}, true
	case apierrors.IsNoLogicalVolume(err):
		return explanation{
			cause:  "the logical volume does not exist",
			remedy: "Check its name on the node with `lvs`. A storage's thin pool must exist first: create it with `lvcreate --thinpool`, or under Disks > LVM-Thin.",
		}, true
	}
	return explanation{}, false
}
