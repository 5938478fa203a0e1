package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Configure changes a guest's configuration in PVE, and returns the configuration from before the change. The function
// build receives the configuration that the ownership check has read, and returns the update. It is called again after
// each concurrent modification. An empty update sends no request.
//
// If PVE rejects a change to a running guest, it still leaves the change pending, so Configure reverts the change.
// Configure also deletes an imported disk that may be damaged.
func Configure(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, build func(*guestconfig.Config) (proxmox.ConfigUpdate, error)) (*guestconfig.Config, error) {
	return configure(ctx, c, guest, own, build, false)
}

// ConfigureForRestart is [Configure] for a caller that restarts the guest if changes are pending. If PVE cannot apply
// a change to the running VM but a restart would apply it, the change stays pending and no error is returned.
func ConfigureForRestart(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, build func(*guestconfig.Config) (proxmox.ConfigUpdate, error)) (*guestconfig.Config, error) {
	return configure(ctx, c, guest, own, build, true)
}

func configure(
	ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, build func(*guestconfig.Config) (proxmox.ConfigUpdate, error), restarts bool,
) (*guestconfig.Config, error) {
	var tried proxmox.ConfigUpdate
	var first *guestconfig.Config // The configuration before the first attempt that may have had an effect.
	imports, began := map[string]string{}, c.Clock.Now()
	t := NewVolumeTracker(c, guest)
	before, err := Perform(ctx, c, guest, own, func(own *proxmox.Owned) error {
		update, err := build(own.Config())
		if keys := deletedKeysWithPendingValue(own.Config(), update); err == nil && len(keys) > 0 {
			if own, err = deleteWithPendingValues(ctx, c, guest, own, keys); err != nil {
				return err
			}
			update, err = build(own.Config())
		}
		if update = withStillPending(update, tried, own.Config()); err != nil || IsEmptyUpdate(update) {
			return err
		}
		tried = update
		maps.Copy(imports, importsIn(update.Set))
		err = WriteTracked(ctx, t, own, update)
		if first == nil && !apierrors.IsDigestMismatch(err) {
			first = own.Config()
		}
		return ignoreRootBusError(ctx, c, own.Config(), err)
	})
	if restarts && apierrors.NeedsRestart(err) {
		err = nil
	}
	if err != nil && before != nil && first != nil {
		before = first
	}
	err = RevertRejected(ctx, c, guest, before, tried, err)
	mayHaveImported := len(imports) > 0 && first != nil // PVE writes key by key, so a failed change may have imported them.
	if mayHaveImported && (err == nil || ctx.Err() == nil) {
		err = errors.Join(err, checkImports(ctx, c, guest, first, imports, began))
	}
	return before, t.CleanUp(ctx, err)
}

// ignoreRootBusError returns nil if err only says that a device on the root bus of a running ARM VM could not be
// hot-plugged or unplugged. PVE tries that although it cannot work, and then leaves the change pending, like any
// other change that needs a restart.
func ignoreRootBusError(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, err error) error {
	if !apierrors.FailsOnlyToPlug(err, guestconfig.IsOnRootBus) {
		return err
	}
	arch := config.Get("arch")
	isARM := proxmox.ArchitectureNamed(arch) == proxmox.ARM || (arch == "" && c.View.IsARMNode(ctx, config.Node))
	if isARM {
		return nil
	}
	return err
}

// withStillPending returns the update to send in a retry: the argument retry, plus the keys that the failed update
// (tried) has left pending. Those keys must be sent again, because PVE applies to a running guest only the keys that a
// request names.
func withStillPending(retry, tried proxmox.ConfigUpdate, config *guestconfig.Config) proxmox.ConfigUpdate {
	set, deleted := map[string]string{}, slices.Clone(retry.Delete)
	for _, key := range config.UnappliedKeys() {
		isDeleted := slices.Contains(config.PendingDelete, key)
		needsProtectionOff := guestconfig.IsMount(key) || (guestconfig.IsDrive(key) && isDeleted)
		switch {
		case retry.Set[key] != "", slices.Contains(retry.Delete, key), slices.Contains(retry.Revert, key):
		case IsProtected(config) && needsProtectionOff: // PVE would reject the request.
		case slices.Contains(tried.Delete, key) && isDeleted:
			deleted = append(deleted, key)
		case tried.Set[key] != "" && config.Pending[key] != "" && key != "cipassword":
			// PVE masks the pending password, and applies it even if the request omits it.
			set[key] = config.Pending[key]
		}
	}
	// When a request deletes a device, PVE recomputes the pending boot order from the current boot order. So the
	// pending order is sent again.
	if order := config.Pending["boot"]; order != "" && len(deleted) > len(retry.Delete) && !slices.Contains(deleted, "boot") {
		set["boot"] = order
	}
	maps.Copy(set, retry.Set)
	retry.Set, retry.Delete = set, deleted
	return retry
}

