package explain

import (
	"errors"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// storageFailure explains errors of a storage that is slow, dead, inactive or lacks its pool or a feature.
func storageFailure(err error) (explanation, bool) {
	switch {
	case errors.As(err, new(*lifecycle.ResizeTimeoutError)):
		return explanation{cause: "a resize keeps timing out on the node", remedy: ResizeTimeoutRemedy}, true
	case apierrors.IsStorageTimeout(err), apierrors.IsStorageDead(err):
		return explanation{
			cause: "the storage did not respond in time",
			remedy: "Check it on the node with `pvesm status`, and apply again once it responds. The node may also be waiting for another " +
				"of its storages, or be overloaded. If it was creating a large qcow2 file, set the storage's preallocation = \"off\".",
		}, true
	case apierrors.IsStorageDisabled(err):
		return explanation{cause: "the storage is disabled", remedy: "Enable it under Datacenter, Storage, or with `pvesm set <storage> --disable 0`."}, true
	case apierrors.IsStorageInactive(err):
		return explanation{
			cause:  "the storage is offline",
			remedy: "Check the storage's server or mount, and the node's connection to it. `pvesm status` on the node shows when it is active again.",
		}, true
	case apierrors.IsUploadNotBuffered(err):
		return explanation{
			cause: "the node cannot write the upload to /var/tmp",
			remedy: "Free space in /var/tmp on the node, and apply again; `df -h /var/tmp` shows how much is left. Proxmox VE keeps the whole file there " +
				"before it copies it to the storage. An upload for another node also passes through /var/tmp on the endpoint's node.",
		}, true
	case apierrors.IsBrokenRBDList(err):
		return explanation{cause: "Ceph cannot list the storage's images", remedy: brokenRBDListRemedy}, true
	case errors.As(err, new(*volumes.HostPathError)):
		return explanation{
			cause:  "it has a bind mount or a host device",
			remedy: "Proxmox VE takes no snapshot of such a guest. Remove that mount point or disk first, or back up the guest instead.",
		}, true
	case apierrors.IsSnapshotUnsupported(err):
		return explanation{cause: "its storage does not support snapshots", remedy: NoSnapshotsRemedy}, true
	case apierrors.IsNoLogicalVolume(err):
		return explanation{
			cause:  "the logical volume does not exist",
			remedy: "Check its name on the node with `lvs`. A storage's thin pool must exist first: create it with `lvcreate --thinpool`, or under Disks > LVM-Thin.",
		}, true
	}
	return explanation{}, false
}

// ResizeTimeoutRemedy is the way out of a [lifecycle.ResizeTimeoutError].
const ResizeTimeoutRemedy = "Apply again once the storage is less busy. Before libpve-storage-perl 9.1.11, a qcow2 file has ten seconds to grow and to preallocate its metadata. " +
	`For such a file, update the node, or set the storage's preallocation = "off" (` + "`pvesm set <storage> --preallocation off`" + `). ` +
	`A disk that is created with format = "raw" preallocates nothing either.`

// NoSnapshotsRemedy is the way out for a guest of which PVE cannot take a snapshot.
const NoSnapshotsRemedy = "All of its volumes must be on a storage with snapshots, such as LVM-thin, ZFS or Ceph, or be files in the format qcow2. " +
	"Move them there, or back up the guest instead."

const brokenRBDListRemedy = "One half-removed image makes every listing of its pool fail. Unless its removal is still running, finish it on a node with " +
	"`rbd rm <pool>/<image>`, and apply again; `rbd ls -l <pool>` reports the image that it cannot open. " +
	"The listing also fails if the storage's pool or namespace does not exist."
