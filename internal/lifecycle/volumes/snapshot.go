package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/runfacts"
)

// SnapshotExistsError reports that a guest already has a snapshot with that name, which this call
// did not create.
type SnapshotExistsError struct {
	Guest proxmox.Guest
	Name  string
}

func (e *SnapshotExistsError) Error() string {
	return fmt.Sprintf("%s already has a snapshot named %q", e.Guest, e.Name)
}

// snapshotTurns has a turn for each VMID.
var snapshotTurns runfacts.Turns[int]

// awaitSnapshotTurn waits for the run's other changes to a guest's snapshots, and then for the guest's lock. Each change locks
// the guest, so concurrent ones would fail and be repeated, and their changing locks would look like one that no task holds.
// It returns the permission for the change, which is held if that still serves.
func awaitSnapshotTurn(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, held *proxmox.Owned) (_ *proxmox.Owned, release func(), _ error) {
	release, err := snapshotTurns.Take(ctx, c.Facts, guest.VMID)
	if err != nil {
		return nil, nil, fmt.Errorf("another snapshot of %s is still being created or deleted: %w", guest, err)
	}
	own, _, err := lifecycle.AwaitState(ctx, c, guest, held.IfCurrent(), gueststate.Only(gueststate.Copy))
	if err != nil {
		release()
		return nil, nil, err
	}
	return own, release, nil
}

// TakenSnapshot is the snapshot that [Snapshot] has created.
type TakenSnapshot struct {
	proxmox.Snapshot
	// Unrecorded is the reason why the snapshot could not be recorded in the holder VM of one of the guest's volumes,
	// or nil.
	Unrecorded error
}

// Snapshot creates a snapshot of a guest and returns it as read back from PVE. The snapshot's name is first recorded
// in the holder VMs of the guest's volumes, so that a killed run leaves no unrecorded snapshot.
// own is an unused permission, or nil.
func Snapshot(
	ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, r proxmox.SnapshotRequest, progress func(string),
) (TakenSnapshot, error) {
	own, release, err := awaitSnapshotTurn(ctx, c, guest, own)
	if err != nil {
		return TakenSnapshot{}, err
	}
	defer release()
	config := own.Config()
	held, unread := heldAmong(ctx, c, guest.VMID, attachedForeign(config))
	if err := checkSnapshotName(held, config, r.Name); err != nil {
		return TakenSnapshot{}, err
	}
	unrecorded := errors.Join(unread, recordSnapshotsOf(ctx, c, config, held, recordChange{adds: r.Name}))
	made, err := takeSnapshot(ctx, c, guest, own, r, progress)
	if err != nil && ctx.Err() == nil {
		_ = updateSnapshotRecords(ctx, c, config, attachedForeign(config), recordChange{drops: r.Name}) // At worst, the name stays recorded.
	}
	return TakenSnapshot{Snapshot: made, Unrecorded: unrecorded}, err
}

func takeSnapshot(
	ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, r proxmox.SnapshotRequest, progress func(string),
) (proxmox.Snapshot, error) {
	service := c.Guests(guest.GuestKind())
	before, err := lifecycle.PerformAt(ctx, c, limiter.Site{Node: guest.Node}, guest, own, func(own *proxmox.Owned) error {
		if _, exists, err := FindSnapshot(ctx, c, own.Config(), r.Name); err != nil || exists {
			return orExists(err, guest, r.Name)
		}
		return lifecycle.RunOnce(ctx, c, own, taskPrefix[guest.GuestKind()]+"snapshot", progress, func(own *proxmox.Owned) (codec.UPID, error) { return service.Snapshot(ctx, own, r) })
	})
	if apierrors.IsSnapshotUnsupported(err) {
		err = cmp.Or(CheckNoHostPath(own.Config()), err)
	}
	if err != nil {
		return proxmox.Snapshot{}, freeSavedMemory(ctx, c, guest, r, err)
	}
	if made, exists, _ := FindSnapshot(ctx, c, before, r.Name); exists {
		return made, nil
	}
	own, err = c.Gate.Own(ctx, guest) // The guest may have moved, or be gone.
	if err != nil {
		return proxmox.Snapshot{}, err
	}
	made, exists, err := FindSnapshot(ctx, c, own.Config(), r.Name)
	if err == nil && !exists {
		err = fmt.Errorf("the snapshot %q of %s was created, but no longer exists", r.Name, guest)
	}
	return made, err
}

