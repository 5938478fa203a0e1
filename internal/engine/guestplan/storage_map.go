package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// If a guest changes both node and storage, the migration gets a map from old to new storages, so that each volume is
// copied only once. If that is impossible and the target node has the old storage too, the volumes migrate to the old
// storage first, and are moved afterwards.

// StoredVolume is one of a guest's volumes, as seen by the plan of a migration.
type StoredVolume struct {
	codec.Disk
	Slot string
	// Wanted is the volume's configured storage. It is "" if none is configured, and [predict.Unnamed] if the storage
	// is unknown.
	Wanted string
}

// Leaves reports whether the volume's configured storage differs from its current storage, or may differ.
func (v StoredVolume) Leaves() bool { return v.Wanted != "" && v.Wanted != v.Storage() }

// MayStayOn reports whether the configuration leaves a slot's volume on a storage, or may do so.
func (c *Change) MayStayOn(slot, storage string) bool {
	return slices.Contains([]string{"", storage, predict.Unnamed}, storageIn(c.Kind.DeviceIn(c.Config, slot), "storage"))
}

// StoredVolumes returns the guest's own volumes and its cloud-init drive, sorted by slot.
func (c *Change) StoredVolumes() []StoredVolume {
	var volumes []StoredVolume
	devices := c.State.Devices()
	for _, slot := range slices.Sorted(maps.Keys(devices)) {
		disk := codec.Disk{Volume: codec.VolumeIn(settings.TextOf(devices[slot]))}
		switch {
		case guestconfig.DiskSlots.Has(slot) && disk.IsCloudInit():
			volumes = append(volumes, StoredVolume{disk, slot, storageIn(c.Config.Values["cloud_init"], "drive_storage")})
		case c.OwnVolume(slot) != "" && !codec.RequestsVolume(disk.Volume):
			volumes = append(volumes, StoredVolume{disk, slot, storageIn(c.Kind.DeviceIn(c.Config, slot), "storage")})
		}
	}
	return volumes
}

func storageIn(object attr.Value, name string) string {
	if settings.IsUnknown(object) {
		return predict.Unnamed
	}
	return storageName(settings.Field(object, name))
}

func storageName(value attr.Value) string {
	if settings.IsUnknown(value) {
		return predict.Unnamed
	}
	return settings.TextOf(value)
}

// PlanMoves decides how volumes get to their configured storages. The function stoppedOnly returns whether a volume
// still has to be moved after the migration, in a way that Proxmox VE allows only in a stopped guest.
func (d *Draft) PlanMoves(ctx context.Context, stoppedOnly func(*Change) predict.Fact) {
	d.planStorageMap(ctx)
	if d.planStopToMove(stoppedOnly(d.Change)); d.Decided.StopsToMove {
		d.planStorageMap(ctx) // A stopped VM can be migrated to fewer storages than a running VM.
	}
}

func (d *Draft) planStorageMap(ctx context.Context) {
	d.Decided.StorageMap, d.StorageRefusal = nil, ""
	plansMigration := d.Moves() && d.Client != nil && d.UpdatesInPlace()
	if !plansMigration || d.IsAsCopied() || d.Kind.IsTemplate(d.State) {
		return
	}
	routes, bySource := storageRoutes{d.Change}, map[string][]StoredVolume{}
	for _, volume := range d.StoredVolumes() {
		bySource[volume.Storage()] = append(bySource[volume.Storage()], volume)
	}
	d.Decided.StorageMap = proxmox.StorageMap{}
	for _, source := range slices.Sorted(maps.Keys(bySource)) {
		target, obstacle := routes.chooseTarget(ctx, bySource[source])
		if target != "" {
			d.Decided.StorageMap[source] = target
		} else if obstacle != "" {
			d.StorageRefusal = cmp.Or(d.StorageRefusal, "the target node has no storage "+source+", and "+obstacle)
		}
	}
	if d.StorageRefusal == "" {
		d.Decided.StorageMap = routes.mapWithRoom(ctx, bySource)
	}
}

// storageRoutes finds the storages to which a migration can take the guest's volumes.
type storageRoutes struct{ *Change }

