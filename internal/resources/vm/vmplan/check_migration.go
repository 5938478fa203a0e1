package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// migrationQuery is PVE's response to whether the VM can be migrated.
type migrationQuery struct {
	proxmox.Migration
	target string
	err    error
}

func queryMigration(ctx context.Context, c *guestplan.Change, target string) migrationQuery {
	migration, err := c.Client.VMs.CheckMigration(ctx, c.State.Node(), c.State.VMID(), target)
	migration.Running = migration.Running && codec.Bool(keepsRunning(c))
	return migrationQuery{migration, target, err}
}

// resolveMigration asks PVE about a planned migration, and plans the seed again if it cannot follow.
func (d *vmDraft) resolveMigration(ctx context.Context) {
	target := d.Plan.Node()
	if d.Targets != nil {
		target = d.Targets[0]
	}
	if !d.Moves() || target == "" {
		return
	}
	d.migration = queryMigration(ctx, d.Change, target)
	d.planReleases()
	if d.migration.err == nil && slices.ContainsFunc(d.migration.Images(), func(volid string) bool { return isOwnSeed(d.Change, volid) }) {
		d.leavesSeed = true
		d.planSeed(ctx)
	}
}

func isOwnSeed(c *guestplan.Change, volid string) bool {
	name, ok := records.ParseSeed(volid)
	return ok && name.UID == c.State.UID()
}

// describeMigration returns what moves with the VM, or why it cannot migrate. The VM's own seed does not
// prevent that, because it is recreated on the target node.
func (v *vmFacts) describeMigration(ctx context.Context, c *guestplan.Change) (_ guestcheck.Route, err error) {
	query := v.migration
	if query.target != c.Plan.Node() { // The apply chooses among several.
		query = queryMigration(ctx, c, c.Plan.Node())
	}
	if query.err != nil {
		return guestcheck.Route{}, query.err
	}
	var how string
	migration, target := afterReleases(c, query), c.Plan.Node()
	if disks := migration.Copied(); len(disks) > 0 {
		how += fmt.Sprintf(" Its volumes on storages that are not shared are copied: %s.", strings.Join(disks, ", "))
	}
	foreign := slices.DeleteFunc(migration.Images(), func(volid string) bool { return isOwnSeed(c, volid) || ejectsImage(c, volid) })
	if released := slices.Concat(c.Decided.Ejects, c.Decided.Unplugs); len(released) > 0 {
		how += " These devices are ejected or removed first: " + strings.Join(released, ", ") + "."
	}
	if v.leavesSeed {
		how += " Its seed is on a storage that is not shared, and is recreated on the target node."
	}
	landing := ""
	if c.Unfinished() && !c.Kind.OnlyTemplates {
		landing = targetStorage(c)
	}
	stopped := migration
	stopped.Running = false
	refusal := migration.Refusal(target, landing)
	if removed := removedAmong(c, migration.LocalResources); refusal != "" && len(removed) > 0 {
		refusal += fmt.Sprintf(`. The running VM keeps %s during the migration: set power = "stopped" for this apply, or change node in a later one`, strings.Join(removed, ", "))
	} else if refusal != "" && stopped.Refusal(target, landing) == "" {
		refusal += `. A mapped device can follow only a stopped VM: set power = "stopped" for this apply`
	}
	if lacks := migration.Refused[target]; refusal != "" && len(lacks.UnavailableStorages) > 0 && !c.Kind.OnlyTemplates {
		refusal += ". " + guestcheck.HowToLeaveStorage
	} else if refusal != "" && len(lacks.UnavailableStorages)+len(lacks.UnavailableResources) > 0 {
		refusal += ". " + guestcheck.RemedyIfApplyProvidesIt
	}
	if refusal == "" && len(foreign) > 0 {
		refusal = fmt.Sprintf("its CD-ROM drives contain images on a storage that is not shared, %s, which have to be ejected first. %s",
			strings.Join(foreign, ", "), howToEject(c, foreign))
	}
	if refusal == "" {
		refusal, err = migrationBlocker(ctx, c, migration)
	}
	return guestcheck.Route{How: how, Obstacle: refusal, Harm: cloudInitNameTaken(ctx, c, migration)}, err
}