func orExists(err error, guest proxmox.Guest, name string) error {
	if err != nil {
		return err
	}
	return &SnapshotExistsError{Guest: guest, Name: name}
}

// taskPrefix is the prefix of the task types for each kind of guest.
var taskPrefix = map[guestconfig.Kind]string{guestconfig.KindVM: "qm", guestconfig.KindContainer: "vz"}

// FindSnapshot finds the snapshot with the given name of the guest that config belongs to.
func FindSnapshot(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, name string) (proxmox.Snapshot, bool, error) {
	all, err := c.Guests(config.Kind).Snapshots(ctx, config.Node, config.VMID)
	i := slices.IndexFunc(all, func(s proxmox.Snapshot) bool { return s.Name == name })
	if err != nil || i < 0 {
		return proxmox.Snapshot{}, false, err
	}
	return all[i], true, nil
}

// FindSnapshotWithQuorum is like [FindSnapshot]. But if the snapshot is missing, or isExpected rejects it, the result is
// confirmed on a node that has quorum.
func FindSnapshotWithQuorum(
	ctx context.Context, c *proxmox.Client, config *guestconfig.Config, name string, isExpected func(proxmox.Snapshot) bool,
) (found proxmox.Snapshot, exists bool, err error) {
	_, err = c.FindWithQuorum(ctx, func(ctx context.Context) (_ bool, err error) {
		found, exists, err = FindSnapshot(ctx, c, config, name)
		return exists && isExpected(found), err
	})
	return found, exists, err
}

// checkSnapshot returns an error unless the guest has a snapshot with that name for which isExpected returns true.
func checkSnapshot(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, name string, isExpected func(proxmox.Snapshot) bool) error {
	switch found, exists, err := FindSnapshot(ctx, c, config, name); {
	case err != nil:
		return err
	case !exists:
		return fmt.Errorf("guest %d has no snapshot %q", config.VMID, name)
	case !isExpected(found):
		return fmt.Errorf("the snapshot %q has changed since the plan: it was deleted, and another one with that name was taken at %s. "+
			"Nothing was changed. Plan again", name, SnapshotTime(found))
	}
	return nil
}

// SnapshotTime returns when a snapshot was taken, in RFC 3339. The time distinguishes snapshots that had the same
// name.
func SnapshotTime(s proxmox.Snapshot) string {
	return time.Unix(int64(s.Time), 0).UTC().Format(time.RFC3339)
}

// SetSnapshotDescription changes the description of the named snapshot, provided that isExpected returns true for it.
// own is an unused permission, or nil.
func SetSnapshotDescription(
	ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, name, description string, isExpected func(proxmox.Snapshot) bool,
) error {
	_, err := lifecycle.Perform(ctx, c, guest, own, func(own *proxmox.Owned) error {
		if err := checkSnapshot(ctx, c, own.Config(), name, isExpected); err != nil {
			return err
		}
		return c.Guests(guest.GuestKind()).SetSnapshotDescription(ctx, own, name, description)
	})
	return err
}

// DeletedSnapshot is the result of [DeleteSnapshot].
type DeletedSnapshot struct {
	// HasNamesake is set if a different snapshot has the name, so that nothing was deleted.
	HasNamesake bool
	// Released are the volumes and images that the snapshot had, and that the guest itself no longer has.
	Released []string
}

