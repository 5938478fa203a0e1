package storage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

func writeFileSystem(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) error {
	existing, err := listFileSystems(ctx, client, false)
	if err != nil {
		return err
	}
	if found != nil {
		return existing.setPools(ctx, client, plan, found, params)
	}
	name := plan.Text("name")
	if err := existing.checkPoolsFree(name); err != nil {
		return err
	}
	if err := existing.awaitStandby(ctx, client); err != nil { // Before the lock, which a new server of this run needs.
		return err
	}
	unlock, err := lockServers(ctx, client)
	if err != nil {
		return err
	}
	defer unlock()
	if err := existing.create(ctx, client, name, plannedNumber(plan, "pg_num", defaultPoolGroups)); err != nil {
		return err
	}
	err = existing.setPools(ctx, client, plan, proxmox.Object{"data_pool": name + "_data", "metadata_pool": name + "_metadata"}, params)
	if err == nil { // A storage cannot mount it any earlier.
		lacks := errors.New("no metadata server has become active for it. Check `ceph fs status`")
		err = awaitServers(ctx, client, existing.node, lacks, func(servers []proxmox.Object) bool {
			return slices.ContainsFunc(servers, func(each proxmox.Object) bool { return each["fs_name"] == name && each["state"] == "up:active" })
		})
	}
	if err != nil {
		return objects.UnfinishedError{Err: err}
	}
	return nil
}

// create creates a file system once a server is in standby, as PVE requires.
func (f cephFileSystems) create(ctx context.Context, client *proxmox.Client, name string, groups int) error {
	if err := f.awaitStandby(ctx, client); err != nil {
		return err
	}
	_, err := client.Objects.Change(ctx, http.MethodPost, cephFileSystemPath, f.at(name), url.Values{"pg_num": {strconv.Itoa(groups)}})
	if apierrors.IsLostResponse(err) && client.Tasks.WaitAll(ctx, createFSTask) == nil {
		if now, readErr := listFileSystems(ctx, client, false); readErr == nil && now.named(name) != nil {
			return nil
		}
	}
	if errors.As(err, new(*apierrors.TaskError)) {
		return withLeftPools(ctx, client, name, err)
	}
	return err
}

// withLeftPools adds the pools that a failed creation has left to its error. PVE deletes only those that it has finished.
func withLeftPools(ctx context.Context, client *proxmox.Client, name string, failure error) error {
	now, err := listCeph(ctx, client, false)
	if err != nil {
		return failure
	}
	if left := now.existing(name+"_data", name+"_metadata"); len(left) > 0 {
		return fmt.Errorf("%w\n\nThese pools are left: %s. Destroy them under Ceph > Pools of a node before you apply again", failure, strings.Join(left, ", "))
	}
	return failure
}

func (f cephFileSystems) awaitStandby(ctx context.Context, client *proxmox.Client) error {
	lacks := errors.New("no metadata server is in standby, and each file system needs one of its own. Add a proxmox_ceph_mds, and name it in depends_on")
	var hotStandbys []string
	err := awaitServers(ctx, client, f.node, lacks, func(servers []proxmox.Object) bool {
		hotStandbys = nil
		for _, each := range servers {
			if isHotStandby(each) {
				hotStandbys = append(hotStandbys, each["name"]+" of "+each["fs_name"])
			}
		}
		return slices.ContainsFunc(servers, isStandby)
	})
	if errors.Is(err, lacks) && len(hotStandbys) > 0 {
		return fmt.Errorf("no metadata server is free, because Ceph has made these the hot standbys of other file systems: %s. "+
			"Add one more proxmox_ceph_mds, and name it in depends_on", strings.Join(hotStandbys, ", "))
	}
	return err
}

// isHotStandby reports whether a server follows the active one of a file system with allow_standby_replay.
func isHotStandby(server proxmox.Object) bool { return server["state"] == "up:standby-replay" }

func isStandby(server proxmox.Object) bool { return server["state"] == "up:standby" }

// setPools sends the changed settings of a file system's pools.
func (f cephFileSystems) setPools(ctx context.Context, client *proxmox.Client, plan settings.Document, fs proxmox.Object, params url.Values) error {
	for _, group := range fsPools {
		changed := url.Values{}
		for _, key := range metadataKeys {
			if value := params.Get(group + "." + key); value != "" {
				changed.Set(key, value)
			}
		}
		if changed.Has("size") { // A new size resets min_size.
			if err := f.setFirst(ctx, client, fs[group], changed, "size"); err != nil {
				return err
			}
			if minSize := settings.Field(plan.Values[group], "min_size"); settings.IsKnown(minSize) {
				changed.Set("min_size", minSize.String())
			}
		}
		if err := f.set(ctx, client, fs[group], changed); err != nil {
			return err
		}
	}
	return nil
}
