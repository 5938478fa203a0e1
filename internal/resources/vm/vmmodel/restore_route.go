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
)

// RestoreRoute is how a backup's drives get to an existing VM. Each ends up on its configured storage, or else on that of
// the volume that it replaces.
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
	// Format is "" unless it is configured.
	Storage, Format string
	canReassign     bool
}

// reassigningTypes are the types of storage that are known to rename a volume for another VM. ZFS over iSCSI cannot.
var reassigningTypes = []string{"dir", "nfs", "cifs", "btrfs", "lvm", "lvmthin", "zfspool", "rbd"}

// Takes reports whether the temporary VM's volume can become the VM's own as it is. Any other has to be copied.
func (t RestoreTarget) Takes(volume codec.Disk) bool {
	return t.canReassign && volume.Storage() == t.Storage && cmp.Or(t.Format, volume.VolumeFormat()) == volume.VolumeFormat()
}

// FindRestoreRoute returns the route of a restore on a node.
func FindRestoreRoute(ctx context.Context, client *proxmox.Client, rule StorageRule, node string, r Restoration, vm, backup *guestconfig.Config) RestoreRoute {
	route := RestoreRoute{Targets: map[string]RestoreTarget{}}
	storages, _ := client.View.Storages(ctx, node) // Without them, each disk is copied.
	var largest string
	isAsBackedUp := true
	for _, slot := range slices.Sorted(maps.Keys(r.Drives)) {
		given := settings.Fields(Kind.DeviceIn(rule.Config, slot))
		storage := cmp.Or(settings.TextOf(given["storage"]), codec.Disk{Volume: vm.Volumes()[slot]}.Storage(), rule.OfNew(vm, ""), r.Drives[slot].Storage())
		canReassign := guestconfig.DiskSlots.Has(slot) && slices.Contains(reassigningTypes, storages.Named(storage).Type)
		route.Targets[slot] = RestoreTarget{storage, settings.TextOf(given["format"]), canReassign}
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
