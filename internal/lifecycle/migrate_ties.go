package lifecycle

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// UsesOfLocalVolumes returns the other guests, with their slots, that have attached a local volume which a guest's
// migration would move. PVE deletes such a volume on the old node even though it is in use, or overwrites it there as a
// replica. Other guests are read only if the guest has a local volume.
func UsesOfLocalVolumes(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) ([]proxmox.ForeignUse, error) {
	config, err := c.View.GuestConfig(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err != nil {
		return nil, err
	}
	var local []string
	for _, volid := range referencesOf(config).deleted {
		storage := codec.Disk{Volume: volid}.Storage()
		if storage == "" {
			continue
		}
		if isShared, err := c.View.SharesStorage(ctx, guest.Node, storage); err != nil || !isShared {
			local = append(local, volid)
		}
	}
	if len(local) == 0 {
		return nil, nil
	}
	return c.View.ForeignUsesOf(ctx, guest.Node, guest.VMID, local)
}

// MigrationBlockedByUses returns why a guest must not migrate, given the other guests that use its local volumes (see
// [UsesOfLocalVolumes]), or "" if there are none.
func MigrationBlockedByUses(uses []proxmox.ForeignUse) string {
	if len(uses) == 0 {
		return ""
	}
	described := make([]string, len(uses))
	for i, use := range uses {
		described[i] = use.String()
	}
	return "another guest would lose a local volume, because " + strings.Join(described, ", and ") + ". Detach the volume from the other guest first"
}

// MigrationBlockedByReplication returns why the guest's replication job to the target node would fail, or "" if no reason is
// known. PVE runs that job as part of the migration. If something cannot be read, the migration's task is left to
// report the problem.
func MigrationBlockedByReplication(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, target string) string {
	jobs, _ := c.View.ReplicationJobs(ctx)
	runsJob := slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool {
		return int(job.Guest) == guest.VMID && job.Target == target && job.Removing == ""
	})
	if !runsJob {
		return ""
	}
	config, err := c.View.GuestConfig(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err != nil {
		return ""
	}
	storages, _ := c.View.Storages(ctx, guest.Node)
	volumes := config.Volumes()
	for _, slot := range slices.Sorted(maps.Keys(volumes)) {
		storage, isListed := storages.Lookup(codec.Disk{Volume: volumes[slot]}.Storage())
		props, _ := codec.ParseProps(config.Get(slot))
		flag, _ := props.Get("replicate")
		isSkipped := flag == "0" || bool(storage.Shared) || codec.IsForeign(volumes[slot], guest.VMID)
		if !isListed || isSkipped || storage.Features().Replicates {
			continue
		}
		remedy := "In an apply that does not migrate the guest, move that volume to a ZFS storage, set replicate = false for it, or remove the replication job"
		if guestconfig.UnusedSlots.Has(slot) {
			remedy = "First delete that unused volume in Proxmox VE, or remove the replication job"
		}
		return fmt.Sprintf("it runs the replication job to %s, which fails because %s (%s) is not on ZFS. %s", target, slot, volumes[slot], remedy)
	}
	return ""
}
