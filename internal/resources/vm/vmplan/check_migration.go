package vmplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// migrationQuery is PVE's response to whether the VM can be migrated.
type migrationQuery struct {
	proxmox.Migration
	target string
	err    error
}

func (d *vmDraft) queryMigration(ctx context.Context, target string) {
	migration, err := d.Client.VMs.CheckMigration(ctx, d.State.Node(), d.State.VMID(), target)
	migration.Running = migration.Running && codec.Bool(d.keepsRunning())
	d.migration = migrationQuery{migration, target, err}
}

// resolveMigration asks PVE about a planned migration, and plans the seed again if it cannot follow.
func (d *vmDraft) resolveMigration(ctx context.Context) {
	target := cmp.Or(d.Plan.Node(), d.MigrationCandidate())
	if !d.Moves() || target == "" {
		return
	}
	d.queryMigration(ctx, target)
	d.planReleases()
	if d.migration.err == nil && slices.ContainsFunc(d.migration.Images(), d.isOwnSeed) {
		d.leavesSeed = true
		d.planSeed(ctx)
	}
}

func (d *vmDraft) isOwnSeed(volid string) bool {
	name, ok := records.ParseSeed(volid)
	return ok && name.UID == d.State.UID()
}

// describeMigration returns how the VM is migrated, or why it cannot be. The VM's own seed does not
// prevent that, because it is recreated on the target node.
func (d *vmDraft) describeMigration(ctx context.Context, c *guestplan.Checker) (how, refusal string, err error) {
	if d.migration.target != d.Plan.Node() { // The apply chooses among several.
		d.queryMigration(ctx, d.Plan.Node())
	}
	if d.migration.err != nil {
		return "", "", d.migration.err
	}
	migration, target := d.afterReleases(), d.Plan.Node()
	how = "It is migrated offline."
	if migration.Running {
		how = "It keeps running during the migration."
	}
	if disks := migration.Copied(); len(disks) > 0 {
		how += fmt.Sprintf(" Its volumes on storages that are not shared are copied: %s.", disks)
	}
	foreign := slices.DeleteFunc(migration.Images(), func(volid string) bool { return d.isOwnSeed(volid) || d.ejects(volid) })
	if released := slices.Concat(d.Decided.Ejects, d.Decided.Unplugs); len(released) > 0 {
		how += " These devices are ejected or removed first: " + strings.Join(released, ", ") + "."
	}
	if d.leavesSeed {
		how += " Its seed is on a storage that is not shared, and is recreated on the target node."
	}
	landing := ""
	if d.Unfinished() && !d.Kind.OnlyTemplates {
		landing = d.storage()
	}
	refusal = migration.Refusal(target, landing)
	if removed := d.removedAmong(migration.LocalResources); refusal != "" && len(removed) > 0 {
		refusal += fmt.Sprintf(`. The running VM keeps %s during the migration: set power = "stopped" for this apply, or change node in a later one`, strings.Join(removed, ", "))
	}
	if refusal == "" && len(foreign) > 0 {
		refusal = fmt.Sprintf("its CD-ROM drives contain images on a storage that is not shared, %s, which have to be ejected first. %s",
			strings.Join(foreign, ", "), d.howToEject(foreign))
	}
	if refusal == "" {
		refusal, err = d.migrationBlocker(ctx, c, migration)
	}
	if refusal == "" && err == nil {
		refusal = d.cloudInitNameTaken(ctx, c, migration)
	}
	return how, refusal, err
}

// migrationBlocker returns why the migration task would fail even though PVE's precondition check
// allows the node, or "" if no reason is known.
func (d *vmDraft) migrationBlocker(ctx context.Context, c *guestplan.Checker, migration proxmox.Migration) (string, error) {
	if len(migration.LocalDisks) == 0 {
		return "", nil
	}
	targets, err := c.ReplicationTargets(ctx)
	if err != nil {
		return "", err
	}
	replicated := slices.Contains(targets, d.Plan.Node())
	if bool(migration.Running) && len(targets) > 0 && !replicated {
		return fmt.Sprintf("a running VM that is replicated migrates only to a replication target (%s), so add the new node to the VM's "+
			"replication attribute first, or stop the VM", strings.Join(targets, ", ")), nil
	}
	storages, err := c.Client.View.Storages(ctx, d.State.Node())
	if err != nil {
		return "", err
	}
	for _, disk := range migration.LocalDisks {
		volume := codec.Disk{Volume: disk.VolID}
		snapshots, storage := disk.SnapshotNames(), storages.Usable(volume.Storage())
		config, _, err := c.Client.View.StorageConfig(ctx, volume.Storage())
		switch {
		case err != nil:
			return "", err
		case codec.IsForeign(disk.VolID, d.State.VMID()):
			return fmt.Sprintf("the local volume %s belongs to VMID %d, and Proxmox VE copies only a VM's own volumes", disk.VolID, codec.VolumeOwner(disk.VolID)), nil
		case snapshots == "", volume.IsCloudInit(), bool(disk.VMState):
		case bool(disk.CDROM):
			return fmt.Sprintf("the local ISO image %s is in the snapshots %s, which have to be deleted first", disk.VolID, snapshots), nil
		case bool(config.VolumeChains), !storage.CopiesSnapshots(volume.VolumeFormat()):
			return fmt.Sprintf("Proxmox VE cannot copy the snapshots of %s (%s storage), so delete %s first", disk.VolID, storage.Type, snapshots), nil
		case bool(migration.Running) && (!replicated || !bool(disk.Replicate)):
			return fmt.Sprintf("the local volume %s has snapshots and is not replicated to the target node, so stop the VM, or delete %s first", disk.VolID, snapshots), nil
		}
	}
	return "", nil
}

// cloudInitNameTaken returns a refusal if the target node has a volume with the name of the VM's local
// cloud-init drive, as a migration that could not delete its source leaves it. PVE would rename the copy,
// which turns the drive into a plain image that is never generated again.
func (d *vmDraft) cloudInitNameTaken(ctx context.Context, c *guestplan.Checker, migration proxmox.Migration) string {
	for _, disk := range migration.LocalDisks {
		volume := codec.Disk{Volume: disk.VolID}
		if !volume.IsCloudInit() || d.Unfinished() {
			continue
		}
		listed, _ := c.Client.Storage.VolumesOf(ctx, d.Plan.Node(), volume.Storage(), vmmodel.Kind.Kind, d.State.VMID()) // The task reports a storage that fails.
		if slices.ContainsFunc(listed, func(v proxmox.Volume) bool { return v.VolID == disk.VolID }) {
			return fmt.Sprintf("that node has an old copy of its cloud-init drive, so run \"pvesm free %s\" there first", disk.VolID)
		}
	}
	return ""
}