// DeleteSnapshot deletes the named snapshot, provided that isExpected returns true for it. It succeeds if no snapshot has the
// name. own is an unused permission, or nil.
func DeleteSnapshot(
	ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, name string, isExpected func(proxmox.Snapshot) bool,
) (deleted DeletedSnapshot, _ error) {
	own, release, err := awaitSnapshotTurn(ctx, c, guest, own)
	if err != nil {
		return deleted, err
	}
	defer release()
	service := c.Guests(guest.GuestKind())
	var stale *lifecycle.StaleLockError
	var foreign []string
	config, err := lifecycle.PerformAt(ctx, c, limiter.Site{Node: guest.Node}, guest, own, func(own *proxmox.Owned) error {
		found, exists, err := FindSnapshotWithQuorum(ctx, c, own.Config(), name, isExpected)
		deleted.HasNamesake = exists && !isExpected(found)
		if err != nil || !exists || deleted.HasNamesake {
			return err
		}
		volumes, err := service.SnapshotVolumes(ctx, own.Node(), guest.VMID, name)
		if err != nil {
			return err
		}
		deleted.Released = slices.DeleteFunc(slices.Clone(volumes), func(volid string) bool { return own.Config().SlotOf(volid) != "" })
		if foreign, err = checkVolumesOf(ctx, c, own.Config(), name, volumes, SnapshotDeletion); err != nil {
			return err
		}
		err = lifecycle.RunOnce(ctx, c, own, taskPrefix[guest.GuestKind()]+"delsnapshot", nil, func(own *proxmox.Owned) (codec.UPID, error) { return service.DeleteSnapshot(ctx, own, name) })
		stale = lockLeftBy(ctx, c, guest, err)
		if stale != nil {
			return nil //nolint:nilerr // No retry can succeed, and the stale lock is reported below.
		}
		return err
	})
	if stale != nil {
		return deleted, stale
	}
	if err == nil {
		_ = updateSnapshotRecords(ctx, c, config, foreign, recordChange{drops: name}) // At worst, the name stays recorded.
	}
	return deleted, err
}

// lockLeftBy returns a stale lock error if a snapshot's deletion has timed out on a storage's lock and left the guest
// locked. Otherwise it returns nil.
func lockLeftBy(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, cause error) *lifecycle.StaleLockError {
	failed, ok := errors.AsType[*apierrors.TaskError](cause)
	if !ok || !apierrors.IsLockTimeout(failed) {
		return nil
	}
	if own, err := c.Gate.Own(ctx, guest); err == nil && own.Config().Lock() == "snapshot-delete" {
		return &lifecycle.StaleLockError{Kind: guest.GuestKind(), VMID: guest.VMID, Node: own.Node(), Err: cause}
	}
	return nil
}

// freeSavedMemory deletes the volume for the VM's memory that a failed snapshot has left behind, because that volume
// would make every later snapshot with the same name fail. The volume is ours if the task timed out deleting a
// volume, since the task creates no other volume.
func freeSavedMemory(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, r proxmox.SnapshotRequest, cause error) error {
	failed, isTask := errors.AsType[*apierrors.TaskError](cause)
	if !r.Memory || !isTask {
		return cause
	}
	guest.Node = failed.UPID.Node
	t := lifecycle.NewVolumeTracker(c, guest)
	for _, storage := range proxmox.TaskLog(failed.Log).Volumes().TimedOut {
		for _, extension := range []string{"", ".raw"} {
			t.ExpectNameGone(storage, fmt.Sprintf("vm-%d-state-%s%s", guest.VMID, r.Name, extension))
		}
	}
	return t.CleanUp(ctx, cause)
}

// Rollback rolls a guest back to the named snapshot, provided that isExpected returns true for it. PVE stops the
// guest for a rollback, so the guest is started again if it was running. Rollback first waits for any backup or
// migration.
func Rollback(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, name string, isExpected func(proxmox.Snapshot) bool, progress func(string)) error {
	service := c.Guests(guest.GuestKind())
	status, err := lifecycle.AwaitIdle(ctx, c, guest, progress)
	if err != nil {
		return err
	}
	own, _, err := lifecycle.AwaitState(ctx, c, guest, nil, gueststate.Only(gueststate.Rollback))
	if err != nil {
		return err
	}
	before, err := lifecycle.PerformIdle(ctx, c, limiter.Site{Node: guest.Node}, guest, own, progress, func(own *proxmox.Owned) error {
		if err := checkSnapshot(ctx, c, own.Config(), name, isExpected); err != nil {
			return err
		}
		if _, err := CheckSnapshotVolumes(ctx, c, own.Config(), name, SnapshotRollback); err != nil {
			return err
		}
		return lifecycle.RunOnce(ctx, c, own, taskPrefix[guest.GuestKind()]+"rollback", progress, func(own *proxmox.Owned) (codec.UPID, error) { return service.Rollback(ctx, own, name) })
	})
	if err != nil {
		return err
	}
	unkept := lifecycle.KeepPendingVolumes(ctx, c, guest, before)
	if !status.Running() {
		return unkept
	}
	if _, err = lifecycle.Power(ctx, c, guest, nil, lifecycle.PowerRunning, lifecycle.PowerOptions{Progress: progress}); err != nil {
		return errors.Join(unkept, fmt.Errorf("it was rolled back, but cannot be restarted: %w", err))
	}
	return unkept
}
