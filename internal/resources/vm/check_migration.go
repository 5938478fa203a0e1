package vm

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/seedconfig"
)

// checkMove rejects an impossible migration, and otherwise describes the migration in the plan.
func (d *vmDraft) checkMove(ctx context.Context, c *guests.Checker) bool {
	if !c.CanMigrate(ctx) {
		return false
	}
	how, refusal, err := d.queryMigration(ctx, c)
	return c.CheckMove(ctx, how, refusal, err)
}

// queryMigration asks PVE whether the VM can be migrated. The VM's own seed does not prevent that, because
// it is recreated on the target node.
func (d *vmDraft) queryMigration(ctx context.Context, c *guests.Checker) (how, refusal string, err error) {
	target := d.Plan.Text("node")
	migration, err := c.Client.VMs.CheckMigration(ctx, d.State.Text("node"), d.State.Integer("vmid"), target)
	if err != nil {
		return "", "", err
	}
	migration.Running = migration.Running && codec.Bool(d.keepsRunning())
	how = "It is migrated offline."
	if migration.Running {
		how = "It keeps running during the migration."
	}
	if disks := migration.Copied(); len(disks) > 0 {
		how += fmt.Sprintf(" Its volumes on storages that are not shared are copied: %s.", disks)
	}
	images := migration.Images()
	foreign := slices.DeleteFunc(slices.Clone(images), func(volid string) bool {
		name, ok := seedconfig.ParseName(volid)
		return ok && name.UID == d.State.Text("uid")
	})
	if d.leavesSeed = len(foreign) < len(images); d.leavesSeed {
		how += " Its seed is on a storage that is not shared, and is recreated on the target node."
		d.planSeed(ctx)
	}
	landing := ""
	if d.Unfinished() {
		landing = d.storage()
	}
	refusal = migration.Refusal(target, landing)
	if refusal == "" && len(foreign) > 0 {
		refusal = fmt.Sprintf("its CD-ROM drives contain images on a storage that is not shared, %s, which have to be ejected first", strings.Join(foreign, ", "))
	}
	if refusal == "" {
		refusal, err = d.migrationBlocker(ctx, c, migration)
	}
	return how, refusal, err
}

// migrationBlocker returns why the migration task would fail even though PVE's precondition check
// allows the node, or "" if no reason is known.
func (d *vmDraft) migrationBlocker(ctx context.Context, c *guests.Checker, migration proxmox.Migration) (string, error) {
	if len(migration.LocalDisks) == 0 {
		return "", nil
	}
	targets, err := c.ReplicationTargets(ctx)
	if err != nil {
		return "", err
	}
	replicated := slices.Contains(targets, d.Plan.Text("node"))
	if bool(migration.Running) && len(targets) > 0 && !replicated {
		return fmt.Sprintf("a running VM that is replicated migrates only to a replication target (%s), so add the new node to the VM's "+
			"replication attribute first, or stop the VM", strings.Join(targets, ", ")), nil
	}
	storages, err := c.Client.View.Storages(ctx, d.State.Text("node"))
	if err != nil {
		return "", err
	}
	configs, err := c.Client.View.StorageConfigs(ctx)
	if err != nil {
		return "", err
	}
	for _, disk := range migration.LocalDisks {
		volume := codec.Disk{Volume: disk.VolID}
		snapshots, storageType := disk.SnapshotNames(), storageIn(storages, volume.Storage()).Type
		chained := slices.ContainsFunc(configs, func(s proxmox.StorageConfig) bool { return s.Storage == volume.Storage() && bool(s.VolumeChains) })
		switch {
		case codec.IsForeign(disk.VolID, d.State.Integer("vmid")):
			return fmt.Sprintf("the local volume %s belongs to VMID %d, and Proxmox VE copies only a VM's own volumes", disk.VolID, codec.VolumeOwner(disk.VolID)), nil
		case snapshots == "", volume.IsCloudInit(), bool(disk.VMState):
		case bool(disk.CDROM):
			return fmt.Sprintf("the local ISO image %s is in the snapshots %s, which have to be deleted first", disk.VolID, snapshots), nil
		case chained, !copiesSnapshots(storageType, volume.VolumeFormat()):
			return fmt.Sprintf("Proxmox VE cannot copy the snapshots of %s (%s storage), so delete %s first", disk.VolID, storageType, snapshots), nil
		case bool(migration.Running) && (!replicated || !bool(disk.Replicate)):
			return fmt.Sprintf("the local volume %s has snapshots and is not replicated to the target node, so stop the VM, or delete %s first", disk.VolID, snapshots), nil
		}
	}
	return "", nil
}

// copiesSnapshots reports whether a migration can copy a local volume with its snapshots.
func copiesSnapshots(storageType, format string) bool {
	return storageType == proxmox.ZFS || storageType == "btrfs" && format == "raw" || storageType != "lvm" && format == "qcow2"
}
