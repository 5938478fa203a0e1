package lifecycle

import (
	"cmp"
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
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// Migrate moves a guest to another node and waits for the migration. A running VM keeps running. A running container is
// restarted, even if the migration fails. Migrate does nothing if the guest is already on the target. The argument
// storage names the storage for the volumes that must be copied, and "" means the storage of the same name on the
// target. It returns the guest's PVE configuration from before the migration. If the error is a
// [*proxmox.DamagedCopyError], the guest has moved nevertheless.
func Migrate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, target, storage string, o PowerOptions) (*guestconfig.Config, error) {
	var before *guestconfig.Config
	err := c.Retry(ctx, func() (again bool, err error) {
		before, err = migrate(ctx, c, guest, own, target, storage, o)
		own = nil
		return errors.Is(err, errReplicating), err
	})
	return before, err
}

// errReplicating postpones the migration of an HA-managed container while a replication job runs. HA would shut the
// container down, and the migration would then fail on the job's lock.
var errReplicating = errors.New("the migration has not begun, because a replication job of the container is still running")

// isReplicating reports whether a replication job of one of the guests is known to be running on a node.
func isReplicating(ctx context.Context, c *proxmox.Client, node string, guests []proxmox.Guest) bool {
	return slices.ContainsFunc(guests, func(guest proxmox.Guest) bool {
		// If the jobs cannot be read, the migration reports the lock.
		jobs, _ := c.Replication.OnNode(ctx, node, guest.VMID)
		return slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool { return job.PID != 0 })
	})
}

func migrate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, target, storage string, o PowerOptions) (*guestconfig.Config, error) {
	restarts := false
	var notRetried error
	var copied proxmox.Copy
	var startedByHA []proxmox.Guest
	before, err := PerformIdle(ctx, c, limiter.Site{Node: guest.Node}, guest, own, o.Progress, func(own *proxmox.Owned) error {
		if own.Node() == target {
			return nil
		}
		guest.Node = own.Node()
		status, err := c.Guests(guest.GuestKind()).Status(ctx, own.Node(), own.VMID())
		if err != nil {
			return err
		}
		if err := checkStateAllows(c.StateOf(ctx, guest, status), gueststate.Only(gueststate.Migrate)); err != nil {
			return err
		}
		var move HAMove
		if status.HA.Managed {
			if move, err = CheckHAMove(ctx, c, guest, target); err != nil {
				return err
			}
			if move.Refusal != "" {
				return fmt.Errorf("cannot migrate to %s: %s", target, move.Refusal)
			}
			if startedByHA, err = move.runningContainers(ctx, c, guest, status.Running()); err != nil {
				return err
			}
			if isReplicating(ctx, c, guest.Node, startedByHA) {
				return errReplicating
			}
		}
		copied = proxmox.Copy{Node: target, Began: c.Clock.Now(), Kind: proxmox.CopyByMigration}
		mayHideErrors := func(slot string) bool { return !mirrorNoticesErrors(own.Config(), slot) }
		if !status.Running() || slices.ContainsFunc(slices.Collect(maps.Keys(own.Config().Volumes())), mayHideErrors) {
			for _, source := range StoragesOfVolumes(own.Config()) {
				copied.Storages = append(copied.Storages, proxmox.MigrationTarget(storage, source))
			}
		}
		var upid codec.UPID
		if guest.GuestKind() == guestconfig.KindContainer {
			restarts = restarts || status.Running()
			upid, err = c.Containers.Migrate(ctx, own, target, storage, status.Running(), o.ShutdownTimeout)
		} else {
			upid, err = c.VMs.Migrate(ctx, own, target, storage, status.Running())
		}
		if err != nil {
			return err
		}
		defer c.View.Drop(target)
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: o.Progress})
		haStopsContainers := err == nil && len(startedByHA) > 0
		for _, each := range append([]proxmox.Guest{guest}, move.Along...) {
			if err == nil && upid.Type == taskHAMigrate {
				err = awaitMove(ctx, c, each, target, upid)
			}
		}
		// Do not retry: each attempt would shut the containers down again.
		if haStopsContainers && apierrors.IsLockTimeout(err) {
			notRetried = migrationError(ctx, c, own.Config(), target, err)
			return nil
		}
		if err != nil {
			return migrationError(ctx, c, own.Config(), target, err)
		}
		return nil
	})
	err = cmp.Or(err, notRetried)
	if restarts {
		ctx = proxmox.WhileDown(ctx, guest.Node, target)
	}
	for _, container := range startedByHA {
		if err == nil {
			container.Node = target
			err = awaitHAPower(ctx, c, container, PowerRunning, PowerOptions{})
		}
	}
	if err == nil {
		err = c.CheckCopy(ctx, copied)
	}
	if proxmox.IsDamagedCopy(err) {
		err = fmt.Errorf("%w. The guest is on %s now, and Proxmox VE has deleted the old volumes. If they had data of value, restore it from a backup", err, target)
	}
	if restarts && errors.As(err, new(*apierrors.TaskError)) {
		// PVE restarts the container itself, unless the task dies or fails before its first phase.
		if _, stopped := Power(ctx, c, guest, nil, PowerRunning, o); stopped != nil {
			err = errors.Join(err, fmt.Errorf("cannot restart the container: %w", stopped))
		}
	}
	return before, err
}

