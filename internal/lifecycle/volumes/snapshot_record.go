package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// When a VM is destroyed, its snapshots stay inside the volumes that belong to holder VMs (VMs that exist only to own a
// volume), and no API call lists them. A qcow2 file accepts a second snapshot with the same name, and a rollback then
// applies the older snapshot. So the holder's notes have a [records.Snapshots] line for each VM with snapshots in a
// volume.

// snapshotRecords returns what the holder VM's notes record of the snapshots in the volume.
func (v HeldVolume) snapshotRecords() []records.Snapshots {
	return records.SnapshotsIn(v.config.Description(), v.ID())
}

// recordedSnapshots returns the snapshot names that the holder VM's notes record for the VM with the given UID.
func (v HeldVolume) recordedSnapshots(uid string) (names []string) {
	for _, r := range v.snapshotRecords() {
		if r.UID == uid {
			names = append(names, r.Names...)
		}
	}
	return names
}

// checkSnapshotName returns an error if the volume may contain a snapshot with that name which was taken by a VM other
// than the one in the argument user.
func (v HeldVolume) checkSnapshotName(user *guestconfig.Config, name string) error {
	marker, _ := user.Marker()
	for _, r := range v.snapshotRecords() {
		if r.UID != marker.UID && slices.Contains(r.Names, name) {
			return fmt.Errorf("%[1]s may still contain the snapshot %[2]q of an earlier VM. A second snapshot with that name fails, or a rollback "+
				"to it restores the earlier VM's data. Nothing was changed. Use a snapshot with another name. Or stop the VM, delete the old "+
				"snapshot from the volume on a node (with `qemu-img snapshot -d`, `rbd snap rm`, `zfs destroy` or `lvremove`), and remove %[2]s "+
				"from the line %[3]q in the notes of VM %[4]d", v.ID(), name, r.String(), v.Holder.VMID)
		}
	}
	return nil
}

// recordChange describes how an operation changes the snapshot names that a holder VM's notes record for a VM. All
// other names stay, because they may belong to snapshots that are being taken at the same time.
type recordChange struct {
	// adds is the name of a snapshot that is about to be taken, or "".
	// drops is the name of a snapshot that may no longer exist, or "".
	adds, drops string
	// dropsAll is set if the VM is being destroyed, and so gets no further snapshot.
	dropsAll bool
}

// apply returns the snapshot names to record after the change. They always include the names of the existing
// snapshots.
func (r recordChange) apply(recorded, existing []string) []string {
	kept := slices.DeleteFunc(recorded, func(name string) bool { return r.dropsAll || name == r.drops })
	names := slices.DeleteFunc(slices.Concat(kept, existing, []string{r.adds}), func(name string) bool { return name == "" })
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// recordSnapshots updates the snapshot names that the holder VM's notes record for the VM with the given UID.
func (v HeldVolume) recordSnapshots(ctx context.Context, c *proxmox.Client, uid string, existing []string, change recordChange) error {
	if slices.Equal(v.recordedSnapshots(uid), change.apply(v.recordedSnapshots(uid), existing)) {
		return nil
	}
	return changeVolume(ctx, c, v, func(config *guestconfig.Config, now HeldVolume) (proxmox.ConfigUpdate, error) {
		names := change.apply(now.recordedSnapshots(uid), existing)
		isGone := func(volid string) bool { return config.SlotOf(volid) == "" }
		text := records.WithSnapshots(config.Description(), records.Snapshots{Volume: v.ID(), UID: uid, Names: names}, isGone)
		description, err := records.JoinDescription(text, records.Marker{UID: v.Holder.UID, VMID: config.VMID})
		return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
	})
}

// isNotHeld reports whether an error of [LookUpVolume] proves that the volume has no holder VM that the provider
// manages.
func isNotHeld(c *proxmox.Client, volid string, err error) bool {
	return errors.Is(err, ErrNotHeld) || proxmox.HasOwnership(err, proxmox.Gone) || !c.VMIDRange().Contains(codec.VolumeOwner(volid))
}

// heldAmong returns the volumes among volids that a holder VM owns, ignoring those of the guest vmid itself. After an
// error, it still returns the volumes whose holders it could read.
func heldAmong(ctx context.Context, c *proxmox.Client, vmid int, volids []string) (held []HeldVolume, unread error) {
	for _, volid := range slices.Compact(slices.Sorted(slices.Values(volids))) {
		if !codec.IsForeign(volid, vmid) {
			continue
		}
		switch v, err := LookUpVolume(ctx, c, volid); {
		case err == nil:
			held = append(held, v)
		case !isNotHeld(c, volid, err):
			unread = errors.Join(unread, err)
		}
	}
	return held, unread
}

// recordSnapshotsOf records in the holder VM of each held volume which of a guest's snapshots include the volume, and
// applies the argument change to these names.
func recordSnapshotsOf(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, held []HeldVolume, change recordChange) error {
	if len(held) == 0 {
		return nil
	}
	snapshots, err := c.Guests(config.Kind).SnapshotsByVolume(ctx, config.Node, config.VMID)
	if err != nil {
		return err
	}
	marker, _ := config.Marker()
	for _, v := range held {
		err = errors.Join(err, v.recordSnapshots(ctx, c, marker.UID, snapshots[v.ID()], change))
	}
	return err
}

// updateSnapshotRecords is like recordSnapshotsOf, but reads the holder VMs first.
func updateSnapshotRecords(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, volids []string, change recordChange) error {
	held, unread := heldAmong(ctx, c, config.VMID, volids)
	return errors.Join(unread, recordSnapshotsOf(ctx, c, config, held, change))
}
