package vmmodel

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// RestoreRoute is how a backup's drives get to an existing VM. Each gets its configured storage and format, or else those
// of the volume that it replaces.
type RestoreRoute struct {
	// Storage gets all volumes of the temporary VM. If it is "", they go to the storages that the backup names.
	Storage string
	// Targets has the place of each restored drive, by slot.
	Targets map[string]RestoreTarget
	// arrivals are the volumes that the restore creates.
	arrivals []proxmox.Arrival
}

// RestoreTarget is the place of a restored drive.
type RestoreTarget struct {
	// Format is "" if the storage chooses it.
	Storage, Format string
	canReassign     bool
}

// reassigningTypes are the types of storage that are known to rename a volume for another VM. ZFS over iSCSI cannot.
var reassigningTypes = []string{"dir", "nfs", "cifs", "btrfs", "lvm", "lvmthin", "zfspool", "rbd"}

// canReassignOn reports whether PVE gives a VM another VM's volume on a storage. A replicated VM gets only those that can
// be replicated, even if the storage is shared or the disk has replicate=0.
func canReassignOn(storage proxmox.NodeStorage, isReplicated bool) bool {
	return storage.Type == "zfspool" || (!isReplicated && slices.Contains(reassigningTypes, storage.Type))
}

func mayBeReplicated(ctx context.Context, client *proxmox.Client, vmid int) bool {
	jobs, err := client.View.ReplicationJobs(ctx)
	return err != nil || slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool { return int(job.Guest) == vmid })
}

// keptFormat returns the format on a storage of the drive that follows a former volume, or "" if the storage chooses. As
// in a move, a volume from a storage without files becomes a qcow2 file, so that the VM can still take snapshots.
func keptFormat(slot string, former codec.Disk, storage string, storages proxmox.NodeStorages) string {
	format, target := former.VolumeFormat(), storages.Named(storage)
	if format == "raw" && slot == vmsettings.TPMGroup.Device {
		return "" // Before 9.1, PVE rejects any format for it.
	}
	if format == "raw" && target.Features().Files && !storages.Named(former.Storage()).Features().Files {
		format = "qcow2"
	}
	if supported := target.Formats.Supported(); len(supported) == 1 || !slices.Contains(supported, format) {
		return ""
	}
	return format
}

// Takes reports whether the temporary VM's volume can become the VM's own as it is. Any other has to be copied.
func (t RestoreTarget) Takes(volume codec.Disk) bool {
	return t.canReassign && volume.Storage() == t.Storage && cmp.Or(t.Format, volume.VolumeFormat()) == volume.VolumeFormat()
}

// FindRestoreRoute returns the route of a restore on a node.
func FindRestoreRoute(ctx context.Context, client *proxmox.Client, rule StorageRule, node string, r Restoration, vm, backup *guestconfig.Config) RestoreRoute {
	route := RestoreRoute{Targets: map[string]RestoreTarget{}}
	storages, _ := client.View.Storages(ctx, node) // Without them, each disk is copied.
	isReplicated := mayBeReplicated(ctx, client, vm.VMID)
	var largest string
	isAsBackedUp := true
	for _, slot := range slices.Sorted(maps.Keys(r.Drives)) {
		given := settings.Fields(Kind.DeviceIn(rule.Config, slot))
		storage := cmp.Or(settings.TextOf(given["storage"]), codec.Disk{Volume: vm.Volumes()[slot]}.Storage(), rule.OfNew(vm, ""), r.Drives[slot].Storage())
		former := codec.Disk{Volume: cmp.Or(vm.Volumes()[slot], r.Drives[slot].Volume)}
		route.Targets[slot] = RestoreTarget{
			Storage: storage, Format: cmp.Or(settings.TextOf(given["format"]), keptFormat(slot, former, storage, storages)),
			canReassign: guestconfig.DiskSlots.Has(slot) && canReassignOn(storages.Named(storage), isReplicated),
		}
		isAsBackedUp = isAsBackedUp && storage == r.Drives[slot].Storage()
		if largest == "" || guestconfig.SizeIn(backup.Get(slot)) > guestconfig.SizeIn(backup.Get(largest)) {
			largest = slot
		}
	}
	isSpread := slices.ContainsFunc(slices.Collect(maps.Values(route.Targets)), func(t RestoreTarget) bool { return t.Storage != route.Targets[largest].Storage })
	if !isSpread || !isAsBackedUp {
		route.Storage = route.Targets[largest].Storage
	}
	for slot, drive := range DrivesIn(backup) {
		// The backup does not tell how much data a drive has, so the volume that it replaces serves as an estimate.
		arrival := proxmox.Arrival{Slot: slot, Size: guestconfig.SizeIn(backup.Get(slot)), Source: vm.Volumes()[slot], SourceNode: vm.Node, Kind: guestconfig.KindVM}
		arrival.Storage = cmp.Or(route.Storage, drive.Storage())
		route.arrivals = append(route.arrivals, arrival)
		target, isRestored := route.Targets[slot]
		isTaken := target.canReassign && target.Storage == arrival.Storage && cmp.Or(target.Format, drive.VolumeFormat()) == drive.VolumeFormat()
		if isRestored && !isTaken {
			arrival.Storage = target.Storage
			route.arrivals = append(route.arrivals, arrival)
		}
	}
	return route
}

// Room returns the room that the restore of a backup needs on a node.
func (r RestoreRoute) Room(node, backup string) proxmox.RestoreRoom {
	return proxmox.RestoreRoom{Node: node, Backup: backup, Arrivals: r.arrivals}
}