// migrationError explains why a migration task has failed. The task also fails if the guest has moved, but PVE could
// not delete a copied volume on the old node.
func migrationError(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, target string, cause error) error {
	if left := apierrors.LeftByMigration(cause); len(left) > 0 {
		return fmt.Errorf("it was migrated to %s, but the old copies of %s remain on %s. Delete them with `pvesm free` on %[3]s, not on %[1]s, and apply again: %[4]w",
			target, strings.Join(left, ", "), config.Node, cause)
	}
	return fmt.Errorf("cannot migrate to %s%s: %w", target, migrationAdvice(ctx, c, config, cause), cause)
}

// migrationAdvice returns a remedy to insert into the error of a failed migration, or "" if it knows none. It
// recognizes a lock timeout, and three kinds of volume that PVE cannot migrate: a cloud-init drive, whose volume a
// rollback does not restore, an unused disk, and a volume that only snapshots refer to. The task's log names the
// volume, but not its kind.
func migrationAdvice(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, cause error) string {
	failed, ok := errors.AsType[*apierrors.TaskError](cause)
	if !ok {
		return ""
	}
	// The migration is not retried, because each attempt copies the volumes and restarts a container.
	if apierrors.LogsLockTimeout(failed) {
		return " while another task, such as a replication run, holds a lock (apply again when that task has ended)"
	}
	refusals := slices.DeleteFunc(slices.Clone(failed.LogTail), func(line string) bool { return !strings.Contains(line, "can't migrate local") })
	if len(refusals) == 0 {
		return ""
	}
	isRefused := func(volid string) bool { return strings.Contains(strings.Join(refusals, "\n"), "'"+volid+"'") }
	for _, drive := range config.CDROMs() {
		if drive.IsCloudInit() && isRefused(drive.Volume) {
			return fmt.Sprintf(" (if its cloud-init drive's volume is missing, create it with `qm cloudinit update %d`)", config.VMID)
		}
	}
	for _, slot := range slices.Sorted(maps.Keys(config.WantedValues())) {
		if guestconfig.UnusedSlots.Has(slot) && isRefused(codec.VolumeIn(config.Wanted(slot))) {
			return fmt.Sprintf(" (if the volume of %s is missing, remove that unused disk in Proxmox VE)", slot)
		}
	}
	// If this read fails, the migration's error is returned without advice.
	snapshots, _ := c.Guests(config.Kind).SnapshotsByVolume(ctx, config.Node, config.VMID)
	for _, volid := range slices.Sorted(maps.Keys(snapshots)) {
		if !config.RefersTo(volid) && isRefused(volid) {
			return fmt.Sprintf(" until you delete the snapshots that refer to %s (%s)", volid, strings.Join(snapshots[volid], ", "))
		}
	}
	return ""
}