// migrationBlocker returns why the migration task would fail even though PVE's precondition check
// allows the node, or "" if no reason is known.
func migrationBlocker(ctx context.Context, c *guestplan.Change, migration proxmox.Migration) (string, error) {
	if len(migration.LocalDisks) == 0 {
		return "", nil
	}
	targets, err := guestcheck.ReplicationTargets(ctx, c)
	if err != nil {
		return "", err
	}
	replicated := slices.Contains(targets, c.Plan.Node())
	if bool(migration.Running) && len(targets) > 0 && !replicated {
		return fmt.Sprintf("a running VM that is replicated migrates only to a replication target (%s), so add the new node to the VM's "+
			"replication attribute first, or stop the VM", strings.Join(targets, ", ")), nil
	}
	storages, err := c.Client.View.Storages(ctx, c.State.Node())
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
		case codec.IsForeign(disk.VolID, c.State.VMID()):
			return fmt.Sprintf("the local volume %s belongs to VMID %d, and Proxmox VE copies only a VM's own volumes", disk.VolID, codec.VolumeOwner(disk.VolID)), nil
		case !isMirrored(migration, disk) && !storage.CanSend(disk.VolID, storage):
			return fmt.Sprintf("%s is a qcow2 volume on LVM, which Proxmox VE copies only as an attached disk of a running VM. %s", disk.VolID, howToLeaveLVM(c, disk)), nil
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

// isMirrored reports whether the running VM copies a volume itself, and so can convert it.
func isMirrored(migration proxmox.Migration, disk proxmox.LocalDisk) bool {
	return bool(migration.Running && disk.Attached && !disk.CDROM) && disk.Slot != vmsettings.TPMGroup.Device
}

// howToLeaveLVM returns the way out for a qcow2 volume on a local LVM storage.
func howToLeaveLVM(c *guestplan.Change, disk proxmox.LocalDisk) string {
	switch {
	case c.Kind.OnlyTemplates, !bool(disk.Attached):
		return "In Proxmox VE, first move it to a shared storage"
	case bool(disk.CDROM):
		return `First apply a cloud_init.drive_storage that both nodes have and that is not LVM, with reboot = "auto" if the VM runs, and change node in a second apply`
	case disk.Slot == vmsettings.TPMGroup.Device:
		return guestplan.SharedStorageRemedy
	}
	return `First apply format = "raw" or a shared storage to ` + disk.Slot + ", and change node in a second apply"
}

// cloudInitNameTaken returns a refusal if the target node has a volume with the name of the VM's local
// cloud-init drive, as a migration that could not delete its source leaves it. PVE would rename the copy,
// which turns the drive into a plain image that is never generated again.
func cloudInitNameTaken(ctx context.Context, c *guestplan.Change, migration proxmox.Migration) string {
	for _, disk := range migration.LocalDisks {
		volume := codec.Disk{Volume: disk.VolID}
		if !volume.IsCloudInit() || c.Unfinished() {
			continue
		}
		listed, _ := c.Client.Storage.VolumesOf(ctx, c.Plan.Node(), c.Decided.StorageMap.Of(volume.Storage()), vmmodel.Kind.Kind, c.State.VMID()) // The task reports a storage that fails.
		isNamesake := func(v proxmox.Volume) bool {
			other := codec.Disk{Volume: v.VolID}
			return other.IsCloudInit() && other.VolumeFormat() == volume.VolumeFormat()
		}
		if i := slices.IndexFunc(listed, isNamesake); i >= 0 {
			return fmt.Sprintf("that node has an old copy of its cloud-init drive, so run \"pvesm free %s\" there first", listed[i].VolID)
		}
	}
	return ""
}
