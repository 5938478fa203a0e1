package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// ReplicaNames rejects a new volume if a replication job would have to run before the volume is created, but cannot.
// PVE reuses the name of a deleted volume, and only a run of the job deletes the old volume's replica. If a new volume
// gets the name before that run, the job fails permanently, and a failover attaches the old data.
func ReplicaNames(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if rejectReuseWithoutRun(ctx, c, f); !f.HasError() {
		rejectFailingRun(ctx, c, f)
	}
}

// rejectReuseWithoutRun rejects a plan that deletes one replicated volume and adds another on the same storage, if a
// replication job cannot run between the two steps.
func rejectReuseWithoutRun(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if len(guests.ReplicaTargets(c.Plan)) == 0 || len(c.Decided.DeletedSlots) == 0 || c.Recreates() {
		return
	}
	reusesName := false
	for added, device := range drivesOf(c) {
		isNewVolume := c.Device(added) == "" && predict.IsUnnamed(device.Volume()) && !device.IsCDROM()
		getsNewReplica := isNewVolume && isExcluded(device) == predict.No
		if reusesName || !getsNewReplica {
			continue
		}
		reusesName = slices.ContainsFunc(c.Decided.DeletedSlots, func(slot string) bool {
			deleted := c.Before().Wanted.Get(slot)
			if isExcluded(deleted) == predict.Yes || deleted.Storage() != device.Storage() {
				return false
			}
			isShared, err := c.Client.View.SharesStorage(ctx, c.Node, device.Storage())
			return err != nil || !isShared
		})
	}
	if !reusesName {
		return
	}
	jobs, jobsErr := c.Client.View.ReplicationJobs(ctx)
	nodes, nodesErr := c.Client.View.Nodes(ctx)
	if f.CouldNotCheck("whether the replication jobs can run", cmp.Or(jobsErr, nodesErr)) {
		return
	}
	for target, job := range managedJobs(c, jobs) {
		if slices.Contains(guests.ReplicaTargets(c.Plan), target) && (bool(job.Disabled) || proxmox.AbsenceOf(nodes, job.Target) != "") {
			f.AddAttributeError(settings.At(guestschema.Replication.Name).AtMapKey(target), "Cannot delete and add a volume while a replication job cannot run",
				fmt.Sprintf("The job %s is disabled, or %s is not online. The new volume could get the name of the deleted one's replica, which breaks the job for good. "+
					"Add the new volume in one apply and delete the old one in the next, or remove %s from replication.", job.ID, job.Target, target))
		}
	}
}

// rejectFailingRun rejects an update that adds a volume, if the apply would first run a replication job that is certain
// to fail. The apply runs a job before its first change if the job's target has an outdated replica. It also runs the
// job before it adds a volume, if it has deleted or moved another volume.
func rejectFailingRun(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() || c.Unfinished() || c.Recreates() {
		return
	}
	if len(guests.ReplicaTargets(c.State)) == 0 || !c.Kind.FillsVolumeSlot(c.Plan, c.State) {
		return
	}
	jobs, jobsErr := c.Client.View.ReplicationJobs(ctx)
	nodes, nodesErr := c.Client.View.Nodes(ctx)
	storages, storagesErr := c.Client.View.Storages(ctx, c.State.Node())
	if f.CouldNotCheck("whether the replication jobs can run", cmp.Or(jobsErr, nodesErr, storagesErr)) {
		return
	}
	failing := slotsThatFailReplication(c, storages)
	leaves := func(slot string) bool {
		isDeleted := slices.Contains(c.Decided.DeletedSlots, slot)
		return isDeleted || (movesVolume(c, slot) && !c.Decided.Rebuild.Runs())
	}
	staying := slices.DeleteFunc(slices.Clone(failing), leaves)
	runsInBetween := slices.ContainsFunc(slices.Collect(maps.Keys(c.State.Devices())), leaves)
	prior := &guestconfig.Config{Kind: c.Kind.Kind, Node: c.State.Node(), VMID: c.State.VMID(), Current: guests.DevicesIn(c.State)}
	keys := map[string]string{}
	for key, job := range managedJobs(c, jobs) {
		keys[job.ID] = key
	}
	for _, job := range jobs {
		key := keys[job.ID]
		isRemovedByPlan := key != "" && !slices.Contains(guests.ReplicaTargets(c.Plan), key)
		isRemoved := job.Removing != "" || isRemovedByPlan
		if int(job.Guest) != c.State.VMID() || isRemoved || proxmox.AbsenceOf(nodes, job.Target) != "" {
			continue
		}
		switch {
		case !bool(job.Disabled) && runsInBetween && len(staying) > 0:
			rejectAddedVolume(c, f, job, key, describeFailing(c, staying[0]))
		case !bool(job.Disabled) && len(failing) == 0, !lifecycle.HasStaleReplicas(ctx, c.Client, prior, job.Target):
		case len(failing) > 0:
			rejectAddedVolume(c, f, job, key, describeFailing(c, failing[0]))
		default:
			rejectAddedVolume(c, f, job, key, "it is disabled")
		}
	}
}

// slotsThatFailReplication returns the sorted slots whose volumes cannot be replicated, and so make every run of the
// guest's replication jobs fail before the update.
func slotsThatFailReplication(c *guestplan.Change, storages proxmox.NodeStorages) (slots []string) {
	before := c.Before()
	for slot, device := range before.Current.All() {
		isLeftover := guestconfig.UnusedSlots.Has(slot) && c.Decided.Deletes.Has(device.Volume())
		isIncluded := before.Owns(slot, device) && !isLeftover && isExcluded(device) == predict.No
		if isIncluded && failsReplication(storages, device.Storage()) {
			slots = append(slots, slot)
		}
	}
	slices.Sort(slots)
	return slots
}

func describeFailing(c *guestplan.Change, slot string) string {
	return fmt.Sprintf("%s is on %s, and Proxmox VE replicates only volumes on ZFS", slot, c.Before().Current.Get(slot).Storage())
}

// rejectAddedVolume rejects a new volume because a replication job cannot run. key is the job's key in the replication
// attribute, or "" for an unmanaged job.
func rejectAddedVolume(c *guestplan.Change, f *guestplan.Findings, job proxmox.ReplicationJob, key, obstacle string) {
	at, remedy := settings.At(guestschema.Replication.Name), "Delete the job first, and create it again after this apply."
	if key != "" {
		at, remedy = at.AtMapKey(key), fmt.Sprintf("Remove %s from replication for this apply, and add it again in the next.", key)
	}
	f.AddAttributeError(at, "Cannot add a volume while a replication job cannot run",
		fmt.Sprintf("The job %s of %s cannot run: %s. %s A new volume could otherwise get the name of an old replica on %s, "+
			"which only a run deletes, and that would break the job for good.", job.ID, c.Kind.Describe(c.State), obstacle, remedy, job.Target))
}
