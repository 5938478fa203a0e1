package proxmox

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// UsedSpace returns the space that a guest's volume uses, which the lists of ZFS and RBD omit. It is 0 if the
// storage does not report it.
func (s *StorageService) UsedSpace(ctx context.Context, node, volid string) (codec.Size, error) {
	var volume Volume
	err := s.c.get(ctx, at("nodes", node, "storage", codec.Disk{Volume: volid}.Storage(), "content", volid), nil, &volume)
	return codec.Size(volume.Used), err
}
