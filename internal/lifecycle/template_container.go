package lifecycle

import (
	"context"
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// MakeContainerTemplate converts a stopped, managed container to a template, unless it already is
// one.
func MakeContainerTemplate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, progress func(line string)) error {
	// PVE responds before the task ends, and does not return the task's ID.
	await := func() error {
		tasks, err := c.Tasks.List(ctx, guest.Node, proxmox.TaskFilter{VMID: guest.VMID, TypeFilter: "vztemplate"})
		if err == nil && len(tasks) > 0 {
			_, err = c.Tasks.Wait(ctx, tasks[0].UPID, proxmox.WaitOptions{Progress: progress})
		}
		return err
	}
	asked := false
	_, failed := perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		if own.Config().Template() {
			return nil
		}
		volumes, err := c.Gate.OwnVolumes(ctx, own, slices.Sorted(maps.Keys(own.Config().Volumes()))...)
		if err != nil {
			return err
		}
		asked = true
		return c.Containers.ConvertToTemplate(ctx, volumes)
	})
	if !asked {
		return failed
	}
	// Despite an error, the task of a lost response or a killed run may have converted it.
	failed = errors.Join(failed, await())
	own, err := c.Gate.Own(ctx, guest)
	switch {
	case err == nil && own.Config().Template():
		return nil
	case err == nil && failed == nil:
		return errors.New("the conversion task ended, but the container is not a template")
	}
	return errors.Join(failed, err)
}
