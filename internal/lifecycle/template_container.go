package lifecycle

import (
	"context"
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// MakeContainerTemplate turns a stopped, managed container into a template, unless it is one.
func MakeContainerTemplate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, progress func(line string)) error {
	// PVE responds before its task has ended, and does not name the task.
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
		return c.Containers.MakeTemplate(ctx, volumes)
	})
	if !asked {
		return failed
	}
	// The task of a lost response, or of a killed run, may have done it in spite of an error.
	failed = errors.Join(failed, await())
	own, err := c.Gate.Own(ctx, guest)
	switch {
	case err == nil && own.Config().Template():
		return nil
	case err == nil && failed == nil:
		return errors.New("its task has ended, and it is no template")
	}
	return errors.Join(failed, err)
}
