package storage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// PVE mounts a CephFS storage if nothing is mounted at its path, and never unmounts it. The mount outlives every change
// of the storage, and the file system itself. The API can neither show nor remove it.

// unmountCommand is forced and lazy, because the mount of a deleted file system is busy with the processes that hang in it.
func unmountCommand(storage proxmox.Object) string {
	return "`umount -f -l " + cmp.Or(storage["path"], "/mnt/pve/"+storage["storage"]) + "`"
}

// warnOfKeptMount warns if a CephFS storage is deleted, or is to mount something else.
func warnOfKeptMount(ctx context.Context, c *objects.Change) {
	before, after := settings.Fields(c.State.Values["cephfs"]), settings.Fields(c.Plan.Values["cephfs"])
	name := c.State.Text("name")
	keepsName := c.Plan.Text("name") == name
	if before == nil || (keepsName && isSameMount(before, after)) {
		return
	}
	found, _ := c.Current(ctx) // Without it, the command has the default path.
	unmount := unmountCommand(proxmox.Object{"storage": name, "path": found["path"]})
	if keepsName {
		c.Diags.AddWarning("The nodes keep the old mount of a CephFS storage", fmt.Sprintf("Proxmox VE does not remount storage %s, so its uploads and backups still go "+
			"to the old location, also those of this apply. After the apply, run %s on each node. Proxmox VE then mounts the new location.", name, unmount))
		return
	}
	c.Diags.AddWarning("The nodes keep the mount of a deleted CephFS storage", fmt.Sprintf("Proxmox VE does not unmount storage %s. The mount hangs once its file system "+
		"is deleted, and a new storage of that name would use it. After the apply, run %s on each node.", name, unmount))
}

// isSameMount compares two values of the attribute cephfs. Monitors belong to the same cluster if one of them stays.
func isSameMount(before, after map[string]attr.Value) bool {
	if after == nil {
		return false
	}
	isMoved := func(key string) bool { return !settings.IsSame(before[key], after[key]) }
	if slices.ContainsFunc(locations["cephfs"], isMoved) {
		return false
	}
	monitors := settings.ItemsOf(after["monitors"])
	stays := func(monitor string) bool { return slices.Contains(monitors, monitor) }
	return !isMoved("monitors") || slices.ContainsFunc(settings.ItemsOf(before["monitors"]), stays)
}

// storagesThatMayMount returns the storages that name a file system, and those that mount Ceph's default, which the API does not report.
func (f cephFileSystems) storagesThatMayMount(ctx context.Context, client *proxmox.Client, name string, cached bool) ([]proxmox.Object, error) {
	all, err := objects.Read(ctx, client, storagesPath, nil, nil, cached)
	var storages []proxmox.Object
	for _, each := range all {
		isLocalCephFS := each["type"] == "cephfs" && each["monhost"] == ""
		if isLocalCephFS && cmp.Or(each["fs-name"], name) == name {
			storages = append(storages, each)
		}
	}
	slices.SortFunc(storages, func(a, b proxmox.Object) int { return strings.Compare(a["storage"], b["storage"]) })
	return storages, err
}

// warnOfDeadMounts warns of the storages that outlive their file system. A storage that the plan deletes has its own warning.
func warnOfDeadMounts(c *objects.Change, storages []proxmox.Object) {
	for _, each := range storages {
		name := each["storage"]
		if len(c.Staying(objects.Users("storage", "storage", []string{name}))) == 0 {
			continue
		}
		uses := "uses"
		if each["fs-name"] == "" {
			uses = "uses Ceph's default, which may be"
		}
		detail := fmt.Sprintf("Storage %s %s Ceph file system %s. The nodes keep its mount, in which Proxmox VE hangs once the file system is deleted. ", name, uses, c.State.Text("name"))
		if each["disable"] == "1" {
			detail += fmt.Sprintf("Run %s on each node first.", unmountCommand(each))
		} else {
			detail += fmt.Sprintf("Unless this plan destroys the storage, disable it in an earlier apply (enabled = false). In both cases, run %s on each node then.", unmountCommand(each))
		}
		c.Diags.AddWarning("The nodes keep the mount of a deleted Ceph file system", detail)
	}
}

// checkNotMounted fails if an enabled storage is certain to use a file system, because PVE would hang in its mount.
func (f cephFileSystems) checkNotMounted(ctx context.Context, client *proxmox.Client, name string) error {
	storages, err := f.storagesThatMayMount(ctx, client, name, false)
	if err != nil {
		return err
	}
	for _, each := range storages {
		isCertain := each["fs-name"] == name || len(f.all) == 1
		if isCertain && each["disable"] != "1" {
			return fmt.Errorf("the enabled storage %s uses it, and Proxmox VE would hang in its mount. First destroy the storage, or set enabled = false for it, "+
				"in an apply that keeps the file system. Then run %s on each node, and apply this change again", each["storage"], unmountCommand(each))
		}
	}
	return nil
}
