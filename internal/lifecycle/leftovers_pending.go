package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A PVE task keeps running after an apply has timed out or was interrupted. The volumes that the task was to delete are
// then reported as leftover volumes, although the guest still has them attached until the task deletes them.

// volumeTasks are the types of the tasks that remove a volume from a guest and delete it.
var volumeTasks = []string{proxmox.MoveTask(guestconfig.KindVM), proxmox.MoveTask(guestconfig.KindContainer), "qmconfig"}

// AwaitVolumeTasks waits for the guest's running tasks that may delete a volume, as far as the token can see them. It
// ignores whether they succeed, and returns the guest's configuration afterwards.
func AwaitVolumeTasks(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (*guestconfig.Config, error) {
	own, err := c.Gate.Own(ctx, guest)
	if err != nil {
		return nil, err
	}
	tasks, err := c.Tasks.List(ctx, own.Node(), proxmox.TaskFilter{Source: proxmox.TasksActive})
	if err != nil {
		return nil, err
	}
	for _, task := range tasks {
		if !task.Running || !slices.Contains(volumeTasks, task.UPID.Type) || !task.UPID.Involves(guest.VMID) {
			continue
		}
		if _, err := c.Tasks.Wait(ctx, task.UPID, proxmox.WaitOptions{}); err != nil && !errors.As(err, new(*apierrors.TaskError)) {
			return nil, err
		}
	}
	own, err = c.Gate.Own(ctx, guest) // A task may also have ended between the first read and the list.
	return own.Config(), err
}

// wasInterrupted reports whether the context ended while PVE was working on a request.
func wasInterrupted(ctx context.Context, err error) bool {
	return ctx.Err() != nil && apierrors.IsLostResponse(err)
}

// KeepPendingVolumes adds the disks that were pending before a snapshot rollback to the guest as unused volumes. PVE
// does that for attached disks, but drops pending changes without regard to their volumes.
func KeepPendingVolumes(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, before *guestconfig.Config) error {
	var volids []string
	for _, slot := range before.PendingKeys() {
		disk := codec.Disk{Volume: codec.VolumeIn(before.Pending[slot])}
		isNew := disk.Volume != codec.VolumeIn(before.Get(slot)) && codec.VolumeOwner(disk.Volume) == guest.VMID
		if isNew && !disk.IsCloudInit() {
			volids = append(volids, disk.Volume)
		}
	}
	if len(volids) == 0 {
		return nil
	}
	if err := addUnused(ctx, c, guest, nil, volids); err != nil {
		return fmt.Errorf("it was rolled back, but cannot keep %s as unused disks: %w", strings.Join(volids, ", "), err)
	}
	return nil
}
