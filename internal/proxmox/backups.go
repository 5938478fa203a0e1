package proxmox

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Backups lists the finished backups of one guest on a storage, or of all guests if vmid is 0. PVE
// passes the VMID on to a Proxmox Backup Server, where listing everything can exceed PVE's timeout.
func (s *StorageService) Backups(ctx context.Context, node, storage string, vmid int) ([]Volume, error) {
	query := url.Values{"content": {"backup"}}
	if vmid != 0 {
		query.Set("vmid", strconv.Itoa(vmid))
	}
	var backups []Volume
	err := s.c.get(ctx, at("nodes", node, "storage", storage, "content"), query, &backups)
	return slices.DeleteFunc(backups, func(v Volume) bool {
		// The server lists a backup as soon as it starts, without a size. PVE reports that size as
		// 1.
		unfinished := strings.HasPrefix(v.Format, "pbs-") && v.Size <= 1
		isOfOtherGuest := vmid != 0 && v.BackupOwner() != vmid
		return unfinished || isOfOtherGuest
	}), err
}

// backupSnapshot is the snapshot that a container has while it is backed up.
const backupSnapshot = "vzdump"

// IsSnapshotOfRunningBackup reports whether a backup deletes a snapshot at its end, for which an apply waits.
func IsSnapshotOfRunningBackup(config *guestconfig.Config, name string) bool {
	return name == backupSnapshot && config.Lock() != ""
}

// RollbackBlock describes why a guest cannot be rolled back to a snapshot: a volume's storage can
// roll back only to the most recent one.
type RollbackBlock struct {
	Volume string
	// Newer lists the snapshots that block the rollback.
	Newer []string
}

// RollbackBlock returns what blocks a rollback to the named snapshot, given all of the guest's
// snapshots. The result's Volume is "" if nothing does.
func (s *GuestService) RollbackBlock(ctx context.Context, config *guestconfig.Config, all []Snapshot, name string) (RollbackBlock, error) {
	i := slices.IndexFunc(all, func(each Snapshot) bool { return each.Name == name })
	if i < 0 || config.Get("parent") == name {
		return RollbackBlock{}, nil
	}
	newer := SnapshotNames(slices.DeleteFunc(slices.Clone(all), func(each Snapshot) bool {
		isOfBackup := s.kind == guestconfig.KindContainer && each.Name == backupSnapshot
		return each.Time < all[i].Time || each.Name == name || isOfBackup
	}))
	if len(newer) == 0 {
		return RollbackBlock{}, nil
	}
	linear, err := s.c.Storage.withLinearSnapshots(ctx)
	if err != nil || len(linear) == 0 {
		return RollbackBlock{}, err
	}
	byVolume, err := s.SnapshotsByVolume(ctx, config.Node, config.VMID)
	for _, volid := range slices.Sorted(maps.Keys(byVolume)) {
		storage, _, _ := codec.SplitVolID(volid)
		blocking := slices.DeleteFunc(slices.Clone(newer), func(each string) bool { return !slices.Contains(byVolume[volid], each) })
		isDisk := codec.VolumeOwner(volid) != 0 && !codec.Disk{Volume: volid}.IsCloudInit()
		isDiskInSnapshot := isDisk && slices.Contains(byVolume[volid], name)
		if linear[storage] && isDiskInSnapshot && len(blocking) > 0 {
			return RollbackBlock{Volume: volid, Newer: blocking}, nil
		}
	}
	return RollbackBlock{}, err
}

// withLinearSnapshots returns the storages that can roll back only to the most recent snapshot:
// ZFS, and those that store snapshots as volume chains.
func (s *StorageService) withLinearSnapshots(ctx context.Context) (map[string]bool, error) {
	var configs []struct {
		Storage string     `json:"storage"`
		Type    string     `json:"type"`
		Chain   codec.Bool `json:"snapshot-as-volume-chain"`
	}
	err := s.c.get(ctx, at("storage"), nil, &configs)
	linear := map[string]bool{}
	for _, each := range configs {
		if FeaturesOf(each.Type).LinearSnapshots || bool(each.Chain) {
			linear[each.Storage] = true
		}
	}
	return linear, err
}
