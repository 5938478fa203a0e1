package guestapply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// addsVolume reports whether the update puts a volume into an empty slot of a guest that keeps its jobs.
func (a *Apply) addsVolume() bool {
	isEmpty := func(slot string) bool { return a.State.Devices()[slot] == nil }
	return a.State.Provisioned() && !a.released && len(guests.ReplicaTargets(a.State)) > 0 && slices.ContainsFunc(a.Kind.Table.Groups, func(g *settings.Group) bool {
		switch planned := a.Plan.Values[g.Name]; {
		case g.Volume == nil || settings.IsNull(planned):
			return false
		case g.Slots == nil:
			return isEmpty(g.Device)
		default:
			return slices.ContainsFunc(slices.Collect(maps.Keys(settings.Entries(planned))), isEmpty)
		}
	})
}

// mayReuseName reports whether the update adds a volume after it has deleted or moved one.
func (a *Apply) mayReuseName() bool {
	return a.addsVolume() && (len(a.Decided.DeletedSlots) > 0 || a.writes().Has(proxmox.OpMove))
}

// freeDeletedNames runs the jobs between the deletion of a volume and the allocation of another. The plan has
// checked those that cannot run.
func (a *Apply) freeDeletedNames(ctx context.Context) error {
	if !a.mayReuseName() {
		return nil
	}
	return a.freeNames(ctx, func(job proxmox.ReplicationJob) bool { return !bool(job.Disabled) })
}

// freeStaleNames runs the jobs whose target still has the replica of a volume that was deleted earlier, before
// the update allocates one.
func (a *Apply) freeStaleNames(ctx context.Context) error {
	if !a.addsVolume() {
		return nil
	}
	prior := a.priorDevices()
	return a.freeNames(ctx, func(job proxmox.ReplicationJob) bool {
		return slices.ContainsFunc(a.volumesOn(ctx, job.Target, prior), func(volid string) bool { return !prior.RefersTo(volid) })
	})
}

// freeNames runs the selected jobs, except those that the update removes or whose target is down.
func (a *Apply) freeNames(ctx context.Context, selects func(proxmox.ReplicationJob) bool) error {
	nodes, nodesErr := a.Client.View.Nodes(ctx)
	jobs, jobsErr := a.Client.View.ReplicationJobs(ctx)
	if err := cmp.Or(nodesErr, jobsErr); err != nil {
		return fmt.Errorf("read the replication jobs and their targets: %w", err)
	}
	isRemoved := map[string]bool{}
	for target, job := range proxmox.ReplicationsTo(jobs, a.Guest, guests.ReplicaTargets(a.State)) {
		isRemoved[job.ID] = !slices.Contains(guests.ReplicaTargets(a.Plan), target)
	}
	a.permission = nil // The wait outdates what the gate has read.
	err := lifecycle.RunReplication(ctx, a.Client, a.Guest, func(job proxmox.ReplicationJob) bool {
		return !isRemoved[job.ID] && proxmox.AbsenceOf(nodes, job.Target) == "" && selects(job)
	})
	if err != nil {
		return fmt.Errorf("a new volume could get the name of a deleted volume's replica, which only a run of its job deletes: %w. "+
			"Repair or enable the job first, or remove its target from replication", err)
	}
	return nil
}

// volumesOn returns the volumes with the guest's VMID that another node has on the guest's replicated storages,
// as far as they can be listed.
func (a *Apply) volumesOn(ctx context.Context, node string, config *guestconfig.Config) (volids []string) {
	storages := map[string]bool{}
	for volid := range lifecycle.ReplicatedVolumes(ctx, a.Client, config) {
		storages[codec.Disk{Volume: volid}.Storage()] = true
	}
	for storage := range storages {
		volumes, _ := a.Client.View.Files(ctx, node, storage, "") // The job reports a storage that fails.
		for _, volume := range volumes {
			if int(volume.VMID) == a.Guest.VMID && !(codec.Disk{Volume: volume.VolID}).IsCloudInit() {
				volids = append(volids, volume.VolID)
			}
		}
	}
	return volids
}

// occupiedTargets returns the new targets that already have volumes with the guest's VMID.
func (a *Apply) occupiedTargets(ctx context.Context, targets []string) []string {
	config := a.lastRead()
	return slices.DeleteFunc(slices.Clone(targets), func(target string) bool {
		return config == nil || target == a.Guest.Node || slices.Contains(guests.ReplicaTargets(a.State), target) || len(a.volumesOn(ctx, target, config)) == 0
	})
}

// tryOccupiedTargets runs the new jobs to such targets, because only that shows whether the volumes are in
// the way. They may be the last copy of another guest's data, so they are not deleted.
func (a *Apply) tryOccupiedTargets(ctx context.Context, targets []string) {
	for _, target := range targets {
		err := lifecycle.RunReplication(ctx, a.Client, a.Guest, func(job proxmox.ReplicationJob) bool { return job.Target == target && !bool(job.Disabled) })
		if err != nil {
			a.Diags.AddWarning("A new replication job fails",
				fmt.Sprintf("%s already had volumes with VMID %d, probably replicas of an earlier job: %s.\n\n"+
					"If you do not need them, delete each on that node with \"pvesm free\". The job then succeeds at its next run.", target, a.Guest.VMID, err))
		}
	}
}
