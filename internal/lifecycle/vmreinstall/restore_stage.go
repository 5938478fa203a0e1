package vmreinstall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// A restore of an existing VM is a reinstall whose source is a backup. PVE's own restore over a VM frees its disks
// before it has read the backup. So the backup is restored to a temporary VM, which takes the place of the temporary
// clone of a template, and whose disks are staged and swapped in like any others.

// RestoreCopy restores a backup to the temporary VM of a guest, and returns it as [CopyTemplate] does. [RecordCopy] must
// have run before.
func RestoreCopy(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, spec lifecycle.RestoreSpec) (lifecycle.Created, error) {
	spec.Kind, spec.Node, spec.IsTemporary = guestconfig.KindVM, guest.Node, true
	spec.Name, spec.UID = records.TemplateCopyName(guest.VMID), records.TemplateCopyUID(guest.UID)
	spec.Description = fmt.Sprintf("A temporary copy of a backup from which VM %d is restored. The next apply or destroy of that VM deletes it.", guest.VMID)
	created, err := lifecycle.Restore(ctx, c, spec)
	if err != nil {
		return created, err
	}
	_, err = lifecycle.Configure(ctx, c, created.Guest, created.Own, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return withoutOlderVolumes(config), nil
	})
	return created, err
}

// errOlderVolumes keeps a temporary VM from being destroyed. PVE ends a restore by adding each volume that has the new
// VM's VMID as an unused disk, also one that an earlier guest with that VMID has left.
var errOlderVolumes = errors.New("it has unused disks that an earlier guest with its VMID has left. " +
	"Destroy it in Proxmox VE, after reassigning those that you need to another VM")

func mustLackOlderVolumes(config *guestconfig.Config) error {
	if len(config.Unused()) > 0 {
		return errOlderVolumes
	}
	return nil
}

// withoutOlderVolumes returns the update that takes a temporary VM's unused disks out of its configuration. Deleting
// their keys would delete the volumes, but PVE drops a key that names an attached disk.
func withoutOlderVolumes(config *guestconfig.Config) proxmox.ConfigUpdate {
	update := proxmox.ConfigUpdate{Set: map[string]string{}}
	for _, slot := range slices.Sorted(maps.Keys(config.Disks())) {
		if disk := config.Disks()[slot]; disk.Storage() != "" && codec.MayBelongTo(disk.Volume, config.VMID) {
			for unused := range config.Unused() {
				update.Set[unused] = disk.Volume
			}
			break
		}
	}
	return update
}

// StageByReassigning moves the disk in a slot of the temporary VM to a spare slot of the guest, without copying it. It
// does nothing if the guest has a new disk for that slot already. The spare slot is none of those in the argument
// filled, and one in reserved only if no other is free.
func StageByReassigning(ctx context.Context, c *proxmox.Client, temporary, guest proxmox.Guest, slot string, filled, reserved []string) error {
	var volume codec.Disk
	_, err := lifecycle.Configure(ctx, c, temporary, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		volume = config.Disks()[slot]
		return proxmox.ConfigUpdate{Set: map[string]string{slot: asStaged(volume.Volume, slot)}}, nil
	})
	if err != nil {
		return err
	}
	earlier, err := c.Storage.VolumesOf(ctx, guest.Node, volume.Storage(), guestconfig.KindVM, guest.VMID)
	if err != nil {
		return err
	}
	move := reassignment{c: c, from: temporary, to: guest, slot: slot, filled: filled, reserved: reserved}
	err = c.Retry(ctx, func() (again bool, _ error) {
		err := move.try(ctx)
		return apierrors.CanRetryGuardedChange(err), err
	})
	if err != nil && ctx.Err() == nil {
		return errors.Join(err, move.attachStray(ctx, volume.Storage(), earlier))
	}
	return err
}

// reassignment is the move of one disk from the temporary VM to the guest.
type reassignment struct {
	c                *proxmox.Client
	from, to         proxmox.Guest
	slot             string
	filled, reserved []string
}

func (m reassignment) try(ctx context.Context) error {
	if _, err := lifecycle.AwaitVolumeTasks(ctx, m.c, m.from); err != nil { // The response to an earlier attempt may have been lost.
		return err
	}
	target, err := m.c.Gate.Own(ctx, m.to)
	if err != nil || stagedDisks(target.Config())[m.slot] != "" {
		return err
	}
	spare, err := m.spareIn(target.Config())
	if err != nil {
		return err
	}
	source, err := m.c.Gate.Own(ctx, m.from)
	if err != nil {
		return err
	}
	volume, err := m.c.Gate.OwnVolume(ctx, source, m.slot)
	if err != nil {
		return err
	}
	upid, err := m.c.VMs.Reassign(ctx, volume, target, spare)
	if err == nil {
		_, err = m.c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
	}
	return err
}

func (m reassignment) spareIn(config *guestconfig.Config) (string, error) {
	spares := slices.DeleteFunc(reservedLast(SpareSlots(config), m.reserved), func(spare string) bool { return slices.Contains(m.filled, spare) })
	if len(spares) == 0 {
		return "", ErrNoSpareSlot
	}
	return spares[0], nil
}

// attachStray stages the volume of a failed move that is in neither VM, so that it is discarded like the others. PVE
// renames the volume and takes it from its VM before it writes the target. earlier lists the guest's volumes from before.
func (m reassignment) attachStray(ctx context.Context, storage string, earlier []proxmox.Volume) error {
	source, err := m.c.Gate.Own(ctx, m.from)
	if err != nil || source.Config().Get(m.slot) != "" {
		return err
	}
	listed, err := m.c.Storage.VolumesOf(ctx, m.to.Node, storage, guestconfig.KindVM, m.to.VMID)
	if err != nil {
		return err
	}
	_, err = lifecycle.Configure(ctx, m.c, m.to, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		strays := slices.DeleteFunc(slices.Clone(listed), func(v proxmox.Volume) bool {
			return config.RefersTo(v.VolID) || slices.ContainsFunc(earlier, func(e proxmox.Volume) bool { return e.VolID == v.VolID })
		})
		if len(strays) != 1 || stagedDisks(config)[m.slot] != "" {
			return proxmox.ConfigUpdate{}, nil
		}
		spare, err := m.spareIn(config)
		return proxmox.ConfigUpdate{Set: map[string]string{spare: asStaged(strays[0].VolID, m.slot)}}, err
	})
	return err
}

// asStaged returns the drive with which a volume waits in a spare slot for its own. Backups and replication skip it.
func asStaged(volume, slot string) string {
	return volume + ",backup=0,replicate=0,serial=" + records.StagedSerial(slot)
}
