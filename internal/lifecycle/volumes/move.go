package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// A volume moves through its holder VM, because a copy belongs to the VM that it is made through. So no guest may write
// to it meanwhile. The holder's notes record the move before it begins. Until they say that it is done, the source is
// the volume, also while PVE has the copy in its slot: no later run could tell whether that copy is whole and current.
//
// The VM that uses the volume keeps the source's ID until its own update. It can start with that until the source is deleted.

// MoveUsers returns the VMs that have a volume attached. It fails unless the volume can move: each of them must be a
// stopped, managed VM, and no snapshot may include the volume.
func MoveUsers(ctx context.Context, c *proxmox.Client, v HeldVolume) ([]VolumeUser, error) {
	users, err := VolumeUsers(ctx, c, v)
	if err != nil {
		return nil, err
	}
	for _, user := range users {
		if err := checkAllowsMove(ctx, c, v, user); err != nil {
			return nil, err
		}
	}
	snapshots, err := c.VMs.SnapshotsByVolume(ctx, v.Holder.Node, v.Holder.VMID)
	if err != nil {
		return nil, err
	}
	return users, checkHasNoSnapshots(v, VolumeUser{Guest: v.Holder, Name: v.config.Name(), Snapshots: snapshots[v.ID()]})
}

func checkAllowsMove(ctx context.Context, c *proxmox.Client, v HeldVolume, user VolumeUser) error {
	if err := checkHasNoSnapshots(v, user); err != nil {
		return err
	}
	inUse := &VolumeInUseError{Volume: v.ID(), Users: []VolumeUser{user}}
	if user.Guest.UID == "" || user.Guest.GuestKind() != guestconfig.KindVM {
		return fmt.Errorf("%w, which would lose it, because only a proxmox_vm follows its new ID. Detach the volume from that guest first", inUse)
	}
	switch status, err := c.VMs.Status(ctx, user.Guest.Node, user.Guest.VMID); {
	case err != nil:
		return err
	case status.Running(), status.Lock == "suspended":
		return fmt.Errorf("%w, which is not shut down, so the copy would lack what it writes. First apply power = \"stopped\" for that VM, without the move. "+
			"The apply that moves the volume can start the VM again", inUse)
	case status.Lock != "":
		return fmt.Errorf("%w, which is locked (%s) and so cannot follow its new ID. Wait until the lock is gone", inUse, status.Lock)
	}
	return nil
}

func checkHasNoSnapshots(v HeldVolume, user VolumeUser) error {
	if len(user.Snapshots) == 0 {
		return nil
	}
	user.Slot = ""
	return fmt.Errorf("%w, and snapshots do not move with a volume. Delete them in a separate apply first", &VolumeInUseError{Volume: v.ID(), Users: []VolumeUser{user}})
}

// MoveVolume copies a volume to a storage, in a format that may be "", and returns it with its new ID. The source is then
// among its [HeldVolume.OldCopies]: call [DeleteSource] next. After an error, the source is still the volume.
func MoveVolume(ctx context.Context, c *proxmox.Client, v HeldVolume, storage, format string) (HeldVolume, error) {
	defer c.View.DropDisks(storage)
	users, err := MoveUsers(ctx, c, v)
	if err != nil {
		return v, err
	}
	starts, err := lastStarts(ctx, c, guestsOf(users))
	if err != nil {
		return v, err
	}
	err = changeVolume(ctx, c, v, func(config *guestconfig.Config, now HeldVolume) (proxmox.ConfigUpdate, error) {
		return moveUpdate(config, config.Description(), records.Move{Slot: now.Slot, Source: config.Get(now.Slot)})
	})
	if err == nil {
		err = lifecycle.MoveKeepingSource(ctx, c, v.Holder, v.Slot, v.ID(), storage, format)
	}
	if err == nil {
		err = checkUnwritten(ctx, c, v, starts)
	}
	if err != nil {
		if ctx.Err() == nil {
			_, left := UndoMove(proxmox.Recovering(ctx), c, v)
			err = errors.Join(err, left)
		}
		return v, fmt.Errorf("%w. The volume is still %s", err, v.ID())
	}
	if len(users) == 0 {
		starts = v.move.Starts // A VM may still have the source of an earlier move.
	}
	moved, err := acceptCopy(ctx, c, v, storage, format, starts)
	moved.sourceUsers = guestsOf(users)
	return moved, err
}

