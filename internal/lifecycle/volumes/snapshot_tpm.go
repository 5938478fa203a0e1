package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// ErrNewestTPMSnapshot reports that PVE deletes a snapshot only once its VM is stopped or has a newer snapshot.
var ErrNewestTPMSnapshot = errors.New("it cannot be deleted while the VM is running")

// checkTPMSnapshot returns an error if PVE would reject a snapshot's deletion because it is the newest snapshot of a
// running VM, and includes the VM's TPM state as a volume chain. volumes are the volumes in the snapshot. If
// something cannot be read, the check is left to PVE, which runs it before it changes anything.
func checkTPMSnapshot(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, name string, volumes []string) error {
	tpm := codec.Disk{Volume: codec.VolumeIn(config.Get("tpmstate0"))}
	if config.Get("parent") != name || !slices.Contains(volumes, tpm.Volume) || tpm.VolumeFormat() != "qcow2" {
		return nil
	}
	if storage, _, _ := c.View.StorageConfig(ctx, tpm.Storage()); !bool(storage.VolumeChains) && !tpm.IsQcow2OnBlockDevice() {
		return nil
	}
	if a, _ := c.Activity(ctx, proxmox.Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}); a.Power != proxmox.StatusRunning {
		return nil
	}
	return fmt.Errorf("%w. Shut the VM down in Proxmox VE (`qm shutdown %d`), and run the command again. "+
		"Or keep the snapshot in the configuration for one more apply, with power = \"stopped\" for the VM. "+
		"If a snapshot of another name replaces it, set create_before_destroy instead. "+
		"Proxmox VE does not delete the newest snapshot of a running VM whose TPM state (%s) is on a storage with snapshot-as-volume-chain", ErrNewestTPMSnapshot, config.VMID, tpm.Volume)
}
