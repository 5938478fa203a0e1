package lifecycle

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// MissingVolumesOn returns a guest's own volumes on the given storages that are proven not to exist.
// It passes over the cloud-init drive, which has a name of its own and which a start recreates.
func MissingVolumesOn(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, storages []string) []string {
	return missingVolumes(ctx, c, config, slices.DeleteFunc(referencesOf(config).deleted, func(volid string) bool {
		key := keyOf(volid)
		return !slices.Contains(storages, key.storage) || strings.Contains(key.name, "-cloudinit")
	}))
}
