package storage

import (
	"cmp"
	"context"
	"fmt"
	"net/url"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

const (
	keepPool, destroyPool, wipePool = "keep", "destroy", "wipe"

	// emptyZpoolBytes is more than the metadata that remains in a pool without data.
	emptyZpoolBytes = 1 << 30
	// newZpoolBytes is more than the metadata of a pool that was hardly used.
	newZpoolBytes = 32 << 20
	// usageReads is how often the usage of a pool is read before it counts as not empty.
	usageReads = 6

	forgetInstead = "To stop managing the pool instead, use a removed block with destroy = false"
)

func onDestroy(pool settings.Document) string { return cmp.Or(pool.Text("on_destroy"), keepPool) }

// deleteZpool sends nothing for a pool that is kept, because PVE's call always runs zpool destroy.
func deleteZpool(ctx context.Context, client *proxmox.Client, pool settings.Document) error {
	switch onDestroy(pool) {
	case destroyPool:
		return client.Objects.Delete(ctx, zpoolPath, zpoolAt(pool), nil)
	case wipePool:
		return client.Objects.Delete(ctx, zpoolPath, zpoolAt(pool), url.Values{"cleanup-disks": {"1"}})
	}
	return nil
}

func warnOfKeptZpool(_ context.Context, c *objects.Change) {
	if onDestroy(c.State) == keepPool && !c.Diags.HasError() {
		c.Diags.AddWarning("A ZFS pool stays on its node", "ZFS pool "+c.State.Text("name")+" on "+c.State.Text("node")+
			" only leaves the state, and its disks stay in use. To destroy it, first apply on_destroy = \"wipe\".")
	}
}

func refuseZpoolDeletion(ctx context.Context, c *objects.Change) {
	err := checkZpoolReplacement(ctx, c)
	if err == nil {
		err = checkZpoolUnused(ctx, c)
	}
	addZpoolRefusal(c, err, c.Diags)
}

func addZpoolRefusal(c *objects.Change, err error, diags *diag.Diagnostics) {
	explain.AddError(diags, "destroy ZFS pool "+c.State.Text("name")+" on "+c.State.Text("node"), err)
}

// checkZpoolReplacement rejects a replacement that would destroy a pool which is to be kept, or could not create the new one.
func checkZpoolReplacement(ctx context.Context, c *objects.Change) error {
	if !c.Plan.Exists() || rows.IsUnknown(c.Plan.Values["on_destroy"]) {
		return nil
	}
	if onDestroy(c.Plan) == keepPool && onDestroy(c.State) != keepPool {
		return fmt.Errorf("the replacement would use the earlier on_destroy = %q. Apply the new on_destroy first", onDestroy(c.State))
	}
	if c.Plan.Text("name") != c.State.Text("name") || c.Plan.Text("node") != c.State.Text("node") {
		return nil // The new pool needs disks that are unused now.
	}
	if onDestroy(c.Plan) == keepPool {
		return fmt.Errorf("it would stay, and no pool of the same name could be created. If the resource is tainted, run `terraform untaint`. "+
			"To recreate the pool without its data, first apply on_destroy = %q", wipePool)
	}
	chosen, _ := plannedDisks(ctx, c) // The check of the new pool reports an error.
	for _, disk := range chosen {
		isWholeNVMe := disk.isNVMe() && disk.parent == ""
		keepsPartitions := onDestroy(c.Plan) != wipePool || isWholeNVMe
		if disk.use != "" && keepsPartitions {
			return fmt.Errorf("the new pool needs %s, which would keep its partitions: only on_destroy = %q removes them, and not from an NVMe disk. "+
				"Destroy the pool first, and wipe the disk under Disks in the node's web interface", disk.device, wipePool)
		}
	}
	return nil
}

// checkZpoolUnused fails if a volume is on the pool. A plan leaves out those that it destroys. PVE itself checks nothing.
func checkZpoolUnused(ctx context.Context, c *objects.Change) error {
	at, isKept := zpoolAt(c.State), onDestroy(c.State) == keepPool
	volumes, err := volumesOnZpool(ctx, c.Client, at, isKept)
	if err != nil {
		return err
	}
	var users, strays []objects.User
	var names []string
	for _, volume := range volumes {
		user := ownerOf(volume)
		if user.Label = volume.VolID; volume.VMID == 0 || volume.Content == "backup" {
			user = objects.Users("file", "file", []string{volume.VolID})[0]
		}
		users, names = append(users, user), append(names, volume.VolID)
		if !c.Rechecks && referringOwner(ctx, c.Client, volume) == nil {
			strays = append(strays, user)
		}
	}
	inUse := func(labels string) error {
		return fmt.Errorf("these volumes are on it: %s. Move or delete them in an earlier apply. "+
			"If this plan destroys their guests, let those refer to the pool's storage, or destroy them first with -target. %s", labels, forgetInstead)
	}
	switch staying := c.Staying(strays); {
	case len(staying) > 0: // They do not keep their storage, and without that, no later run could list them.
		return inUse(objects.JoinNames(staying))
	case len(volumes) > 0 && c.Rechecks:
		return inUse(objects.JoinNames(names))
	case len(volumes) > 0:
		objects.RefuseUnlessDestroyed(ctx, c.Data(), users, c.Diags, func(labels string, diags *diag.Diagnostics) { addZpoolRefusal(c, inUse(labels), diags) })
		return nil
	case isKept:
		return nil
	}
	// No list has the volumes of a deleted storage. ZFS frees the space of deleted volumes in the background.
	reads := 0
	return c.Client.Retry(ctx, func() (again bool, err error) {
		bytes, err := allocatedIn(ctx, c.Client, at)
		if !c.Rechecks && bytes >= newZpoolBytes && bytes < emptyZpoolBytes {
			c.Diags.AddWarning("A ZFS pool that is destroyed may not be empty", fmt.Sprintf("ZFS pool %s on %s has %d MiB that no storage lists. That may be metadata, "+
				"or files or volumes that are lost with it. Check with `zfs list -r %[1]s` on the node.", at["name"], at["node"], bytes>>20))
		}
		if reads++; err != nil || bytes < emptyZpoolBytes {
			return false, err
		}
		return c.Rechecks && reads < usageReads, fmt.Errorf("it has %.1f GiB of data that no storage lists, such as the volumes of a deleted storage. "+
			"Delete the data first (`zfs list -r %s` shows it), or destroy the pool in the web interface. %s", float64(bytes)/(1<<30), at["name"], forgetInstead)
	})
}
