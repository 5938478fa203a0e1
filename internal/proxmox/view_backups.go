package proxmox

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/wire"
)

// backupListTimeout limits how long the creation of a guest waits for a backup storage. It is the timeout of PVE's proxy.
const backupListTimeout = 30 * time.Second

// BackupsByVMID returns the sorted IDs of the backups that the token can see. Each storage is listed once in a run. One
// that cannot be listed is omitted, so the result proves no absence.
func (v *View) BackupsByVMID(ctx context.Context) map[int][]string {
	backups, _ := Remember(ctx, v, "backups by VMID", func(ctx context.Context) (map[int][]string, error) {
		ctx, cancel := context.WithTimeout(wire.WithoutTimeoutRetry(ctx), backupListTimeout)
		defer cancel()
		return v.c.View.listBackups(ctx), nil
	})
	return backups
}

func (v *View) listBackups(ctx context.Context) map[int][]string {
	storages, _ := v.StorageConfigs(ctx)
	if len(storages) == 0 {
		return nil
	}
	if granted, _ := v.Permissions(ctx); !granted.OnAny("/", "VM.Backup") && !granted.OnAny("/", "Datastore.Allocate") {
		return nil // The token sees no backup.
	}
	nodes, _ := v.Nodes(ctx)
	backups := map[int][]string{}
	var mu sync.Mutex
	var lists sync.WaitGroup
	for _, storage := range storages {
		for _, node := range storage.BackupNodes(nodes) {
			lists.Go(func() {
				volumes, _ := v.c.Storage.Backups(ctx, node, storage.Storage, 0)
				mu.Lock()
				defer mu.Unlock()
				for _, volume := range volumes {
					backups[volume.BackupOwner()] = append(backups[volume.BackupOwner()], volume.VolID)
				}
			})
		}
	}
	lists.Wait()
	for _, volids := range backups {
		slices.Sort(volids)
	}
	return backups
}

// HasBackupsOn reports whether a node may use the storage for backups.
func (c StorageConfig) HasBackupsOn(node string) bool {
	listed := c.on(node)
	return bool(listed.Enabled) && listed.Allows("backup")
}

// BackupNodes returns the online nodes that together list the storage's backups. For a shared storage, that is one node.
func (c StorageConfig) BackupNodes(nodes []Node) (names []string) {
	for _, node := range nodes {
		if node.Online() && c.HasBackupsOn(node.Node) {
			names = append(names, node.Node)
		}
	}
	if c.Shared {
		return names[:min(1, len(names))]
	}
	return names
}

// BackupOwner returns the VMID of the guest that a backup is from. PVE lists a renamed file under each VMID that occurs
// in its name.
func (v Volume) BackupOwner() int {
	if vmid, err := strconv.Atoi(BackupVMID(v.VolID)); err == nil {
		return vmid
	}
	return int(v.VMID)
}
