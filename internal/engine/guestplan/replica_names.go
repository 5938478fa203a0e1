package guestplan

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// PVE gives a deleted volume's name out again, and only a run of the job deletes that volume's replica. If a
// new volume has the name by then, the job fails for good, and a failover attaches the deleted data.

// checkNameReuse rejects deleting and adding replicated volumes on one storage while a job cannot run in between.
func (c *Checker) checkNameReuse(ctx context.Context, slots []string, storageOf func(slot string) string) {
	d := c.draft
	reusesName := func(added string) bool {
		storage, _ := d.replicatedOn(added, "", storageOf(added))
		return d.Device(added) == "" && slices.ContainsFunc(d.Decided.DeletedSlots, func(slot string) bool {
			if isExcluded(d.Device(slot)) || storage != (codec.Disk{Volume: d.ownVolume(slot)}).Storage() {
				return false
			}
			isShared, _ := c.Client.View.SharesStorage(ctx, c.Node, storage)
			return !isShared
		})
	}
	if len(guests.ReplicaTargets(d.Plan)) == 0 || d.recreates() || !slices.ContainsFunc(slots, reusesName) {
		return
	}
	jobs, _ := c.Client.View.ReplicationJobs(ctx) // The apply reports an error.
	nodes, err := c.Client.View.Nodes(ctx)
	for target, job := range d.managedJobs(jobs) {
		if err == nil && slices.Contains(guests.ReplicaTargets(d.Plan), target) && (bool(job.Disabled) || proxmox.AbsenceOf(nodes, job.Target) != "") {
			d.Diags.AddAttributeError(settings.At(guestschema.Replication.Name).AtMapKey(target), "Cannot delete and add a volume while a replication job cannot run",
				fmt.Sprintf("The job %s is disabled, or %s is not online. The new volume could get the name of the deleted one's replica, which breaks the job for good. "+
					"Add the new volume in one apply and delete the old one in the next, or remove %s from replication.", job.ID, job.Target, target))
		}
	}
}