// checkUnwritten returns an error if a guest may have written to a volume since [lastStarts] returned the argument starts.
// Its scan is also the one on which the source is deleted.
func checkUnwritten(ctx context.Context, c *proxmox.Client, v HeldVolume, starts string) error {
	users, err := MoveUsers(c.View.ForDeletion(ctx), c, v)
	if err != nil {
		return err
	}
	now, err := lastStarts(ctx, c, guestsOf(users))
	if err == nil && now != starts {
		return errors.New("the VM that uses it was started during the copy, which may lack what it wrote. Keep the VM stopped, and apply again")
	}
	return err
}

// acceptCopy records that the copy in the slot of a volume is the volume from now on.
func acceptCopy(ctx context.Context, c *proxmox.Client, v HeldVolume, storage, format, starts string) (HeldVolume, error) {
	_, err := lifecycle.Configure(ctx, c, v.Holder, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		copied, move := config.Disks()[v.Slot], records.MovesIn(config.Description())[v.Slot]
		hasFormat := format == "" || copied.VolumeFormat() == format
		if copied.Storage() != storage || !hasFormat || codec.VolumeIn(move.Source) != v.ID() {
			return proxmox.ConfigUpdate{}, fmt.Errorf("the task succeeded, but %s has %q in %s, which is not the requested copy", v.Holder, copied.Volume, v.Slot)
		}
		if err := lifecycle.CheckVolumesExist(ctx, c, config, v.Slot); err != nil {
			return proxmox.ConfigUpdate{}, err
		}
		move.IsDone, move.Starts = true, starts
		// A later volume may get the source's ID, without the snapshots that were left in the source.
		notes := records.WithSnapshots(config.Description(), records.Snapshots{}, func(volid string) bool { return volid == v.ID() })
		return moveUpdate(config, notes, move)
	})
	if err != nil {
		return v, err
	}
	v.Former = append(slices.Clone(v.Former), v.ID())
	return readAgain(ctx, c, v)
}

// DeleteSource deletes the source of the volume that [MoveVolume] has returned, unless a VM has started with it meanwhile.
// It leaves the holder VM unprotected: call [SecureVolume] next.
func DeleteSource(ctx context.Context, c *proxmox.Client, moved HeldVolume, source string) error {
	defer c.View.DropDisks(codec.Disk{Volume: source}.Storage())
	if _, err := setProtection(ctx, c, moved.Holder, false); err != nil {
		return err
	}
	if err := checkNotStarted(ctx, c, moved, moved.sourceUsers); err != nil {
		return err
	}
	return lifecycle.DeleteVolumes(ctx, c, moved.Holder, nil, proxmox.AsUnused(source))
}

// UndoMove deletes the copy of a move that is not done, puts the source back into its slot, and returns the volume.
func UndoMove(ctx context.Context, c *proxmox.Client, v HeldVolume) (HeldVolume, error) {
	v, err := readAgain(ctx, c, v)
	if err != nil || !v.IsMoving() {
		return v, err
	}
	if err = putSourceBack(ctx, c, v); errors.Is(err, errHasCopy) {
		if err = deleteCopy(ctx, c, v); err == nil {
			err = putSourceBack(ctx, c, v)
		}
	}
	if err != nil {
		return v, fmt.Errorf("cannot undo its unfinished move: %w", err)
	}
	return readAgain(ctx, c, v)
}

var errHasCopy = errors.New("the copy is still in the volume's slot")

