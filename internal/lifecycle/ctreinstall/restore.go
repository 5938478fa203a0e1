package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// A restore in place is a reinstall whose source is a backup. PVE's own restore over a container deletes all of its
// volumes before it has read the backup. So the holder is restored first, as a trial, while the container still runs.
// PVE cannot reassign a root volume, so the backup is then restored a second time, under the container's VMID. The
// holder's copies stay until that has succeeded, unless they take its room, or the slot of a kept volume.

// Backup is the source of a restore in place.
type Backup struct {
	VolID string
	// Config is the configuration in the backup.
	Config *guestconfig.Config
	// LimitKiB is the bandwidth limit in KiB/s, or 0 for PVE's default.
	LimitKiB int
	// IgnoresRoom is set if the backup is tried even if a storage is certain to have no room for it.
	IgnoresRoom bool
}

func (r *Reinstallation) restores() bool { return r.spec.Backup.VolID != "" }

// verb names the operation in messages.
func (r *Reinstallation) verb() string {
	if r.restores() {
		return "restore"
	}
	return "reinstall"
}

// isTrialOfBackup reports whether a holder container still has the volumes of its backup, and none of its guest.
func isTrialOfBackup(config *guestconfig.Config) bool {
	marker, _ := config.Marker()
	return marker.Creating && records.TriedBackupIn(config.Description()).VolID != ""
}

// newSettings returns the settings of the new container. A template is not unpacked into a slot that is kept. A backup
// needs all its slots, or their files would end up on the root volume.
func (r *Reinstallation) newSettings() map[string]string {
	settings := maps.Clone(r.spec.New.Settings)
	maps.DeleteFunc(settings, func(slot, _ string) bool { return !r.restores() && slices.Contains(r.spec.Keep, slot) })
	return settings
}

// create creates the new container or the holder container from the template or the backup.
func (r *Reinstallation) create(ctx context.Context, s lifecycle.ContainerSpec) (lifecycle.Created, error) {
	if !r.restores() {
		return lifecycle.CreateContainer(ctx, r.c, s)
	}
	s.Settings["protection"] = codec.FormatBool(false)
	return lifecycle.Restore(ctx, r.c, lifecycle.RestoreSpec{
		Kind: guestconfig.KindContainer, Node: s.Node, Archive: r.spec.Backup.VolID, Storage: codec.ParseMount(s.Settings[rootSlot]).Storage(), Pool: s.Pool,
		Name: s.Name, Description: s.Description, UID: s.UID, VMID: s.VMID, Source: s.Source, Stopped: s.Stopped, Settings: s.Settings,
		KeepsIdentity: s.VMID == r.guest.VMID, LimitKiB: r.spec.Backup.LimitKiB, Progress: s.Progress,
	})
}

// tryBackup restores the backup to a new holder container. The argument old is the container's ownership marker.
func (r *Reinstallation) tryBackup(ctx context.Context, old records.Marker) error {
	if err := r.checkArchiveSize(ctx); err != nil {
		return err
	}
	mounts := maps.Clone(r.spec.New.Settings)
	maps.DeleteFunc(mounts, func(key, _ string) bool { return !guestconfig.IsMount(key) })
	claimed, err := RoomForTrial(r.guest.Node, r.spec.Backup.VolID, mounts, r.spec.OldConfig).Claim(ctx, r.c, r.spec.Backup.IgnoresRoom, nil)
	if err != nil {
		return fmt.Errorf("the container was not changed: %w", err)
	}
	defer claimed.Release()
	tried := records.TriedBackup{
		VolID: r.spec.Backup.VolID, Request: records.RequestIn(r.spec.New.Source), OldProgress: old.Progress, Config: essentialsOf(r.spec.Backup.Config, r.guest.VMID),
	}
	tried.Copies = slices.DeleteFunc(slices.Sorted(maps.Keys(mounts)), func(slot string) bool { return slot == rootSlot || slices.Contains(r.spec.Keep, slot) })
	spec := r.holderSpec(tried.String())
	spec.Settings = mounts
	spec.Settings["onboot"] = codec.FormatBool(false)
	created, err := r.create(ctx, spec)
	switch {
	case errors.As(err, new(*lifecycle.UnfinishedError)):
		return r.adoptHolder(ctx, err, func() error {
			claimed.Release()
			return r.tryBackup(ctx, old)
		})
	case err != nil:
		return r.explainFailedTrial(ctx, created.Guest, err)
	}
	r.holder = created.Guest
	return nil
}

// tarRecord is the size of the records that tar writes. It fills the last one.
const tarRecord = 10240

// checkArchiveSize rejects an uncompressed backup that is cut short. tar takes a cut between two files for the end of
// the archive, so its trial would succeed.
func (r *Reinstallation) checkArchiveSize(ctx context.Context) error {
	volid := r.spec.Backup.VolID
	if !strings.HasSuffix(volid, ".tar") {
		return nil
	}
	archive, _, err := r.c.Storage.Volume(ctx, r.guest.Node, volid)
	if err != nil {
		return fmt.Errorf("the container was not changed, because the size of its backup cannot be read: %w", err)
	}
	if archive.Size%tarRecord != 0 {
		return fmt.Errorf("the container was not changed, because the backup %s is cut short: its %d bytes are no whole number of tar's records. "+
			"Copy the file again, or set restore_from to another backup", volid, archive.Size)
	}
	return nil
}

