package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkFileSystemDeletion rejects a plan whose deletion would lose data or leave a server stopped, and warns of what it
// does to servers and mounts.
func checkFileSystemDeletion(ctx context.Context, c *objects.Change) {
	name := c.State.Text("name")
	existing, err := listFileSystems(ctx, c.Client, true)
	if fs := existing.named(name); err == nil && fs != nil {
		err = existing.planDeletion(ctx, c, fs)
	}
	explain.AddError(c.Diags, "delete Ceph file system "+name, err)
}

func (f cephFileSystems) planDeletion(ctx context.Context, c *objects.Change, fs proxmox.Object) error {
	if err := checkCanDestroy(ctx, c.Client); err != nil {
		return err
	}
	storages, err := f.storagesThatMayMount(ctx, c.Client, fs["name"], true)
	if err != nil {
		return err
	}
	err = awaitUsage(ctx, c.Client, func() error { return f.checkNoFiles(ctx, c.Client, fs) })
	mayLoseFilesFirst := len(storages) > 0 && !c.Plan.Exists() && errors.As(err, new(*poolDataError))
	if err != nil && !mayLoseFilesFirst {
		return err
	}
	servers, err := listServers(ctx, c.Client, f.node, true)
	if err != nil {
		return err
	}
	if err := checkCanRestart(ctx, c.Client, serversToStop(servers, fs["name"]), fs["name"]); err != nil {
		return err
	}
	f.announceStops(c, servers)
	warnOfServersLeftStopped(c, servers)
	warnOfDeadMounts(c, storages)
	return nil
}

// furtherPoolsOf returns the data pools that were added to a file system, which its state does not show.
func furtherPoolsOf(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	found, err := c.Current(ctx)
	explain.AddError(c.Diags, "read the pools of Ceph file system "+c.State.Text("name"), err)
	further := slices.DeleteFunc(dataPoolsOf(found), func(pool string) bool { return pool == found["data_pool"] })
	return objects.Users("ceph_pool", "Ceph pool", further), objects.Effect{
		Summary: "Further pools are deleted with their Ceph file system", Consequence: "These data pools were added to Ceph file system " + c.State.Text("name"),
		Remedy: "To keep one, run `ceph fs rm_data_pool " + c.State.Text("name") + " <pool>` on a node first.",
	}
}

func checkCanDestroy(ctx context.Context, client *proxmox.Client) error {
	if version, err := client.Cluster.Version(ctx); err != nil || version.AtLeast(9, 2) {
		return err
	}
	return errors.New("the API can destroy a file system only since Proxmox VE 9.2. On a node, run `ceph fs fail <name>` and " +
		"`pveceph fs destroy <name> --remove-pools`, which deletes all its files, and then plan again")
}

// fileSystemDataError reports that a file system contains files.
type fileSystemDataError struct{ pool *poolDataError }

func (e *fileSystemDataError) Error() string {
	return e.pool.contents() + ", and a file system with data is never destroyed. Delete its files and snapshots first, and try again once Ceph has purged them. " +
		"To stop managing it instead, use a removed block with destroy = false"
}

func (e *fileSystemDataError) Unwrap() error { return e.pool }

// checkNoFiles fails unless Ceph reports that the data pools are empty. The metadata pool never is.
func (f cephFileSystems) checkNoFiles(ctx context.Context, client *proxmox.Client, fs proxmox.Object) error {
	pools := dataPoolsOf(fs)
	if len(pools) == 0 {
		return fmt.Errorf("the data pools of %s are not reported, and %w", fs["name"], errUsageUnknown)
	}
	err := f.checkEmpty(ctx, client, pools)
	if used, ok := errors.AsType[*poolDataError](err); ok {
		return &fileSystemDataError{used}
	}
	return err
}

// deleteFileSystem destroys an empty file system with its pools. Ceph requires that no server has it, and the API
// cannot take a file system offline. So its servers are stopped meanwhile, and the standbys that would replace them.
func deleteFileSystem(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	if err := checkCanDestroy(ctx, client); err != nil {
		return err
	}
	existing, err := listFileSystems(ctx, client, false)
	fs := existing.named(state.Text("name"))
	if err != nil || fs == nil || !isSameFileSystem(state, fs) {
		return err
	}
	checkNoFiles := func() error { return existing.checkNoFiles(ctx, client, fs) }
	if err := awaitEmpty(ctx, client, mayClear, checkNoFiles); err != nil {
		return err
	}
	if err := existing.checkNotMounted(ctx, client, fs["name"]); err != nil {
		return err
	}

	unlock, err := lockServers(ctx, client)
	if err != nil {
		return err
	}
	defer unlock()
	stopped, err := existing.stopServers(ctx, client, fs["name"])
	if err == nil { // A client could write until now, and no server purges its files any more.
		err = awaitEmpty(ctx, client, isUsageUnknown, checkNoFiles)
	}
	if err == nil {
		err = existing.destroy(ctx, client, fs)
	}
	notStarted := existing.startServers(ctx, client, stopped)
	if err == nil && notStarted != nil {
		return objects.UnfinishedError{Err: fmt.Errorf("the file system is deleted, but %w", notStarted)}
	}
	return errors.Join(err, notStarted)
}

// destroy sends the destroy, and reads its result: PVE only logs a pool that it could not delete.
func (f cephFileSystems) destroy(ctx context.Context, client *proxmox.Client, fs proxmox.Object) error {
	before, err := listFileSystems(ctx, client, false)
	if err != nil {
		return err
	}
	if !slices.Equal(dataPoolsOf(before.named(fs["name"])), dataPoolsOf(fs)) {
		return errors.New("its data pools have changed during the apply, and nothing was deleted. Plan again")
	}
	err = client.Objects.Delete(ctx, cephFileSystemPath, f.at(fs["name"]), url.Values{"remove-pools": {"1"}})
	if err != nil && (!apierrors.IsLostResponse(err) || client.Tasks.WaitAll(ctx, destroyFSTask) != nil) {
		return err
	}
	now, readErr := listFileSystems(ctx, client, false)
	if readErr != nil {
		return cmp.Or(err, readErr)
	}
	if now.named(fs["name"]) != nil {
		return cmp.Or(err, errors.New("the file system still exists after its destroy"))
	}
	if left := now.existing(append(dataPoolsOf(fs), fs["metadata_pool"])...); len(left) > 0 {
		return objects.UnfinishedError{Err: fmt.Errorf("the file system is deleted, but these pools are left: %s. Destroy them under Ceph > Pools of a node, and apply again",
			strings.Join(left, ", "))}
	}
	return nil
}
