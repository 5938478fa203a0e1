package proxmox

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
)

var (
	// textCloneTarget matches the first line of a clone's log. The clone's UPID names only the
	// source.
	textCloneTarget = lazyregexp.New(`^creating a clone of (?:VM|container) \d+ with ID (\d+)$`)
	// textCloneVolume matches the storage's log line for a new volume. PVE 8 does not log the
	// target before that line, and not at all on storages that log nothing (ZFS, Ceph).
	textCloneVolume = lazyregexp.New(`^(?:Formatting '.*/|\s*Logical volume ")vm-(\d+)-`)
	// textRestoredBackup matches a backup's name in the log of its restore: a file, or a snapshot of Proxmox Backup Server.
	textRestoredBackup = lazyregexp.New(`\b(?:vzdump-(?:qemu|lxc)-(\d+)-|(?:vm|ct)/(\d+)/\d{4}-)`)
)

// Scan is the cluster state that a create needs before it starts.
type Scan struct {
	// Cloning contains the target VMIDs of clones that other processes are running, as far as the
	// token can see them. A token always sees its own tasks. 0 represents a clone that has not
	// logged its target yet.
	Cloning map[int]bool
	// Restoring has the tasks of those that are restored from a backup.
	Restoring map[int]codec.UPID
	Inventory
}

// Scan reads the clones running on the template's node and then the cluster's guests. In this
// order, a clone that ends in between shows up as a guest. Parallel creates share a scan, but never
// one that started before their call.
func (a *Allocator) Scan(ctx context.Context, node string, kind guestconfig.Kind) (Scan, error) {
	a.mu.Lock()
	key := string(kind) + " on " + node
	shared := a.scans[key]
	if shared == nil {
		shared = &sharedread.Flight[Scan]{}
		a.scans[key] = shared
	}
	a.mu.Unlock()
	return shared.Do(ctx, func(ctx context.Context) (Scan, error) {
		scan, err := a.scanTasks(ctx, node, kind)
		if err != nil {
			return Scan{}, err
		}
		scan.Inventory, err = a.c.inventory(ctx)
		return scan, err
	})
}

// scanTasks returns the VMIDs that running tasks of other processes are creating.
func (a *Allocator) scanTasks(ctx context.Context, node string, kind guestconfig.Kind) (Scan, error) {
	running, err := a.c.Tasks.Running(ctx, node, "")
	if err != nil {
		return Scan{}, err
	}
	scan := Scan{Cloning: map[int]bool{}, Restoring: map[int]codec.UPID{}}
	for _, upid := range running {
		if !slices.Contains(createTaskTypes[kind], upid.Type) || a.isOurTask(upid) {
			continue
		}
		vmid, err := a.target(ctx, upid)
		if err != nil {
			return Scan{}, err
		}
		if vmid != 0 && (!a.c.options.VMIDRange.Contains(vmid) || a.IsOurs(vmid)) {
			continue
		}
		scan.Cloning[vmid] = true
		if upid.Type == taskRestoreVM || upid.Type == taskRestoreContainer {
			scan.Restoring[vmid] = upid
		}
	}
	return scan, nil
}

// RestoredVMID returns the VMID of the guest whose backup a task restores, or 0 if its log does not show that yet, or
// cannot be read.
func (a *Allocator) RestoredVMID(ctx context.Context, restore codec.UPID) int {
	lines, _, _ := a.c.Tasks.Log(ctx, restore, 0, 100) // The restore of a snapshot first logs each new volume.
	for _, line := range lines {
		if match := textRestoredBackup.FindStringSubmatch(line); match != nil {
			vmid, _ := strconv.Atoi(match[1] + match[2])
			return vmid
		}
	}
	return 0
}

// IsBusy reports whether a task on the node is creating, migrating or destroying the guest, no
// matter who started it. A clone that has not logged its target yet counts as a match.
func (a *Allocator) IsBusy(ctx context.Context, node string, vmid int) (bool, error) {
	running, err := a.c.Tasks.Running(ctx, node, "")
	if err != nil {
		return false, err
	}
	for _, upid := range running {
		switch upid.Type {
		case "qmdestroy", "vzdestroy", "qmigrate", "vzmigrate", taskCreateVM, taskCreateContainer, taskRestoreVM, taskRestoreContainer:
			if upid.ID == strconv.Itoa(vmid) {
				return true, nil
			}
		case taskClone, taskCloneContainer:
			target, err := a.target(ctx, upid)
			if err != nil {
				return false, err
			}
			if target == 0 || target == vmid {
				return true, nil
			}
		}
	}
	return false, nil
}

// The types of tasks that create guests.
const (
	taskClone            = "qmclone"
	taskCloneContainer   = "vzclone"
	taskCreateVM         = "qmcreate"
	taskCreateContainer  = "vzcreate"
	taskRestoreVM        = "qmrestore"
	taskRestoreContainer = "vzrestore"
)

var createTaskTypes = map[guestconfig.Kind][]string{
	guestconfig.KindVM:        {taskClone, taskCreateVM, taskRestoreVM},
	guestconfig.KindContainer: {taskCloneContainer, taskCreateContainer, taskRestoreContainer},
}

// target returns the VMID that a task creates, or 0 if a clone has not logged it yet.
func (a *Allocator) target(ctx context.Context, upid codec.UPID) (int, error) {
	if upid.Type != taskClone && upid.Type != taskCloneContainer {
		return strconv.Atoi(upid.ID)
	}
	a.mu.Lock()
	vmid := a.targets[upid.String()]
	a.mu.Unlock()
	if vmid != 0 {
		return vmid, nil
	}
	lines, _, err := a.c.Tasks.Log(ctx, upid, 0, 10)
	if err != nil {
		return 0, fmt.Errorf("cannot read the target VMID of the running clone %s: %w", upid, err)
	}
	vmid = cloneTarget(lines)
	if vmid != 0 {
		a.mu.Lock()
		a.targets[upid.String()] = vmid
		a.mu.Unlock()
	}
	return vmid, nil
}

// cloneTarget returns the target VMID from the first lines of a clone's log, or 0 if there is none.
func cloneTarget(lines []string) int {
	for _, line := range lines {
		for _, pattern := range []*lazyregexp.Regexp{textCloneTarget, textCloneVolume} {
			if match := pattern.FindStringSubmatch(line); match != nil {
				vmid, _ := strconv.Atoi(match[1])
				return vmid
			}
		}
	}
	return 0
}

// LostCreation returns the last task on a node that creates a guest and has not succeeded, if the
// token started it after since and its response was lost. Otherwise the UPID is zero.
func (a *Allocator) LostCreation(ctx context.Context, node string, kind guestconfig.Kind, vmid int, since time.Time) (codec.UPID, error) {
	tasks, err := a.c.Tasks.List(ctx, node, TaskFilter{Since: since})
	for _, task := range tasks {
		upid := task.UPID
		isIncompleteCreation := task.Status != "OK" && slices.Contains(createTaskTypes[kind], upid.Type)
		if !isIncompleteCreation || !a.c.Started(upid) || a.isOurTask(upid) {
			continue
		}
		if target, err := a.target(ctx, upid); err == nil && target == vmid {
			return upid, nil
		}
	}
	return codec.UPID{}, err
}

// TrackClone records a clone that this process started.
func (a *Allocator) TrackClone(upid codec.UPID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tasks[upid.String()] = true
}

func (a *Allocator) isOurTask(upid codec.UPID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.tasks[upid.String()]
}
