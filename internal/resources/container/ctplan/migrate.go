package ctplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// describeMigration checks the storages of the target node itself: only PVE 9 has a migration precondition
// call for containers, and it does not cover storages.
func describeMigration(ctx context.Context, c *guestplan.Change) (guestcheck.Route, error) {
	target := c.Plan.Node()
	storages, err := c.Client.View.Storages(ctx, target)
	if err != nil {
		return guestcheck.Route{}, err
	}
	outdated, err := outdatedTarget(ctx, c)
	if err != nil {
		return guestcheck.Route{}, err
	}
	if outdated != nil {
		return guestcheck.Route{Obstacle: outdated.Error()}, nil
	}
	mounts := maps.Collect(volumesOf(c))
	maps.DeleteFunc(mounts, func(_ string, mount codec.Mount) bool { return isSharedBind(mount) })
	if refusal := firstBindMount(mounts); refusal != "" {
		return guestcheck.Route{Obstacle: refusal + ", and is not marked as shared. Remove that mount point, or set shared = true on it, in an apply that does not change node yet"}, nil
	}
	copied, refusal := volumesToCopy(mounts, storages, c.Decided.StorageMap)
	if refusal = cmp.Or(refusal, strandedInHolder(c, storages)); refusal == "" {
		var volids []string
		effects := effectsOf(c)
		for slot, mount := range mounts {
			if !c.Recreates() || isCarriedOver(c, slot, effects[slot]) { // The reinstall runs first.
				volids = append(volids, mount.Volume)
			}
		}
		refusal, err = unmigratableVolume(ctx, c, proxmox.Guest{Node: c.State.Node(), VMID: c.State.VMID()}, volids, storages)
	}
	return guestcheck.Route{How: describeCopied(copied), Obstacle: refusal}, err
}

// outdatedTarget returns why the target node is too old for the container, or nil. It asks PVE only if the nodes' versions differ.
func outdatedTarget(ctx context.Context, c *guestplan.Change) (*proxmox.OutdatedNodeError, error) {
	source, target := c.State.Node(), c.Plan.Node()
	outdated := c.Client.View.OutdatedTarget(ctx, source, target)
	if outdated == nil || c.Recreates() { // The reinstall runs first, and its new container has an identity.
		return outdated, nil
	}
	return c.Client.Containers.OutdatedTarget(ctx, source, c.State.VMID(), target)
}

// isSharedBind reports whether a bind mount or a device is marked as present on all nodes.
func isSharedBind(mount codec.Mount) bool {
	flag, _ := mount.Get("shared")
	shared, _ := codec.ParseBool(flag)
	return shared && !mount.IsVolume()
}

// unmigratableVolume returns why a volume on a local storage cannot migrate, or "" if all can. PVE detects
// that only after it has shut the container down.
func unmigratableVolume(ctx context.Context, c *guestplan.Change, guest proxmox.Guest, volids []string, storages proxmox.NodeStorages) (string, error) {
	vmid := guest.VMID
	snapshots, err := c.Client.Containers.SnapshotsByVolume(ctx, guest.Node, vmid)
	if err != nil {
		return "", err
	}
	volids = slices.AppendSeq(volids, maps.Keys(snapshots))
	slices.Sort(volids)
	for _, volid := range volids {
		name := codec.Mount{Volume: volid}.Storage()
		storage, listed := storages.Lookup(name)
		if !listed {
			return fmt.Sprintf("the target node has no storage %s, which a snapshot uses", name), nil
		}
		features := storage.Features()
		names := slices.DeleteFunc(slices.Clone(snapshots[volid]), func(name string) bool { return name == backupSnapshot })
		switch {
		case bool(storage.Shared):
		case codec.IsForeign(volid, vmid):
			return fmt.Sprintf("%s belongs to VMID %d and is on a local storage; detach it first", volid, codec.VolumeOwner(volid)), nil
		case !features.MigratesContainers:
			return fmt.Sprintf("Proxmox VE cannot migrate a volume on a local storage of type %s; move %s to another storage first", storage.Type, volid), nil
		case codec.Disk{Volume: volid}.IsLinked():
			return volid + " is a linked clone on a local storage; move it to another storage first", nil
		case len(names) > 0 && !features.MigratesSnapshots:
			return fmt.Sprintf("Proxmox VE cannot migrate snapshots on a storage of type %s; delete %s first", storage.Type, strings.Join(names, ", ")), nil
		}
	}
	return "", nil
}

// firstBindMount describes the container's first bind mount or device, or returns "".
func firstBindMount(mounts map[string]codec.Mount) string {
	for _, slot := range slices.Sorted(maps.Keys(mounts)) {
		if mount := mounts[slot]; !mount.IsVolume() {
			return fmt.Sprintf("%s mounts the node's path %s", slot, mount.Volume)
		}
	}
	return ""
}

// volumesToCopy returns the volumes that are copied when a container moves to a node with these storages,
// or why it cannot move.
func volumesToCopy(mounts map[string]codec.Mount, storages proxmox.NodeStorages, mapped proxmox.StorageMap) (copied []string, refusal string) {
	for _, slot := range slices.Sorted(maps.Keys(mounts)) {
		mount := mounts[slot]
		storage := storages.Usable(mount.Storage())
		if !storage.Allows(ctmodel.Kind.Content) && mapped[mount.Storage()] == "" {
			return nil, fmt.Sprintf("the target node has no storage %s for container volumes. %s", mount.Storage(), guestcheck.HowToLeaveStorage)
		}
		if !bool(storage.Shared) {
			copied = append(copied, mount.Volume)
		}
	}
	return copied, ""
}
