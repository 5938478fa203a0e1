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

// A task outlasts a run that times out or is interrupted. The volumes that it was to delete are then
// reported as leftovers, although the guest has them attached until the task gets to them.

// volumeTasks are the types of the tasks that take a volume from a guest and delete it.
var volumeTasks = []string{"qmmove", "move_volume", "qmconfig"}

// runningVolumeTasks returns those that are running for a guest, as far as the token sees them.
func runningVolumeTasks(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (upids []codec.UPID, _ error) {
	tasks, err := c.Tasks.List(ctx, guest.Node, proxmox.TaskFilter{Source: proxmox.TasksActive, VMID: guest.VMID})
	for _, task := range tasks {
		if task.Running && slices.Contains(volumeTasks, task.UPID.Type) {
			upids = append(upids, task.UPID)
		}
	}
	return upids, err
}

// awaitVolumeTasks waits for the running tasks, whatever their result.
func awaitVolumeTasks(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	upids, err := runningVolumeTasks(ctx, c, guest)
	if err != nil {
		return err
	}
	for _, upid := range upids {
		var failed *apierrors.TaskError
		if _, err := c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{}); err != nil && !errors.As(err, &failed) {
			return err
		}
	}
	return nil
}

// Reattached returns those of a guest's leftovers that it has attached while no task is about to delete
// them, which makes them leftovers no more. It returns none if that cannot be read.
func Reattached(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, volids []string) []string {
	if upids, err := runningVolumeTasks(ctx, c, guest); err != nil || len(upids) > 0 {
		return nil
	}
	s, err := c.Gate.Observe(ctx, guest) // A task may have ended since the caller's read.
	if err != nil {
		return nil
	}
	attached := referencesOf(s.Config()).attached
	return slices.DeleteFunc(slices.Clone(volids), func(volid string) bool { return !attached[keyOf(volid)] })
}

// isCutOff reports whether the context ended while PVE was working on a request.
func isCutOff(ctx context.Context, err error) bool {
	return ctx.Err() != nil && apierrors.IsLostResponse(err)
}

// KeepPendingVolumes adds the disks that were pending before a rollback as unused ones. PVE does that
// for attached disks, but drops pending changes without regard to their volumes.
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
