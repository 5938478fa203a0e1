package guestapply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Replicas is the part of an apply that writes a guest's replication jobs, and runs them when an update changes the
// guest's volumes.
type Replicas struct{ *Apply }

// requireOriginals returns an error if the guest's replicas may be the last copy of a volume. Call it before removing
// jobs from a guest that stays, which deletes the replicas: see [lifecycle.CheckReplicasAreNotLastCopy].
func (r *Replicas) requireOriginals(ctx context.Context) error {
	_, err := lifecycle.Perform(ctx, r.Client, r.Guest, nil, func(own *proxmox.Owned) error {
		return lifecycle.CheckReplicasAreNotLastCopy(ctx, r.Client, own.Config(), r.Client.Storage.Content)
	})
	return err
}

// removeJobs removes the replication jobs that the plan removes from the attribute replication. A job that only moves
// to another key of that attribute stays, and is returned: see [guests.RenamedJobs].
func (r *Replicas) removeJobs(ctx context.Context, wanted []string) (renamed map[string]string, _ error) {
	removed := slices.Clone(r.Decided.Removed.Slots(settings.At(guestschema.Replication.Name)))
	if len(removed) == 0 {
		return renamed, nil
	}
	jobs, err := r.Client.Replication.Jobs(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the replication jobs: %w", err)
	}
	all := slices.Concat(wanted, removed)
	prior := proxmox.ReplicationsTo(jobs, r.Guest, all)
	renamed = guests.RenamedJobs(jobs, prior, r.Guest, wanted)
	for _, old := range renamed {
		removed = slices.DeleteFunc(removed, func(key string) bool { return key == old })
	}
	if slices.ContainsFunc(removed, func(key string) bool { return prior[key].ID != "" }) {
		if err := r.requireOriginals(ctx); err != nil {
			return nil, err
		}
	}
	left, err := lifecycle.AbandonDeadTargets(ctx, r.Client, r.Guest, removed, all)
	for _, text := range left {
		r.Diags.AddWarning("Replicas stay on a node that cannot be reached", r.Kind.Describe(r.State)+": "+text)
	}
	if err != nil {
		return nil, err
	}
	return renamed, lifecycle.StopReplicating(ctx, r.Client, r.Guest, removed, all)
}

// recordJobs saves in the private state which replication jobs now belong to the given target nodes.
func (r *Replicas) recordJobs(ctx context.Context, targets []string) error {
	var jobs []proxmox.ReplicationJob
	if len(targets) > 0 {
		var err error
		if jobs, err = r.Client.Replication.Jobs(ctx); err != nil {
			return fmt.Errorf("list the replication jobs: %w", err)
		}
	}
	r.Guest.Jobs = proxmox.JobsTo(jobs, r.Guest, targets)
	guests.PrivateJobs.SetOrDrop(ctx, r.Private, r.Guest.Jobs, r.Diags)
	return nil
}

// Sync runs the guest's replication jobs after an update that has added, grown or deleted a volume. Until the jobs run,
// a failover would lack a new volume, and the replica of a deleted volume still occupies its name.
func (r *Replicas) Sync(ctx context.Context) {
	if len(guests.ReplicaTargets(r.State)) == 0 || ctx.Err() != nil {
		return
	}
	hasDeleted := r.hasDeletedVolume()
	if !hasDeleted && !r.areOutdated(ctx) {
		return
	}
	ctx, cancel := r.Afterwards(ctx)
	defer cancel()
	switch err := r.run(ctx, func(job proxmox.ReplicationJob) bool { return hasDeleted || !bool(job.Disabled) }); {
	case err != nil && hasDeleted:
		r.Diags.AddWarning("A replication target may still have the replica of a deleted disk",
			fmt.Sprintf("%s: %s.\n\nLet the job run before you add a disk or reinstall the guest. Otherwise the new disk may get the replica's name, "+
				"and the job fails with \"No common base snapshot\" until it is deleted and created again.", r.Kind.Describe(r.State), err))
	case err != nil:
		r.Diags.AddWarning("A new or resized volume is not replicated yet",
			fmt.Sprintf("%s: %s.\n\nUntil the job succeeds, the guest may not start on its target. The data source proxmox_replication reports when it is ready.", r.Kind.Describe(r.State), err))
	}
}