// essentialsOf returns the keys of a backup from which a later run can repeat its restore.
func essentialsOf(backup *guestconfig.Config, vmid int) map[string]string {
	essentials := maps.Clone(backup.Current)
	maps.DeleteFunc(essentials, func(key, _ string) bool {
		return !guestconfig.IsMount(key) && !guestconfig.NetworkSlots.Has(key) && key != "hostname" && key != "unprivileged"
	})
	if marker, isMarked := records.ParseMarker(backup.Description(), vmid); isMarked {
		essentials["description"] = marker.String()
	}
	return essentials
}

// explainFailedTrial adds the remedies to the error of a trial. The argument trial has a VMID if it may still exist.
func (r *Reinstallation) explainFailedTrial(ctx context.Context, trial proxmox.Guest, err error) error {
	err = fmt.Errorf("the container was not changed, because its backup cannot be restored to a temporary container: %w", err)
	if apierrors.IsNoSpace(err) && !apierrors.IsNoSpaceToUnpack(err) {
		err = fmt.Errorf("%w. %s", err, proxmox.RestoreRoomRemedy)
	}
	if trial.VMID == 0 || ctx.Err() != nil {
		return err
	}
	if s, readErr := r.c.Gate.Observe(ctx, trial); readErr != nil || !lifecycle.IsUnsettled(s) {
		return err
	}
	return fmt.Errorf("%w\n\nProxmox VE has left container %d with the lock \"create\". That blocks no later apply. To remove it, run \"pct unlock %[2]d && "+
		"pct destroy %[2]d --destroy-unreferenced-disks\" on node %s", err, trial.VMID, trial.Node)
}

// requireBackup fails if the backup is gone since its trial, as after a prune job.
func (r *Reinstallation) requireBackup(ctx context.Context) error {
	if !r.restores() {
		return nil
	}
	if _, err := r.c.Storage.BackupConfig(ctx, r.guest.Node, r.spec.Backup.VolID); err != nil {
		//nolint:errorlint // Its "does not exist" is not about the container.
		return fmt.Errorf("the container was not destroyed, because its backup %s can no longer be read: %v. If it was pruned, set restore_from to another one", r.spec.Backup.VolID, err)
	}
	return nil
}

// describeCopies returns a sentence about the data that the holder container still has from its trial, or "".
func (r *Reinstallation) describeCopies(ctx context.Context) string {
	if !r.restores() {
		return ""
	}
	holder, err := r.c.Containers.Pending(ctx, r.holder.Node, r.holder.VMID)
	if err != nil {
		return ""
	}
	tried := records.TriedBackupIn(holder.Description())
	if tried.VolID == "" {
		return ""
	}
	copies := slices.DeleteFunc(tried.Copies, func(slot string) bool { return holder.Get(slot) == "" })
	return fmt.Sprintf(". It also has the data of %s in %s, until the restore is finished. If that backup is lost, copy the data from there first",
		tried.VolID, strings.Join(append([]string{rootSlot}, copies...), ", "))
}

// measureTrial records the space that the trial's mount points use. It returns the storages that have room for a second
// restore beside them.
func (r *Reinstallation) measureTrial(ctx context.Context, trial, old *guestconfig.Config) (roomy map[string]bool) {
	r.triedSizes, roomy = map[string]codec.Size{}, map[string]bool{}
	storages, _ := r.c.View.Storages(ctx, r.holder.Node) // A storage that cannot be listed has no room.
	needed := map[string]codec.Size{}
	for slot, volid := range trial.Volumes() {
		storage := storages.Named(codec.ParseMount(volid).Storage())
		_, used, _ := r.c.Storage.Usage(ctx, r.holder.Node, volid) // A size that cannot be read does not stop the restore.
		if slot != rootSlot {
			r.triedSizes[storage.Storage] += used
		}
		if used == 0 || storage.Features().Thick {
			used = guestconfig.SizeIn(trial.Get(slot))
		}
		needed[storage.Storage] += used
	}
	for name := range r.triedSizes {
		freed, _ := r.freedByDestroy(ctx, old, storages.Named(name)) // Room that cannot be read is not counted on.
		roomy[name] = r.c.HasRoom(ctx, r.holder.Node, name, max(needed[name]-freed, 0))
	}
	return roomy
}

// endTrial deletes those mount points of a holder container that has tried a backup which cannot stay. It also removes the
// backup's group tags, which would make it a member of the container's groups. The argument old is the container.
func (r *Reinstallation) endTrial(ctx context.Context, old *guestconfig.Config) error {
	own, err := r.c.Gate.Own(ctx, r.holder)
	if err != nil || !isTrialOfBackup(own.Config()) {
		return err
	}
	trial := own.Config()
	roomy, recorded := r.measureTrial(ctx, trial, old), records.TriedBackupIn(trial.Description()).Copies
	copies := lifecycle.DeletionsIn(trial, slices.DeleteFunc(volumeSlots(trial), func(slot string) bool {
		return slices.Contains(recorded, slot) && roomy[codec.ParseMount(trial.Get(slot)).Storage()]
	})...)
	_, err = lifecycle.Configure(ctx, r.c, r.holder, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		switch user, _ := records.SplitTags(config.Get("tags")); user {
		case config.Get("tags"):
			return proxmox.ConfigUpdate{}, nil
		case "":
			return proxmox.ConfigUpdate{Delete: []string{"tags"}}, nil
		default:
			return proxmox.ConfigUpdate{Set: map[string]string{"tags": user}}, nil
		}
	})
	if err == nil && len(copies) > 0 {
		err = lifecycle.DeleteVolumes(ctx, r.c, r.holder, nil, copies)
	}
	if err != nil {
		return fmt.Errorf("cannot empty the temporary %s: %w", r.holder, err)
	}
	return nil
}
