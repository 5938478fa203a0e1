package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// A VM that starts with the source of a move writes what the copy lacks. So the move records the latest starts of the
// volume's users, and the copy is current only while they are the same.

// ErrStartedWithSource means that the source of a move may have data that the copy lacks.
var ErrStartedWithSource = errors.New("the VM that uses it was started after the copy")

func guestsOf(users []VolumeUser) (vms []proxmox.Guest) {
	for _, user := range users {
		vms = append(vms, user.Guest)
	}
	return vms
}

// lastStarts returns the fingerprint of the latest start tasks of some VMs. A token without Sys.Audit sees only its own
// tasks.
func lastStarts(ctx context.Context, c *proxmox.Client, vms []proxmox.Guest) (string, error) {
	var starts []string
	for _, vm := range vms {
		tasks, err := c.Tasks.List(ctx, vm.Node, proxmox.TaskFilter{VMID: vm.VMID, TypeFilter: "qmstart", Limit: 1})
		if err != nil {
			return "", err
		}
		start := fmt.Sprintf("%d on %s", vm.VMID, vm.Node)
		if len(tasks) > 0 {
			start = tasks[0].UPID.String()
		}
		starts = append(starts, start)
	}
	slices.Sort(starts)
	return records.Fingerprint(fmt.Sprint(slices.Compact(starts))), nil
}

// checkNotStarted returns [ErrStartedWithSource] unless the VMs are shut down, and have not started since a volume's move.
func checkNotStarted(ctx context.Context, c *proxmox.Client, moved HeldVolume, vms []proxmox.Guest) error {
	switch starts, err := lastStarts(ctx, c, vms); {
	case err != nil:
		return err
	case len(vms) > 0 && starts != moved.move.Starts:
		return ErrStartedWithSource
	}
	return checkShutDown(ctx, c, vms)
}

func checkShutDown(ctx context.Context, c *proxmox.Client, vms []proxmox.Guest) error {
	for _, vm := range vms {
		switch status, err := c.VMs.Status(ctx, vm.Node, vm.VMID); {
		case err != nil:
			return err
		case status.Running(), status.Lock == "suspended":
			return ErrStartedWithSource
		}
	}
	return nil
}

// CheckCopyIsCurrent returns [ErrStartedWithSource] unless a VM that still has the source of a moved volume loses nothing
// by switching to the copy. A VM that is shut down has nothing to save once the source is deleted.
func CheckCopyIsCurrent(ctx context.Context, c *proxmox.Client, moved HeldVolume, vm proxmox.Guest, isDeleted bool) error {
	if isDeleted {
		return checkShutDown(ctx, c, []proxmox.Guest{vm})
	}
	granted, err := c.View.Permissions(ctx)
	if err != nil {
		return err
	}
	if !granted.Holds("/nodes/"+vm.Node, "Sys.Audit") {
		return ErrStartedWithSource
	}
	return checkNotStarted(ctx, c, moved, []proxmox.Guest{vm})
}