// areOutdated reports whether a successful update has added a replicated volume, or changed its size.
func (r *Replicas) areOutdated(ctx context.Context) bool {
	if r.Services.released || r.Latest == nil || r.Diags.HasError() {
		return false
	}
	before := lifecycle.ReplicatedVolumes(ctx, r.Client, r.priorDevices())
	for volid, size := range lifecycle.ReplicatedVolumes(ctx, r.Client, r.Latest) {
		if prior, existed := before[volid]; !existed || size > prior {
			return true
		}
	}
	return r.mayReuseName()
}

// priorDevices returns a PVE configuration that has the devices of the prior state.
func (r *Replicas) priorDevices() *guestconfig.Config {
	return &guestconfig.Config{Kind: r.Kind.Kind, Node: r.Guest.Node, VMID: r.Guest.VMID, Current: guests.DevicesIn(r.State)}
}

// hasDeletedVolume reports whether the update may have deleted a volume while the guest had replication jobs.
func (r *Replicas) hasDeletedVolume() bool {
	switch {
	case r.Services.released: // A reinstall has removed the jobs and created them again.
		return false
	case r.Kind.Kind == guestconfig.KindVM && r.Decided.RunsReinstall && r.Power.reached != "":
		return true // This is also true after a rollback, which deletes disks that no state has.
	case r.Latest == nil:
		return false
	}
	left := slices.Collect(maps.Values(r.Latest.Volumes()))
	for slot, device := range r.State.Devices() {
		volid := codec.VolumeIn(settings.TextOf(device))
		mayBeOwnVolume := r.Kind.IsVolume(slot, settings.TextOf(device)) && codec.MayBelongTo(volid, r.Guest.VMID)
		if mayBeOwnVolume && r.Latest.SlotOf(volid) == "" && !slices.Contains(left, volid) {
			return true
		}
	}
	return false
}

// addsVolume reports whether the update puts a volume into an empty slot of a guest that keeps its replication jobs.
func (r *Replicas) addsVolume() bool {
	keepsItsJobs := r.State.Provisioned() && !r.Services.released && len(guests.ReplicaTargets(r.State)) > 0
	return keepsItsJobs && r.Kind.FillsVolumeSlot(r.Plan, r.State)
}

// mayReuseName reports whether the update adds a volume after it has deleted or moved another volume, whose name the
// new volume may get.
func (r *Replicas) mayReuseName() bool {
	return r.addsVolume() && (len(r.Decided.DeletedSlots) > 0 || r.writes().Has(proxmox.OpMove))
}

// freeDeletedNames runs the replication jobs between the deletion of a volume and the allocation of a new volume, so
// that the old replica is deleted first. The plan has already checked the jobs that cannot run.
func (r *Replicas) freeDeletedNames(ctx context.Context) error {
	if !r.mayReuseName() {
		return nil
	}
	return r.freeNames(ctx, func(job proxmox.ReplicationJob) bool { return !bool(job.Disabled) })
}

// freeStaleNames runs the replication jobs whose target still has the replica of a volume that was deleted earlier. It
// does so before the update allocates a volume, which could get the same name.
func (r *Replicas) freeStaleNames(ctx context.Context) error {
	if !r.addsVolume() {
		return nil
	}
	prior := r.priorDevices()
	return r.freeNames(ctx, func(job proxmox.ReplicationJob) bool {
		return lifecycle.HasStaleReplicas(ctx, r.Client, prior, job.Target)
	})
}

// freeNames runs the selected replication jobs, which deletes the replicas of deleted volumes. It skips the jobs that
// the update removes, and those whose target is down.
func (r *Replicas) freeNames(ctx context.Context, selects func(proxmox.ReplicationJob) bool) error {
	nodes, nodesErr := r.Client.View.Nodes(ctx)
	jobs, jobsErr := r.Client.View.ReplicationJobs(ctx)
	if err := cmp.Or(nodesErr, jobsErr); err != nil {
		return fmt.Errorf("read the replication jobs and their targets: %w", err)
	}
	isRemoved := map[string]bool{}
	for target, job := range proxmox.ReplicationsTo(jobs, r.Guest, guests.ReplicaTargets(r.State)) {
		isRemoved[job.ID] = !slices.Contains(guests.ReplicaTargets(r.Plan), target)
	}
	err := r.run(ctx, func(job proxmox.ReplicationJob) bool {
		return !isRemoved[job.ID] && proxmox.AbsenceOf(nodes, job.Target) == "" && selects(job)
	})
	if err != nil {
		return fmt.Errorf("a new volume could get the name of a deleted volume's replica, which only a run of its job deletes: %w. "+
			"Repair or enable the job first, or remove its target from replication", err)
	}
	return nil
}

