package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// PVE's move of a volume deletes the source in the same task, before anybody can see that the copy is damaged. So
// when a stopped guest's volume moves to a storage that may drop writes, the provider keeps the source as an unused
// volume, and deletes it once the copy is known to be intact. A run that ends in between keeps both volumes. A VM's image
// file is checked too, because NFS and SMB report a failed write only at a flush, which qemu-img omits. A running VM's
// disk is mirrored instead, and the mirror usually fails if a write fails: see [mirrorNoticesErrors].

// keptSource is the source volume of a move, which is kept until the copy has been checked for damage.
type keptSource struct {
	// slot is the slot to which the volume is attached.
	// device is the slot's property string from before the move.
	slot, device string
	copied       proxmox.Copy
}

// mirrorNoticesErrors reports whether copying a disk of a running VM fails if the target storage drops a write. That
// is not so with cache=unsafe, because QEMU then never waits for the page cache.
func mirrorNoticesErrors(config *guestconfig.Config, slot string) bool {
	return config.Kind == guestconfig.KindVM && !slices.Contains(strings.Split(config.Get(slot), ","), "cache=unsafe")
}

// mustCheckMove reports whether the copy that a move makes on the target storage has to be checked for damage.
func mustCheckMove(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, slot, target string) (bool, error) {
	if !c.View.MayDropWrites(ctx, target) {
		return false, nil
	}
	if mirrorNoticesErrors(config, slot) {
		if status, err := c.VMs.Status(ctx, config.Node, config.VMID); err != nil || status.Running() {
			return false, err
		}
	}
	// PVE refuses to move a volume with snapshots only if it is asked to delete the original. So for such a volume the
	// provider does ask for the deletion, in order that PVE refuses the move.
	snapshots, err := c.Guests(config.Kind).SnapshotsByVolume(ctx, config.Node, config.VMID)
	return len(snapshots[codec.VolumeIn(config.Get(slot))]) == 0, err
}

// mayDeleteSource reports whether the token could delete the source of a move after keeping it. PVE's own move needs no
// privilege on the source's storage, but the deletion of a VM's unused disk does.
func mayDeleteSource(ctx context.Context, c *proxmox.Client, kind guestconfig.Kind, storage string) bool {
	if kind != guestconfig.KindVM {
		return true
	}
	granted, err := c.View.Permissions(ctx)
	return err != nil || granted.Holds("/storage/"+storage, "Datastore.AllocateSpace")
}

// settle deletes the source volume if the copy is intact. Otherwise it attaches the source again and deletes the
// copy. It does nothing if the move has not happened. It continues after an interrupt, because no later run could
// find out whether the copy is damaged.
func (k *keptSource) settle(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	ctx, cancel := withGrace(proxmox.Recovering(ctx))
	defer cancel()
	source := codec.VolumeIn(k.device)
	own, err := c.Gate.Own(ctx, guest)
	if err != nil {
		return fmt.Errorf("the provider could not check the copy, so its source %s is kept: %w", source, err)
	}
	copied := codec.VolumeIn(own.Config().Get(k.slot))
	if copied == source {
		return nil
	}
	damage := c.ProveCopy(ctx, k.copied)
	if damage == nil {
		return k.deleteSource(ctx, c, guest, own)
	}
	isBack := false
	err = withoutProtection(ctx, c, guest, own, func(own *proxmox.Owned) error {
		if err := k.putBack(ctx, c, guest, own, copied); err != nil {
			return err
		}
		isBack = true
		return FreeLeftovers(ctx, c, guest, []string{copied})
	})
	switch {
	case !isBack:
		return fmt.Errorf("%w. Its source is kept as an unused volume, but could not be put back (%w). Before the next apply, stop the guest, "+
			"run `%s` on the node, and delete %s", damage, err, k.putBackCommand(guest), copied)
	case err != nil:
		return fmt.Errorf("%w. The guest keeps %s, but %w", damage, source, err)
	}
	return fmt.Errorf("%w. The copy was deleted, and the guest keeps %s", damage, source)
}

// uncheckedError returns the error for a move whose task is still running when the apply ends. It explains how to
// check the copy by hand.
func (k *keptSource) uncheckedError(guest proxmox.Guest) error {
	return fmt.Errorf("the copy is not checked, so its source stays as an unused volume. When the task has ended, run `pvesm status` on the node. "+
		"If the new storage is full, the copy may be damaged: put the source back with `%s`", k.putBackCommand(guest))
}

func (k *keptSource) putBackCommand(guest proxmox.Guest) string {
	return fmt.Sprintf("%s set %d --%s '%s'", guest.GuestKind().Tool(), guest.VMID, k.slot, k.device)
}

func (k *keptSource) deleteSource(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned) error {
	source := codec.VolumeIn(k.device)
	if err := CheckVolumesExist(ctx, c, own.Config(), k.slot); err != nil {
		return fmt.Errorf("%s is kept because %w", source, err)
	}
	if !mayDeleteSource(ctx, c, guest.GuestKind(), codec.Disk{Volume: source}.Storage()) {
		return nil
	}
	err := deleteDespiteProtection(ctx, c, guest, own, proxmox.AsUnused(source))
	if err != nil && !errors.As(err, new(*LeftoverError)) {
		return &LeftoverError{VMID: guest.VMID, Volumes: []string{source}, Err: err}
	}
	return err
}

// putBack attaches the source volume to its slot again. PVE turns the copy into an unused volume, unless the copy is
// a container's root volume.
func (k *keptSource) putBack(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, copied string) error {
	status, err := c.Guests(guest.GuestKind()).Status(ctx, k.copied.Node, guest.VMID)
	if err != nil {
		return err
	}
	if status.Running() {
		return errors.New("the guest is running on the copy")
	}
	_, err = Configure(ctx, c, guest, own, func(config *guestconfig.Config) (update proxmox.ConfigUpdate, _ error) {
		switch codec.VolumeIn(config.Get(k.slot)) {
		case copied:
			update.Set = map[string]string{k.slot: k.device}
		case codec.VolumeIn(k.device): // An earlier attempt has worked.
		default:
			return update, fmt.Errorf("%s has changed in the meantime", k.slot)
		}
		return update, nil
	})
	return err
}

// HasMovedVolumeLast reports whether the last move of a guest's volume was started with the client's credentials. That
// tells the source that a killed run has kept from one that an operator has kept.
func HasMovedVolumeLast(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (bool, error) {
	tasks, err := c.Tasks.List(ctx, config.Node, proxmox.TaskFilter{VMID: config.VMID, TypeFilter: proxmox.MoveTask(config.Kind), Limit: 1})
	return len(tasks) > 0 && c.Started(tasks[0].UPID), err
}
