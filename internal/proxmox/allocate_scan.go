package proxmox

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

var (
	// textCloneTarget is the first line of a clone's log: its UPID names the
	// source only.
	textCloneTarget = regexp.MustCompile(`^creating a clone of (?:VM|container) \d+ with ID (\d+)$`)
	// textCloneVolume is what the storage says of a new volume. PVE 8 tells of no
	// target before that, and nothing where the storage is silent (ZFS, Ceph).
	textCloneVolume = regexp.MustCompile(`^(?:Formatting '.*/|\s*Logical volume ")vm-(\d+)-`)
)

// Scan is what a creation has to know of the cluster before it begins.
type Scan struct {
	// Cloning are the ids that running clones of other processes make, as far as
	// the token may see them: its own always. 0 stands for one whose log does not
	// say yet.
	Cloning map[int]bool
	Census
}

// Scan reads the clones that run on the template's node and then the guests of
// the cluster: in this order, so that a clone which ends in between shows as a
// guest. Parallel creations share it, but never one that was begun before they
// asked.
func (a *Allocator) Scan(ctx context.Context, node string, kind guestconfig.Kind) (Scan, error) {
	a.mu.Lock()
	key := string(kind) + " on " + node
	shared := a.scans[key]
	if shared == nil {
		shared = &flight[Scan]{}
		a.scans[key] = shared
	}
	a.mu.Unlock()
	return shared.do(ctx, func(ctx context.Context) (Scan, error) {
		cloning, err := a.underway(ctx, node, kind)
		if err != nil {
			return Scan{}, err
		}
		found, err := a.c.census(ctx)
		return Scan{Cloning: cloning, Census: found}, err
	})
}

// underway finds the ids that running tasks of other processes make.
func (a *Allocator) underway(ctx context.Context, node string, kind guestconfig.Kind) (map[int]bool, error) {
	running, err := a.c.Tasks.Running(ctx, node, "")
	if err != nil {
		return nil, err
	}
	targets := map[int]bool{}
	for _, upid := range running {
		if !slices.Contains(makers[kind], upid.Type) || a.isOurTask(upid) {
			continue
		}
		vmid, err := a.target(ctx, upid)
		if err != nil {
			return nil, err
		}
		if vmid == 0 || a.c.options.VMIDRange.Contains(vmid) && !a.IsOurs(vmid) {
			targets[vmid] = true
		}
	}
	return targets, nil
}

// IsBusy reports whether a clone to the id, its migration or its destruction runs on the
// node, whoever began it. A clone whose log does not say yet may be it.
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

// The types of the tasks that make guests.
const (
	taskClone            = "qmclone"
	taskCloneContainer   = "vzclone"
	taskCreateVM         = "qmcreate"
	taskCreateContainer  = "vzcreate"
	taskRestoreVM        = "qmrestore"
	taskRestoreContainer = "vzrestore"
)

var makers = map[guestconfig.Kind][]string{
	guestconfig.KindVM:        {taskClone, taskCreateVM, taskRestoreVM},
	guestconfig.KindContainer: {taskCloneContainer, taskCreateContainer, taskRestoreContainer},
}

// target finds the id that a task makes, 0 while a clone's log does not say.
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
		return 0, fmt.Errorf("read which guest the running clone %s makes: %w", upid, err)
	}
	if vmid = cloneTarget(lines); vmid != 0 {
		a.mu.Lock()
		a.targets[upid.String()] = vmid
		a.mu.Unlock()
	}
	return vmid, nil
}

// cloneTarget is the id that the first lines of a clone's log tell of, 0 for none.
func cloneTarget(lines []string) int {
	for _, line := range lines {
		for _, pattern := range []*regexp.Regexp{textCloneTarget, textCloneVolume} {
			if match := pattern.FindStringSubmatch(line); match != nil {
				vmid, _ := strconv.Atoi(match[1])
				return vmid
			}
		}
	}
	return 0
}