// occupiedTargets returns the new replication targets that already have volumes with the guest's VMID.
func (r *Replicas) occupiedTargets(ctx context.Context, targets []string) []string {
	config := r.lastRead()
	return slices.DeleteFunc(slices.Clone(targets), func(target string) bool {
		isNewTarget := target != r.Guest.Node && !slices.Contains(guests.ReplicaTargets(r.State), target)
		return config == nil || !isNewTarget || len(lifecycle.ReplicasOn(ctx, r.Client, config, target)) == 0
	})
}

// tryOccupiedTargets runs the new jobs whose targets already have volumes with the guest's VMID, because only a run
// shows whether those volumes are in the way. The volumes may be the last copy of another guest's data, so they are not
// deleted.
func (r *Replicas) tryOccupiedTargets(ctx context.Context, targets []string) {
	for _, target := range targets {
		err := r.run(ctx, func(job proxmox.ReplicationJob) bool { return job.Target == target && !bool(job.Disabled) })
		if err != nil {
			r.Diags.AddWarning("A new replication job fails",
				fmt.Sprintf("%s already had volumes with VMID %d, probably replicas of an earlier job: %s.\n\n"+
					"If you do not need them, delete each on that node with \"pvesm free\". The job then succeeds at its next run.", target, r.Guest.VMID, err))
		}
	}
}

// removeAllJobs removes the guest's replication jobs if the plan keeps none of them. It runs before the settings are
// written, because PVE rejects a volume that it cannot replicate until the last job is gone. It runs after a migration,
// which may need the replicas.
func (r *Replicas) removeAllJobs(ctx context.Context) error {
	removed := r.Decided.Removed.Slots(settings.At(guestschema.Replication.Name))
	removesAllJobs := len(removed) > 0 && len(guests.ReplicaTargets(r.Plan)) == 0
	if !removesAllJobs || r.Services.released {
		return nil
	}
	if r.Location.Moves() || r.hasRemovedAllJobs() {
		return nil
	}
	return r.Permission.Wait(func() error { return r.apply(ctx) })
}

func (r *Replicas) hasRemovedAllJobs() bool {
	return !r.Services.released && r.writes().Has(proxmox.OpReplication) && len(guests.ReplicaTargets(r.Plan)) == 0
}

// apply applies the planned replication jobs. Removed jobs are deleted first, because PVE
// allows only one job per target node.
func (r *Replicas) apply(ctx context.Context) error {
	here := settings.At(guestschema.Replication.Name)
	config, planned := settings.Entries(r.Managed.Values[guestschema.Replication.Name]), settings.Entries(r.Plan.Values[guestschema.Replication.Name])
	wanted := slices.Sorted(maps.Keys(config))
	renamed, err := r.removeJobs(ctx, wanted)
	if err != nil {
		return err
	}
	if r.Guest.Jobs != "" { // A new job may get the ID of a job that is gone.
		if err := r.recordJobs(ctx, wanted); err != nil {
			return err
		}
	}
	occupied := slices.DeleteFunc(r.occupiedTargets(ctx, wanted), func(target string) bool { return renamed[target] != "" })
	for _, target := range wanted {
		err := lifecycle.Replicate(ctx, r.Client, r.Guest, target, wanted, func(has map[string]string) (proxmox.ConfigUpdate, error) {
			appliedAt := here.AtMapKey(cmp.Or(renamed[target], target))
			return r.Services.diff(guestschema.Replication, appliedAt, has, config[target], planned[target])
		})
		if err != nil {
			return err
		}
	}
	r.tryOccupiedTargets(ctx, occupied)
	return r.recordJobs(ctx, wanted)
}

// run runs the selected replication jobs, and waits until they have ended.
func (r *Replicas) run(ctx context.Context, selects func(proxmox.ReplicationJob) bool) error {
	return r.Permission.Wait(func() error { return lifecycle.RunReplication(ctx, r.Client, r.Guest, selects) })
}