// RevertRejected reverts the values that the update in the argument tried, which PVE has rejected, has left pending. It
// returns err, the error of the update, together with any error of the revert.
func RevertRejected(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, before *guestconfig.Config, tried proxmox.ConfigUpdate, err error) error {
	wasRejected := errors.As(err, new(*apierrors.Error)) || errors.As(err, new(*apierrors.TaskError))
	if !wasRejected || before == nil || ctx.Err() != nil {
		return err
	}
	return errors.Join(err, RevertPending(ctx, c, guest, before, tried))
}

// WriteTracked sends one configuration update, and records in the tracker t the volumes that the update may leave
// behind. An update that creates or deletes a VM's volume runs as a task, because outside a task ZFS times out after 10
// seconds and the API after 30.
func WriteTracked(ctx context.Context, t *VolumeTracker, own *proxmox.Owned, update proxmox.ConfigUpdate) error {
	c, guest := t.c, t.guest
	if guest.GuestKind() == guestconfig.KindContainer || !needsStorage(own.Config(), update) {
		return c.Guests(guest.GuestKind()).Update(ctx, own, update)
	}
	if err := checkImportSources(ctx, c, own.Node(), update.Set); err != nil {
		return err
	}
	t.writesTo(storagesOf(update.Set)...)
	drives := DeletedBy(own.Config(), update)
	err := t.delete(ctx, own, drives, nil, func() (codec.UPID, error) { return c.VMs.UpdateAsync(ctx, own, update) })
	if _, ok := errors.AsType[*apierrors.TaskError](err); ok { // PVE writes key by key, so the drive may be gone before another key fails.
		t.expectGone(drives...)
	}
	return err
}

// needsStorage reports whether a change creates or deletes a volume.
func needsStorage(config *guestconfig.Config, u proxmox.ConfigUpdate) bool {
	for slot, value := range u.Set {
		if guestconfig.VolumeSlots.Has(slot) && codec.RequestsVolume(value) {
			return true
		}
	}
	return len(DeletedBy(config, u)) > 0
}

// DeletedBy returns the volumes of the cloud-init drives that an update removes or replaces. PVE deletes these
// volumes as part of the update.
func DeletedBy(config *guestconfig.Config, u proxmox.ConfigUpdate) (volids []string) {
	for slot, drive := range config.CDROMs() {
		if _, set := u.Set[slot]; drive.IsCloudInit() && (set || slices.Contains(u.Delete, slot)) {
			volids = append(volids, drive.Volume)
		}
	}
	return volids
}

// IsEmptyUpdate reports whether an update would change nothing.
func IsEmptyUpdate(u proxmox.ConfigUpdate) bool {
	return len(u.Set) == 0 && len(u.Delete) == 0 && len(u.Revert) == 0
}

// RevertPending reverts the pending values that an update (tried) has added, and deletes the volumes that PVE created
// for them. The argument before is the guest's PVE configuration from before the update.
func RevertPending(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, before *guestconfig.Config, tried proxmox.ConfigUpdate) error {
	ctx = proxmox.Recovering(ctx)
	var left, made []string
	_, err := Perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		left = nil
		for _, key := range own.Config().UnappliedKeys() {
			_, set := tried.Set[key]
			if (set || slices.Contains(tried.Delete, key)) && !slices.Contains(before.UnappliedKeys(), key) {
				left = append(left, key)
			}
		}
		if len(left) == 0 {
			return nil
		}
		made = append(made, newVolumes(before, own.Config(), left)...)
		return c.Guests(guest.GuestKind()).Update(ctx, own, proxmox.ConfigUpdate{Revert: left})
	})
	if err != nil && len(left) > 0 {
		return fmt.Errorf("the rejected change is still pending (%v) because reverting it failed: %w", left, err)
	}
	return deleteRevertedVolumes(ctx, c, guest, made)
}

