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

// A VM's snapshots stay inside a held volume when the VM is destroyed, and no API call lists them.
// A qcow2 file accepts the same name again, and a rollback then applies the older snapshot. So the
// holder's notes have a [records.Snapshots] for each VM with snapshots in a volume.

// snapshotRecords returns what the holder's notes record of the snapshots in the volume.
func (v HeldVolume) snapshotRecords() []records.Snapshots {
	return records.SnapshotsIn(v.config.Description(), v.ID())
}

// recordedSnapshots returns the names that are recorded for the VM with that UID.
func (v HeldVolume) recordedSnapshots(uid string) (names []string) {
	for _, r := range v.snapshotRecords() {
		if r.UID == uid {
			names = append(names, r.Names...)
		}
	}
	return names
}

// checkSnapshotName returns an error if the volume may contain a snapshot with that name of a VM
// other than user.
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

// recordChange is what an operation does to a VM's recorded names. It leaves the others, which may
// be those of snapshots that are being taken at the same time.
type recordChange struct {
	// adds is a snapshot that is about to be taken, and drops one that may no longer exist. They may be "".
	adds, drops string
	// dropsAll is set if the VM is being destroyed, and so gets no further snapshot.
	dropsAll bool
}

// apply returns the names to record, which include those of the existing snapshots.
func (r recordChange) apply(recorded, existing []string) []string {
	kept := slices.DeleteFunc(recorded, func(name string) bool { return r.dropsAll || name == r.drops })
	names := slices.DeleteFunc(slices.Concat(kept, existing, []string{r.adds}), func(name string) bool { return name == "" })
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// recordSnapshots changes the names that are recorded for the VM with that UID.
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

// isNotHeld reports whether an error of [LookUpVolume] proves that the volume has no holder that the
// provider manages.
func isNotHeld(c *proxmox.Client, volid string, err error) bool {
	return errors.Is(err, ErrNotHeld) || proxmox.HasOwnership(err, proxmox.Gone) || !c.VMIDRange().Contains(codec.VolumeOwner(volid))
}

// heldAmong returns the held volumes among those that a guest refers to. After an error it still
// returns those whose holders it could read.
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

// recordSnapshotsOf records in each holder which of a guest's snapshots include its volume, and the
// change.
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

// updateSnapshotRecords is like recordSnapshotsOf, but reads the holders first.
func updateSnapshotRecords(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, volids []string, change recordChange) error {
	held, unread := heldAmong(ctx, c, config.VMID, volids)
	return errors.Join(unread, recordSnapshotsOf(ctx, c, config, held, change))
}
