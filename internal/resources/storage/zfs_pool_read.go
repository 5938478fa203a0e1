package storage

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// noCreationTask stands for the task of a pool that was created in a shell, or so long ago that the node has dropped it.
const noCreationTask = "none"

// membersKey has the paths of a pool's devices, one in each line.
const membersKey = "members"

func zpoolAt(pool settings.Document) map[string]string {
	return map[string]string{"node": pool.Text("node"), "name": pool.Text("name")}
}

func readZpools(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	return objects.OfNodes(ctx, client, names, func(node string) ([]proxmox.Object, error) {
		listed, err := objects.Read(ctx, client, zpoolsPath, map[string]string{"node": node}, nil, refresh)
		var pools []proxmox.Object
		for _, entry := range listed {
			if names != nil && entry["name"] != names["name"] {
				continue
			}
			pool := maps.Clone(entry)
			pools = append(pools, pool)
			if names == nil {
				continue
			}
			unread := addZpoolDetails(ctx, client, names, pool, refresh)
			if unread != nil && hasZpoolVanished(ctx, client, names) {
				return nil, nil
			}
			return pools, unread
		}
		return pools, err
	})
}

// hasZpoolVanished reports whether the node no longer lists a pool. A failed read of the pool has only zpool's exit code.
func hasZpoolVanished(ctx context.Context, client *proxmox.Client, at map[string]string) bool {
	pools, err := client.Objects.Read(ctx, zpoolsPath, at, nil)
	return err == nil && !slices.ContainsFunc(pools, func(pool proxmox.Object) bool { return pool["name"] == at["name"] })
}

// addZpoolDetails adds the disks of a pool, and the last task that has created one of its name.
func addZpoolDetails(ctx context.Context, client *proxmox.Client, at map[string]string, pool proxmox.Object, refresh bool) error {
	status, err := objects.Read(ctx, client, zpoolPath, at, nil, refresh)
	if err != nil {
		return err
	}
	disks, err := listDisks(ctx, client, at["node"], refresh)
	if err != nil {
		return err
	}
	var members, serials []string
	for _, each := range status {
		pool["errors"], members = each["errors"], leavesOf(each)
	}
	for _, device := range members {
		serials = append(serials, disks.serialOf(device))
	}
	pool[membersKey], pool[serialsName], pool[creationName] = diskLines.Join(members), diskLines.Join(serials), noCreationTask
	query := url.Values{"typefilter": {createZpoolTask}, "source": {"all"}, "limit": {"500"}}
	tasks, err := objects.Read(ctx, client, "/nodes/{node}/tasks", at, query, refresh)
	var latest codec.UPID
	for _, task := range tasks {
		upid, _ := codec.ParseUPID(task["upid"])
		succeeded := task["status"] == "OK" || strings.HasPrefix(task["status"], "WARNINGS")
		if upid.ID == at["name"] && succeeded && isLater(upid, latest) {
			latest, pool[creationName] = upid, task["upid"]
		}
	}
	return err
}

func isLater(a, b codec.UPID) bool {
	if a.Start.Equal(b.Start) {
		return a.PID > b.PID
	}
	return a.Start.After(b.Start)
}

// leavesOf returns the devices below a node of `zpool status`, including logs, caches and spares.
func leavesOf(vdev proxmox.Object) []string {
	if vdev["children"] == "" {
		return []string{vdev["name"]}
	}
	var devices []string
	for _, child := range proxmox.NestedObjects(vdev["children"]) {
		devices = append(devices, leavesOf(child)...)
	}
	return devices
}

// isSameZpool tells the known pool from another of its name. PVE does not report a pool's GUID. So it is another one
// if a later task has created it, or if it has none of the known disks.
func isSameZpool(known settings.Document, found proxmox.Object) bool {
	if rows.IsUnknown(known.Values[creationName]) {
		return true // Any pool of the name is in the way of a new one.
	}
	own, _ := codec.ParseUPID(known.Text(creationName))
	if latest, err := codec.ParseUPID(found[creationName]); err == nil && known.Text(creationName) != "" && isLater(latest, own) {
		return false
	}
	disks := strings.Split(found[serialsName], "\n")
	return known.List(serialsName) == nil || slices.ContainsFunc(known.List(serialsName), func(serial string) bool {
		// A disk that is not listed has its link instead, which contains the serial number.
		return slices.ContainsFunc(disks, func(disk string) bool {
			return disk == serial || strings.Contains(disk, "_"+serial+"-part") || strings.Contains(serial, "_"+disk+"-part")
		})
	})
}

// allocatedIn returns the bytes that are in use in a pool. PVE reports 0 for every number of a pool that ZFS cannot open.
func allocatedIn(ctx context.Context, client *proxmox.Client, at map[string]string) (int64, error) {
	pools, err := client.Objects.Read(ctx, zpoolsPath, at, nil)
	for _, pool := range pools {
		if pool["name"] != at["name"] {
			continue
		}
		if pool["size"] == "0" {
			return 0, fmt.Errorf("it is %s and ZFS reports no usage, so it may have data. Bring its disks back (`zpool status %s` shows them), "+
				"or destroy the pool in the web interface. %s", pool["health"], at["name"], forgetInstead)
		}
		bytes, err := strconv.ParseFloat(pool["alloc"], 64)
		return int64(bytes), err
	}
	return 0, err
}
