package proxmox

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Usage returns the size of a guest's volume and the space that it uses, which the lists of ZFS and RBD omit. The
// latter is 0 if the storage does not report it.
func (s *StorageService) Usage(ctx context.Context, node, volid string) (size, used codec.Size, _ error) {
	var volume Volume
	err := s.c.get(ctx, at("nodes", node, "storage", codec.Disk{Volume: volid}.Storage(), "content", volid), nil, &volume)
	return codec.Size(volume.Size), codec.Size(volume.Used), err
}
