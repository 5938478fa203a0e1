package lifecycle

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// Migrate moves a guest to another node and waits: a VM that runs goes on running,
// a container is restarted, also where the migration fails. A guest that is there is left alone. storage is for the
// volumes that have to be copied, "" for the one of the same name there. It returns what
// the gate read before.
func Migrate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, target, storage string, o PowerOptions) (*guestconfig.Config, error) {
	restarts := false
	before, err := performIdle(ctx, c, limiter.Site{Node: guest.Node}, guest, own, o.Progress, func(own *proxmox.Owned) error {
		if own.Node() == target {
			return nil
		}
		status, err := c.Guests(guest.GuestKind()).Status(ctx, own.Node(), own.VMID())
		if err != nil {
			return err
		}
		var upid codec.UPID
		if guest.GuestKind() == guestconfig.KindContainer {
			restarts = restarts || status.Running()
			upid, err = c.Containers.Migrate(ctx, own, target, storage, status.Running(), o.ShutdownTimeout)
		} else {
			upid, err = c.VMs.Migrate(ctx, own, target, storage, status.Running())
		}
		if err != nil {
			return err
		}
		defer c.View.Drop(target)
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: o.Progress})
		if err == nil && upid.Type == taskHAMigrate {
			err = awaitMove(ctx, c, guest, target)
		}
		if err != nil {
			return fmt.Errorf("migrate to %s: %w", target, err)
		}
		return nil
	})
	var failed *apierrors.TaskError
	if restarts && errors.As(err, &failed) {
		// PVE starts it again itself, unless the task dies or fails before its first phase.
		if _, stopped := Power(ctx, c, guest, nil, PowerRunning, o); stopped != nil {
			err = errors.Join(err, fmt.Errorf("start it again: %w", stopped))
		}
	}
	return before, err
}
