package lifecycle

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// MissingVolumesOn returns a guest's own volumes on the given storages that provably do not exist. It skips the
// cloud-init drive, which has a name of its own and which PVE recreates when the VM starts.
func MissingVolumesOn(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, storages []string) []string {
	return missingVolumes(ctx, c, config, slices.DeleteFunc(referencesOf(config).deleted, func(volid string) bool {
		key := keyOf(volid)
		return !slices.Contains(storages, key.storage) || strings.Contains(key.name, "-cloudinit")
	}))
}

// MissingVolumeError reports that a change to a volume has failed, and that its storage does not list the volume.
type MissingVolumeError struct {
	Slot, Volume string
	Err          error
}

func (e *MissingVolumeError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *MissingVolumeError) Unwrap() error { return e.Err }

// Listing is what a storage's volume list shows about one volume. It is the zero value if the token cannot see the
// list.
type Listing struct {
	IsMissing bool
	// Size is 0 if the storage does not report the volume's size.
	Size codec.Size
	// CTime is 0 if the storage does not report the volume's ctime.
	CTime int64
}

// LookUpVolume finds one of a guest's volumes in the volume list of its storage on the guest's node.
func LookUpVolume(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, volid string) (Listing, error) {
	return listVolumes(ctx, c, guest, keyOf(volid).storage).lookUp(volid)
}

// volumeList is a storage's list of a guest's volumes.
type volumeList struct {
	volumes    []proxmox.Volume
	isComplete bool
	err        error
}

func listVolumes(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, storage string) *volumeList {
	t := NewVolumeTracker(c, guest)
	t.hadErrors = true // This makes the tracker verify that an empty list is complete.
	listed, complete, err := t.list(ctx, storage)
	return &volumeList{listed, complete, err}
}

func (l *volumeList) lookUp(volid string) (Listing, error) {
	if l.err != nil && !apierrors.IsNotFound(l.err) {
		return Listing{}, l.err
	}
	for _, volume := range l.volumes {
		if keyOf(volume.VolID) == keyOf(volid) {
			return Listing{Size: codec.Size(volume.Size), CTime: int64(volume.CTime)}, nil
		}
	}
	return Listing{IsMissing: l.isComplete}, nil
}
