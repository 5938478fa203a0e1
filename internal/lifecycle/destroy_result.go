package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// readResult finds the volumes that a successful destroy task has left behind. config is the guest's last
// configuration. The task's log is read only if the storages' volume lists do not suffice.
func (d *destruction) readResult(ctx context.Context, config *guestconfig.Config, result proxmox.TaskResult) {
	t := d.tracker
	t.read(result.Log, false)
	found := t.find(ctx, nil)
	// PVE 8 ends the task with OK even if it could not delete a volume. The saved memory of a snapshot, and
	// unreferenced disks, can be on any storage, so only the log would show that they are left.
	mayHaveUnlistedVolumes := config.Get("parent") != "" || found.partial
	vmMayHideFailure := config.Kind == guestconfig.KindVM && (mayHaveUnlistedVolumes || d.isOnLVMOfPVE8(ctx))
	mayHideFailure := vmMayHideFailure || d.o.DestroyUnreferencedDisks
	if result.Log == nil && (mayHideFailure || !found.isEmpty()) {
		var err error
		result.Log, err = d.c.Tasks.ReadLog(ctx, result.UPID)
		t.read(result.Log, false)
		t.hadErrors = t.hadErrors || err != nil
		if t.hadErrors {
			found = t.find(ctx, nil)
		}
	}
	d.found = &found
	for _, storage := range found.removed {
		d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("Storage %s was deleted during the apply, so the guest's volumes may still be on it. "+
			"If you add the storage again, delete its volumes with VMID %d.", storage, config.VMID))
	}
	d.result.Warnings = append(d.result.Warnings, slices.DeleteFunc(warningsOf(result), proxmox.IsAboutLeftover)...)
}

// isOnLVMOfPVE8 reports whether the cluster runs PVE 8 and the guest may have had a volume on LVM. If the volume
// group was missing there, neither the task's status nor the storage's volume list shows that a deletion failed.
func (d *destruction) isOnLVMOfPVE8(ctx context.Context) bool {
	if version, seen := d.c.View.CachedVersion(); !seen || version.Major >= 9 {
		return false
	}
	return slices.ContainsFunc(d.tracker.storages(), func(name string) bool {
		storage, _, err := d.c.View.StorageConfig(ctx, name)
		return err != nil || storage.Type == "lvm"
	})
}

// freeLeftovers deletes the volumes that are left of the destroyed guest.
func (d *destruction) freeLeftovers(ctx context.Context) error {
	t := d.tracker
	if d.result.Unmanaged != nil {
		holder, err := findHolder(ctx, d.c, d.guest, d.result.Unmanaged.Found)
		if holder == nil {
			return err
		}
		d.result.Unmanaged = nil
		return finishHolder(ctx, d.c, holder)
	}
	if d.found == nil { // The task's end was not seen.
		d.result.WasGone = !d.requested
		if !t.readLastDestroy(ctx) && d.guest.GuestKind() == guestconfig.KindVM {
			t.hadErrors = true
		}
		d.found = new(t.find(ctx, nil))
	}
	if err := t.freeOrphans(ctx, *d.found, "", ""); err != nil {
		return err
	}
	if err := t.unprovenError(); err != nil {
		d.result.Warnings = append(d.result.Warnings, err.Error())
	}
	return ctx.Err()
}

// recreateDeletedVolume prepares the retry of a container's destroy, and reports whether it changed anything. A
// destroy task that fails halfway leaves the container referring to volumes that no longer exist. On Ceph and LVM,
// every later task then fails to delete those volumes, so an empty volume is created under the missing volume's name.
func (d *destruction) recreateDeletedVolume(ctx context.Context, cause error) (replaced bool) {
	failed, ok := errors.AsType[*apierrors.TaskError](cause)
	if d.guest.GuestKind() != guestconfig.KindContainer || !ok {
		return false
	}
	named := func(volid string) bool { return strings.Contains(failed.ExitStatus, keyOf(volid).name) }
	seen, err := d.c.Gate.Own(ctx, d.guest)
	if err != nil {
		return false
	}
	missing := missingVolumes(ctx, d.c, seen.Config(), slices.DeleteFunc(referencesOf(seen.Config()).deleted, func(volid string) bool { return !named(volid) }))
	if len(missing) == 0 {
		return false
	}
	_, err = PerformAt(ctx, d.c, d.site, d.guest, seen, func(own *proxmox.Owned) error {
		for slot, volid := range own.Config().Volumes() {
			if slices.Contains(missing, volid) {
				volume, err := d.c.Gate.OwnVolume(ctx, own, slot)
				if err != nil {
					return err
				}
				replaced = true
				return d.c.Storage.Recreate(ctx, volume)
			}
		}
		return nil
	})
	return replaced && err == nil
}