// candidatesFor returns the configured target storages of volumes that are now all on the same storage. If none of the
// volumes is configured to move, it returns the value of the VM's top-level storage attribute.
func (r storageRoutes) candidatesFor(volumes []StoredVolume) (candidates []string) {
	for _, v := range volumes {
		if v.Leaves() && !slices.Contains(candidates, v.Wanted) {
			candidates = append(candidates, v.Wanted)
		}
	}
	if len(candidates) == 0 {
		return []string{storageName(r.Config.Values["storage"])}
	}
	return candidates
}

// chooseTarget returns the first candidate storage to which Proxmox VE can copy all volumes of one storage. If there is
// none, and the migration cannot do without a new storage, the result obstacle explains the problem.
func (r storageRoutes) chooseTarget(ctx context.Context, volumes []StoredVolume) (target, obstacle string) {
	for _, candidate := range r.candidatesFor(volumes) {
		t, exists := r.transferOf(ctx, volumes, candidate)
		isUseful := exists && (t.isNeeded || t.isShortcut(ctx, r.Change))
		if !isUseful {
			continue
		}
		found := t.obstacle(ctx, r.Change)
		if found == "" {
			return candidate, ""
		}
		if t.isNeeded {
			obstacle = cmp.Or(obstacle, found)
		}
	}
	return "", obstacle
}

// ArrivesAsConfigured reports whether the migration leaves a slot's volume on its configured storage, in its configured
// format.
func (c *Change) ArrivesAsConfigured(slot string) bool {
	disk, configured := codec.Disk{Volume: codec.VolumeIn(c.Device(slot))}, c.Kind.DeviceIn(c.Config, slot)
	format := settings.TextOf(settings.Field(configured, "format"))
	return c.MigratesTo(disk.Storage(), storageIn(configured, "storage")) && (format == "" || format == disk.VolumeFormat())
}

// MigratesTo reports whether the migration itself takes the volumes of the storage source to the storage target, so
// that they need no separate move.
func (c *Change) MigratesTo(source, target string) bool {
	return target != "" && c.Decided.StorageMap[source] == target
}

// transfer is the part of a migration that copies all volumes of one storage to another storage on the target node.
type transfer struct {
	volumes  []StoredVolume
	from, to proxmox.NodeStorage
	// isNeeded is set if the target node cannot use the old storage.
	isNeeded bool
}

// possibleTargets returns the nodes that the guest may migrate to.
func (r storageRoutes) possibleTargets() []string {
	if node := r.Plan.Node(); node != "" {
		return []string{node}
	}
	return r.Targets
}

// transferOf returns the transfer of volumes to the storage target. The result exists is false if they are already
// there, or if the storages cannot be read. The checks report that error.
func (r storageRoutes) transferOf(ctx context.Context, volumes []StoredVolume, target string) (t transfer, exists bool) {
	source := volumes[0].Storage()
	if target == "" || target == source {
		return t, false
	}
	for _, node := range r.possibleTargets() {
		storages, err := r.Client.View.Storages(ctx, node)
		from, isListed := storages.Lookup(source)
		if err == nil && isListed {
			t = transfer{volumes, from, storages.Named(target), t.isNeeded || !storages.Usable(source).Allows(r.Kind.Content)}
			t.to.Storage, exists = target, true
		}
	}
	return t, exists
}

// isShortcut reports whether the transfer takes every volume straight to its configured storage, which saves the moves
// after the migration.
func (t transfer) isShortcut(ctx context.Context, c *Change) bool {
	return !slices.ContainsFunc(t.volumes, func(v StoredVolume) bool { return v.Wanted != t.to.Storage }) && t.keepsResult(ctx, c)
}

// keepsResult reports whether migrating the volumes straight to their new storage gives the same guest as migrating
// them to their old storage, and moving them afterwards.
func (t transfer) keepsResult(ctx context.Context, c *Change) bool {
	stay := slices.ContainsFunc(t.volumes, func(v StoredVolume) bool { return !v.Leaves() })
	isSettled := !c.Decided.Rebuild.Runs() && !c.Unfinished() && len(c.State.RebootRequired()) == 0
	if stay || !isSettled || !t.to.Features().OpenedByPath {
		return false
	}
	jobs, err := c.Client.View.ReplicationJobs(ctx)
	return err == nil && !slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool { return int(job.Guest) == c.State.VMID() })
}

