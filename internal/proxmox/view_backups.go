package proxmox

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/wire"
	"terraform-provider-proxmox/internal/runfacts"
)

// backupListTimeout limits how long the creation of a guest waits for a backup storage. It is the timeout of PVE's proxy.
const backupListTimeout = 30 * time.Second

// backupPlace is a storage as a node lists it.
type backupPlace struct {
	node, storage string
	// isServer is set for Proxmox Backup Server, which reads the manifest of each backup that it lists, and can take minutes
	// for all of them. It reads only those of a given VMID. For any other storage, PVE goes through the whole directory
	// anyway, so one list serves all VMIDs.
	isServer bool
}

// unlistedBackups has the error of each place whose list has failed. The run does not wait for it again.
var unlistedBackups runfacts.Map[backupPlace, error]

// BackupsOf returns the sorted IDs of a VMID's backups, as far as the token and the online nodes see them. Each list is
// read once in a run. If a storage cannot be listed, it returns the others' backups and an error.
func (v *View) BackupsOf(ctx context.Context, vmid int) ([]string, error) {
	places, err := Remember(ctx, v, "backup places", v.c.View.backupPlaces)
	if err != nil {
		return nil, err
	}
	lists, err := ReadAll(places, func(place backupPlace) ([]string, error) { return v.backupsAt(ctx, place, vmid) })
	return slices.Sorted(slices.Values(slices.Concat(lists...))), err
}

func (v *View) backupPlaces(ctx context.Context) (places []backupPlace, _ error) {
	storages, err := v.StorageConfigs(ctx)
	if len(storages) == 0 {
		return nil, err
	}
	if granted, err := v.Permissions(ctx); !granted.OnAny("/", "VM.Backup") && !granted.OnAny("/", "Datastore.Allocate") {
		return nil, err // The token sees no backup.
	}
	nodes, err := v.Nodes(ctx)
	for _, storage := range storages {
		for _, node := range storage.BackupNodes(nodes) {
			places = append(places, backupPlace{node: node, storage: storage.Storage, isServer: storage.Type == "pbs"})
		}
	}
	return places, err
}

func (v *View) backupsAt(ctx context.Context, place backupPlace, vmid int) ([]string, error) {
	only := 0
	if place.isServer {
		only = vmid
	}
	byVMID, err := Remember(ctx, v, fmt.Sprint("backups ", place, only), func(ctx context.Context) (map[int][]string, error) {
		if err, hasFailed := unlistedBackups.Get(v.c.Facts, place); hasFailed {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(wire.WithoutTimeoutRetry(ctx), backupListTimeout)
		defer cancel()
		volumes, err := v.c.Storage.Backups(ctx, place.node, place.storage, only)
		if err != nil && !apierrors.IsPermission(err) && apierrors.OfflineNode(err) == "" {
			err = fmt.Errorf("cannot list storage %s on node %s: %w", place.storage, place.node, err)
			unlistedBackups.Put(v.c.Facts, place, err)
			return nil, err
		}
		byVMID := map[int][]string{}
		for _, volume := range volumes {
			byVMID[volume.BackupOwner()] = append(byVMID[volume.BackupOwner()], volume.VolID)
		}
		return byVMID, nil
	})
	return byVMID[vmid], err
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