// putSourceBack removes the record of a move. It returns [errHasCopy] while the slot has a copy, also if the task of a
// killed run has ended only now.
func putSourceBack(ctx context.Context, c *proxmox.Client, v HeldVolume) error {
	return changeVolume(ctx, c, v, func(config *guestconfig.Config, now HeldVolume) (proxmox.ConfigUpdate, error) {
		if now.unprovenCopy() != "" {
			return proxmox.ConfigUpdate{}, errHasCopy
		}
		update, err := moveUpdate(config, config.Description(), records.Move{Slot: now.Slot})
		if config.Get(now.Slot) == "" {
			update.Set[now.Slot], update.Set["protection"] = now.move.Source, "1"
		}
		return update, err
	})
}

// deleteCopy deletes the copy of a move that is not done, unless a guest uses it or the source is missing.
func deleteCopy(ctx context.Context, c *proxmox.Client, v HeldVolume) error {
	v, err := readAgain(ctx, c, v)
	if err != nil || v.unprovenCopy() == "" {
		return err
	}
	copied := v
	copied.Disk = codec.Disk{Volume: v.unprovenCopy()}
	defer c.View.DropDisks(copied.Disk.Storage())
	users, err := VolumeUsers(c.View.ForDeletion(ctx), c, copied)
	if err == nil && len(users) > 0 {
		err = fmt.Errorf("the copy %w. Detach it there. Or, to keep the copy, remove the unused disk %s from %s", &VolumeInUseError{Volume: copied.ID(), Users: users}, v.ID(), v.Holder)
	}
	if err == nil {
		err = CheckVolumeExists(ctx, c, v)
	}
	if err == nil {
		_, err = setProtection(ctx, c, v.Holder, false)
	}
	if err != nil {
		return err
	}
	if err = lifecycle.DeleteVolumes(ctx, c, v.Holder, nil, lifecycle.DeletionsIn(v.config, v.Slot)); err != nil {
		_, again := setProtection(ctx, c, v.Holder, true)
		return errors.Join(err, again)
	}
	return nil
}

// moveUpdate returns the update that writes notes with the record of a move into a holder VM.
func moveUpdate(config *guestconfig.Config, notes string, move records.Move) (proxmox.ConfigUpdate, error) {
	marker, _ := config.Marker()
	description, err := records.JoinDescription(records.WithMove(notes, move), marker)
	return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
}

// readAgain returns the volume that is now in the slot of v.
func readAgain(ctx context.Context, c *proxmox.Client, v HeldVolume) (HeldVolume, error) {
	own, err := c.Gate.Own(ctx, v.Holder)
	if err != nil {
		return v, err
	}
	for _, now := range OwnDisks(own.Config()) {
		if now.Slot == v.Slot {
			now.Former = v.Former
			return now, nil
		}
	}
	return v, fmt.Errorf("%s, the helper VM that owned volume %s, no longer has it", v.Holder, v.ID())
}

// IsMoving reports whether a move of the volume has begun, and is neither done nor undone.
func (v HeldVolume) IsMoving() bool { return v.move.Source != "" && !v.move.IsDone }

// unprovenCopy returns the ID of the copy that an unfinished move has put into the volume's slot, or "".
func (v HeldVolume) unprovenCopy() string {
	if inSlot := codec.VolumeIn(v.config.Get(v.Slot)); inSlot != v.ID() {
		return inSlot
	}
	return ""
}

// disksWithSources returns a holder VM's disks by slot, with the sources of unfinished moves in place of their copies.
func disksWithSources(config *guestconfig.Config, moves map[string]records.Move) map[string]codec.Disk {
	disks := config.Disks()
	for slot, move := range moves {
		source, err := codec.ParseDisk(move.Source)
		if err == nil && !move.IsDone && len(lifecycle.UnusedSlotsOf(source.Volume)(config)) > 0 {
			disks[slot] = source
		}
	}
	return disks
}