// Grow resizes a volume to size. It does nothing if the volume already has that size, and fails without changing
// anything if it is larger. It returns the guest's PVE configuration from before the change.
func Grow(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, slot string, size codec.Size, progress func(line string)) (before *guestconfig.Config, _ error) {
	err := RepeatResize(ctx, c, func(isRepeated bool) (err error) {
		before, err = Perform(ctx, c, guest, own, growCall(ctx, c, guest, slot, size, isRepeated, progress))
		own = nil
		return err
	})
	return before, err
}

func growCall(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, slot string, size codec.Size, followsTimeout bool, progress func(line string)) func(*proxmox.Owned) error {
	return func(own *proxmox.Owned) error {
		has, ok := own.Config().SizeOf(slot)
		switch {
		case !ok:
			return fmt.Errorf("%s has no volume in slot %s", guest, slot)
		case has != nil && has.Satisfies(size):
			return nil
		case has != nil && *has > size:
			return fmt.Errorf("volume %s of %s is %s, larger than the requested %s: volumes cannot be shrunk", slot, guest, has, size)
		}
		volume, err := c.Gate.OwnVolume(ctx, own, slot)
		if err != nil {
			return err
		}
		upid, err := c.Guests(guest.GuestKind()).Resize(ctx, volume, size)
		if err == nil {
			_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: progress, ReadLog: proxmox.ResizeHidesFailures(guest.GuestKind())})
		}
		hasFileSystem := guest.GuestKind() == guestconfig.KindContainer && !strings.Contains(own.Config().Get(slot), "subvol-")
		switch {
		case !HasSizeAlready(err, has, size):
			return err
		case followsTimeout && hasFileSystem:
			return fmt.Errorf("a resize that timed out has grown the volume to %s, but not its file system. "+
				"Proxmox VE grows that only along with the volume: raise size_gib once more, and apply", size)
		}
		return nil // Only size= in the configuration is stale.
	}
}

// HasSizeAlready reports whether a resize failed because the volume already has the requested size. The argument shown
// is the disk's size= option in PVE. On LVM, the volume can be larger than that, so that PVE rejects the resize as
// shrinking.
func HasSizeAlready(err error, shown *codec.Size, size codec.Size) bool {
	mayCoverSize := shown != nil && shown.MayCover(size)
	return apierrors.IsSameSize(err) || (apierrors.IsShrinking(err) && mayCoverSize)
}

// RegenerateCloudInit rebuilds the image in a VM's cloud-init drive. See
// [proxmox.VMService.RegenerateCloudInit].
func RegenerateCloudInit(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned) error {
	_, err := Perform(ctx, c, guest, own, func(own *proxmox.Owned) error { return c.VMs.RegenerateCloudInit(ctx, own) })
	return err
}

// newVolumes returns the volumes that PVE has just created for an update that it then rejected. They are the volumes of
// the pending disks in the given keys that the guest's configuration did not have before the update.
func newVolumes(before, config *guestconfig.Config, keys []string) []string {
	var volumes []string
	for _, key := range keys {
		value, pending := config.Pending[key]
		if !pending || !guestconfig.DiskSlots.Has(key) || before.Get(key) != "" {
			continue
		}
		disk, err := codec.ParseDisk(value)
		isStorageDisk := err == nil && !disk.IsCDROM() && disk.Storage() != ""
		if isStorageDisk && !before.RefersTo(disk.Volume) {
			volumes = append(volumes, disk.Volume)
		}
	}
	return volumes
}

// deleteRevertedVolumes deletes the volumes of reverted disks, which PVE keeps as unused volumes.
func deleteRevertedVolumes(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, volumes []string) error {
	if len(volumes) == 0 {
		return nil
	}
	if err := DeleteVolumes(ctx, c, guest, nil, proxmox.AsUnused(volumes...)); err != nil {
		return fmt.Errorf("the volumes created by the rejected change remain as unused disks (%v) because deleting them failed: %w", volumes, err)
	}
	return nil
}