// obstacle returns why Proxmox VE cannot perform the transfer, with a remedy, or "" if it can.
func (t transfer) obstacle(ctx context.Context, c *Change) string {
	if c.Recreates() {
		return "a container is reinstalled before it migrates. First apply node and storage, and reinstall it in a second apply"
	}
	if t.from.Shared {
		return "a migration copies no volume from a shared storage. " + SharedStorageRemedy
	}
	for _, v := range t.volumes {
		switch {
		case v.Wanted == t.from.Storage:
			return v.Slot + " is configured to stay there. Give it a storage of the target node too"
		case !t.from.CanSend(v.Volume, t.from):
			// The check of the migration reports a volume that cannot leave its storage at all.
		case !c.mirrors(v) && t.to.Type != "" && !t.from.CanSend(v.Volume, t.to):
			return fmt.Sprintf("Proxmox VE cannot copy %s (%s) from a storage of type %s to one of type %s: it converts only the attached disks of a running VM. %s",
				v.Slot, v.Volume, t.from.Type, t.to.Type, v.howToDetour())
		}
	}
	if names := t.blockingSnapshots(ctx, c); len(names) > 0 {
		return fmt.Sprintf("Proxmox VE cannot copy snapshots from there to %s. Delete these first, in an apply of their own: %s", t.to.Storage, strings.Join(names, ", "))
	}
	status, err := c.Client.Status(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID()) // The check of the migration reports an error.
	if isDoubtfulShortcut := err != nil && !t.isNeeded; isDoubtfulShortcut || bool(status.HA.Managed) {
		return "HA's migrations cannot change a storage. " + SharedStorageRemedy + ". Or take the guest out of HA in the first"
	}
	return ""
}

// mirrors reports whether QEMU copies a volume live, while the VM runs.
func (c *Change) mirrors(v StoredVolume) bool {
	isLive := c.Kind.Kind == guestconfig.KindVM && c.KeepsRunning() && !c.Decided.StopsToMove
	isMirrorable := !v.IsCloudInit() && v.Slot != "tpmstate0" && !guests.IsDetached(v.Slot)
	return isLive && isMirrorable
}

// SharedStorageRemedy is the advice for a migration that cannot change a volume's storage.
const SharedStorageRemedy = "First apply a storage that both nodes have, such as a shared one, and change node in a second apply"

// howToDetour returns the advice for a volume that the migration cannot copy.
func (v StoredVolume) howToDetour() string {
	switch {
	case v.IsCloudInit():
		return `First apply a cloud_init.drive_storage that both nodes have, with reboot = "auto" if the VM runs, and change node in a second apply`
	case guests.IsDetached(v.Slot):
		return "In Proxmox VE, delete that unused volume, or move it to a storage that both nodes have"
	}
	return SharedStorageRemedy
}

// blockingSnapshots returns the snapshots that prevent the transfer, because the new storage stores snapshots in
// another way than the old storage. The check of the migration reports the snapshots that cannot leave the old storage
// at all.
func (t transfer) blockingSnapshots(ctx context.Context, c *Change) []string {
	config, _, _ := c.Client.View.StorageConfig(ctx, t.to.Storage) // The migration's task checks what cannot be read here.
	areBothFileBased := t.from.Features().Files && t.to.Features().Files
	isAlike := t.from.Type == t.to.Type || areBothFileBased
	keepsSnapshotsAlike := isAlike && !bool(config.VolumeChains)
	if t.to.Type == "" || keepsSnapshotsAlike {
		return nil
	}
	snapshots, _ := c.Client.Guests(c.Kind.Kind).SnapshotsByVolume(ctx, c.State.Node(), c.State.VMID())
	var names []string
	for _, v := range t.volumes {
		if !v.IsCloudInit() {
			names = append(names, snapshots[v.Volume]...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
