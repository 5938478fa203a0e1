package volumes

import (
	"context"
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// attachedForeign returns the volumes that a guest has attached but does not own.
func attachedForeign(config *guestconfig.Config) []string {
	return slices.DeleteFunc(slices.Collect(maps.Values(config.Volumes())), func(volid string) bool { return !codec.IsForeign(volid, config.VMID) })
}

// CheckSnapshotName returns an error if one of the guest's volumes that a holder VM owns may still contain an earlier
// VM's snapshot with that name. It skips holders that cannot be read, for which [Snapshot] warns.
func CheckSnapshotName(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, name string) error {
	held, _ := heldAmong(ctx, c, config.VMID, attachedForeign(config))
	return checkSnapshotName(held, config, name)
}

func checkSnapshotName(held []HeldVolume, config *guestconfig.Config, name string) (err error) {
	for _, v := range held {
		err = errors.Join(err, v.checkSnapshotName(config, name))
	}
	return err
}

// HeldSnapshots are a VM's snapshots that include a volume owned by a holder VM, whether or not the volume is still
// attached. Destroying the VM would leave these snapshots inside the volume.
type HeldSnapshots struct {
	config *guestconfig.Config
	names  []string
	// volumes are the volumes of holder VMs that contain snapshots of this VM, or that do according to their holder
	// VM's notes.
	volumes []string
}

// FindHeldSnapshots finds the [HeldSnapshots] of a VM. It makes no API call for a VM that has neither a parent
// snapshot nor a volume of another guest.
func FindHeldSnapshots(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (HeldSnapshots, error) {
	s, attached := HeldSnapshots{config: config}, attachedForeign(config)
	if config.Get("parent") == "" && len(attached) == 0 {
		return s, nil
	}
	snapshots, err := c.Guests(config.Kind).SnapshotsByVolume(ctx, config.Node, config.VMID)
	if err != nil {
		return s, err
	}
	marker, _ := config.Marker()
	for _, volid := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(attached, maps.Keys(snapshots))))) {
		held, unread := heldAmong(ctx, c, config.VMID, []string{volid})
		recorded := len(held) > 0 && len(held[0].recordedSnapshots(marker.UID)) > 0
		mayBeHeld := len(held) > 0 || unread != nil
		mayContainSnapshots := mayBeHeld && len(snapshots[volid]) > 0
		if recorded || mayContainSnapshots {
			s.volumes, s.names = append(s.volumes, volid), append(s.names, snapshots[volid]...)
		}
	}
	s.names = slices.Compact(slices.Sorted(slices.Values(s.names)))
	return s, nil
}

// IsEmpty reports whether [HeldSnapshots.Delete] has nothing to do.
func (s HeldSnapshots) IsEmpty() bool { return len(s.volumes) == 0 }

// Delete deletes the snapshots, and records those that remain in the holder VMs' notes.
func (s HeldSnapshots) Delete(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (failed error) {
	for _, name := range s.names {
		_, err := DeleteSnapshot(ctx, c, guest, nil, name, func(proxmox.Snapshot) bool { return true })
		failed = errors.Join(failed, err)
	}
	return errors.Join(failed, updateSnapshotRecords(ctx, c, s.config, s.volumes, recordChange{dropsAll: true}))
}
