package volumes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// SnapshotChange is an operation that writes to every volume in a snapshot. PVE checks neither who
// owns those volumes nor who uses them now.
type SnapshotChange int

// The operations that write to the volumes in a snapshot.
const (
	SnapshotDeletion SnapshotChange = iota
	SnapshotRollback
)

// CheckSnapshotVolumes returns an error if the change could harm a volume that another guest owns or uses, or if PVE
// would reject the deletion. The result foreign lists the snapshot's volumes that the guest does not own.
func CheckSnapshotVolumes(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, name string, change SnapshotChange) (foreign []string, _ error) {
	volumes, err := c.Guests(config.Kind).SnapshotVolumes(ctx, config.Node, config.VMID, name)
	if err != nil {
		return nil, err
	}
	return checkVolumesOf(ctx, c, config, name, volumes, change)
}

// checkVolumesOf is [CheckSnapshotVolumes] for a caller that has read the snapshot's volumes, and gives them up.
func checkVolumesOf(
	ctx context.Context, c *proxmox.Client, config *guestconfig.Config, name string, volumes []string, change SnapshotChange,
) (foreign []string, _ error) {
	if change == SnapshotDeletion {
		if err := checkTPMSnapshot(ctx, c, config, name, volumes); err != nil {
			return nil, err
		}
	}
	foreign = slices.DeleteFunc(slices.Clone(volumes), func(volid string) bool {
		return !c.View.VolumeOwner(ctx, config.Node, volid).MayBeOtherThan(config.VMID)
	})
	for _, volid := range foreign {
		var inUse *VolumeInUseError
		switch err := checkForeignVolume(ctx, c, config, volid, name, change); {
		case errors.As(err, &inUse):
			return nil, fmt.Errorf("the snapshot %q includes a volume of another guest: %w. Nothing was changed. Detach the volume from that guest first", name, err)
		case err != nil:
			return nil, fmt.Errorf("the snapshot %q includes %s: %w", name, volid, err)
		}
	}
	// This scan comes last, because it reuses what those above have read.
	uses, err := c.View.ForeignUses(ctx, config.VMID)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(uses, func(use proxmox.ForeignUse) bool { return slices.Contains(volumes, use.Volume) }); i >= 0 {
		return nil, fmt.Errorf("the snapshot %q includes a volume of another guest: %s. Nothing was changed. Detach the volume from that guest first", name, uses[i])
	}
	return foreign, nil
}

// checkForeignVolume checks a volume in a guest's snapshot that the guest does not own. A rollback is allowed only if
// a holder VM owns the volume and the guest still has it attached. Deleting the snapshot leaves the volume's data as
// it is, so for a deletion either of these two conditions suffices.
func checkForeignVolume(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, volid, name string, change SnapshotChange) error {
	attached := slices.Contains(slices.Collect(maps.Values(config.Volumes())), volid)
	v, err := LookUpVolume(ctx, c, volid)
	if err == nil {
		if err := checkUsers(ctx, c, v, config.VMID, false); err != nil || change == SnapshotDeletion {
			return err
		}
		if attached {
			return v.checkSnapshotName(config, name)
		}
		return errors.New("the guest no longer has that volume, and a rollback would erase what was written to it since. Attach the volume to the guest " +
			"again first, or roll back to another snapshot")
	}
	if attached && change == SnapshotDeletion {
		users, err := attachedGuests(ctx, c, config.Node, volid, config.VMID)
		if len(users) > 0 {
			return &VolumeInUseError{Volume: volid, Users: users}
		}
		if proxmox.IsUncheckedVMs(err) {
			return nil // Otherwise any node that is down would block the destroy of the VM that uses the volume.
		}
		return err
	}
	if isNotHeld(c, volid, err) {
		return fmt.Errorf("it belongs to %s and is not a proxmox_volume, so the provider does not change it. If that is intended, do it in Proxmox VE", c.View.VolumeOwner(ctx, config.Node, volid))
	}
	return err
}
