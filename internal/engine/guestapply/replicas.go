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

// requireOriginals returns an error if the guest's replicas may be the last copy of a volume. Call it before removing
// jobs from a guest that stays, which deletes the replicas: see [lifecycle.CheckReplicasAreNotLastCopy].
func (s *Services) requireOriginals(ctx context.Context) error {
	_, err := lifecycle.Perform(ctx, s.Client, s.Guest, nil, func(own *proxmox.Owned) error {
		return lifecycle.CheckReplicasAreNotLastCopy(ctx, s.Client, own.Config(), s.Client.Storage.Content)
	})
	return err
}

// removeJobs removes the replication jobs that the plan removes from the attribute replication. A job that only moves
// to another key of that attribute stays, and is returned: see [guests.RenamedJobs].
func (s *Services) removeJobs(ctx context.Context, wanted []string) (renamed map[string]string, _ error) {
	removed := slices.Clone(s.Decided.Removed.Slots(settings.At(guestschema.Replication.Name)))
	if len(removed) == 0 {
		return renamed, nil
	}
	jobs, err := s.Client.Replication.Jobs(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the replication jobs: %w", err)
	}
	all := slices.Concat(wanted, removed)
	prior := proxmox.ReplicationsTo(jobs, s.Guest, all)
	renamed = guests.RenamedJobs(jobs, prior, s.Guest, wanted)
	for _, old := range renamed {
		removed = slices.DeleteFunc(removed, func(key string) bool { return key == old })
	}
	if slices.ContainsFunc(removed, func(key string) bool { return prior[key].ID != "" }) {
		if err := s.requireOriginals(ctx); err != nil {
			return nil, err
		}
	}
	left, err := lifecycle.AbandonDeadTargets(ctx, s.Client, s.Guest, removed, all)
	for _, text := range left {
		s.Diags.AddWarning("Replicas stay on a node that cannot be reached", s.Kind.Describe(s.State)+": "+text)
	}
	if err != nil {
		return nil, err
	}
	return renamed, lifecycle.StopReplicating(ctx, s.Client, s.Guest, removed, all)
}

// recordJobs saves in the private state which replication jobs now belong to the given target nodes.
func (s *Services) recordJobs(ctx context.Context, targets []string) error {
	var jobs []proxmox.ReplicationJob
	if len(targets) > 0 {
		var err error
		if jobs, err = s.Client.Replication.Jobs(ctx); err != nil {
			return fmt.Errorf("list the replication jobs: %w", err)
		}
	}
	s.recordJobIDs(proxmox.JobsTo(jobs, s.Guest, targets))
	guests.PrivateJobs.SetOrDrop(ctx, s.Private, s.Guest.Jobs, s.Diags)
	return nil
}

// SyncReplicas runs the guest's replication jobs after an update that has added, grown or deleted a volume. Until the jobs run,
// a failover would lack a new volume, and the replica of a deleted volume still occupies its name.
func (s *Services) SyncReplicas(ctx context.Context) {
	if len(guests.ReplicaTargets(s.State)) == 0 || ctx.Err() != nil {
		return
	}
	hasDeleted := s.hasDeletedVolume()
	if !hasDeleted && !s.areReplicasOutdated(ctx) {
		return
	}
	ctx, cancel := s.Deadline.Afterwards(ctx)
	defer cancel()
	switch err := s.runJobs(ctx, func(job proxmox.ReplicationJob) bool { return hasDeleted || !bool(job.Disabled) }); {
	case err != nil && hasDeleted:
		s.Diags.AddWarning("A replication target may still have the replica of a deleted disk",
			fmt.Sprintf("%s: %s.\n\nLet the job run before you add a disk or reinstall the guest. Otherwise the new disk may get the replica's name, "+
				"and the job fails with \"No common base snapshot\" until it is deleted and created again.", s.Kind.Describe(s.State), err))
	case err != nil:
		s.Diags.AddWarning("A new or resized volume is not replicated yet",
			fmt.Sprintf("%s: %s.\n\nUntil the job succeeds, the guest may not start on its target. The data source proxmox_replication reports when it is ready.", s.Kind.Describe(s.State), err))
	}
}

// areReplicasOutdated reports whether a successful update has added a replicated volume, or changed its size.
func (s *Services) areReplicasOutdated(ctx context.Context) bool {
	if s.released || s.Latest == nil || s.Diags.HasError() {
		return false
	}
	before := lifecycle.ReplicatedVolumes(ctx, s.Client, s.priorDevices())
	for volid, size := range lifecycle.ReplicatedVolumes(ctx, s.Client, s.Latest) {
		if prior, existed := before[volid]; !existed || size > prior {
			return true
		}
	}
	return s.mayReuseName()
}

// priorDevices returns a PVE configuration that has the devices of the prior state.
func (s *Services) priorDevices() *guestconfig.Config {
	return &guestconfig.Config{Kind: s.Kind.Kind, Node: s.Guest.Node, VMID: s.Guest.VMID, Current: guests.DevicesIn(s.State)}
}

// hasDeletedVolume reports whether the update may have deleted a volume while the guest had replication jobs.
func (s *Services) hasDeletedVolume() bool {
	switch {
	case s.released: // A reinstall has removed the jobs and created them again.
		return false
	case s.Kind.Kind == guestconfig.KindVM && s.Decided.Rebuild.Runs() && s.Power.reached != "":
		return true // This is also true after a rollback, which deletes disks that no state has.
	case s.Latest == nil:
		return false
	}
	left := slices.Collect(maps.Values(s.Latest.Volumes()))
	for slot, device := range s.State.Devices() {
		volid := codec.VolumeIn(settings.TextOf(device))
		mayBeOwnVolume := s.Kind.IsVolume(slot, settings.TextOf(device)) && codec.MayBelongTo(volid, s.Guest.VMID)
		if mayBeOwnVolume && s.Latest.SlotOf(volid) == "" && !slices.Contains(left, volid) {
			return true
		}
	}
	return false
}

// addsVolume reports whether the update puts a volume into an empty slot of a guest that keeps its replication jobs.
func (s *Services) addsVolume() bool {
	keepsItsJobs := s.State.Provisioned() && !s.released && len(guests.ReplicaTargets(s.State)) > 0
	return keepsItsJobs && s.Kind.FillsVolumeSlot(s.Plan, s.State)
}

// mayReuseName reports whether the update adds a volume after it has deleted or moved another volume, whose name the
// new volume may get.
func (s *Services) mayReuseName() bool {
	return s.addsVolume() && (len(s.Decided.DeletedSlots) > 0 || s.writes().Has(proxmox.OpMove))
}

// freeDeletedNames runs the replication jobs between the deletion of a volume and the allocation of a new volume, so
// that the old replica is deleted first. The plan has already checked the jobs that cannot run.
func (s *Services) freeDeletedNames(ctx context.Context) error {
	if !s.mayReuseName() {
		return nil
	}
	return s.freeNames(ctx, func(job proxmox.ReplicationJob) bool { return !bool(job.Disabled) })
}

// freeStaleNames runs the replication jobs whose target still has the replica of a volume that was deleted earlier. It
// does so before the update allocates a volume, which could get the same name.
func (s *Services) freeStaleNames(ctx context.Context) error {
	if !s.addsVolume() {
		return nil
	}
	prior := s.priorDevices()
	return s.freeNames(ctx, func(job proxmox.ReplicationJob) bool {
		return lifecycle.HasStaleReplicas(ctx, s.Client, prior, job.Target)
	})
}

// freeNames runs the selected replication jobs, which deletes the replicas of deleted volumes. It skips the jobs that
// the update removes, and those whose target is down.
func (s *Services) freeNames(ctx context.Context, selects func(proxmox.ReplicationJob) bool) error {
	nodes, nodesErr := s.Client.View.Nodes(ctx)
	jobs, jobsErr := s.Client.View.ReplicationJobs(ctx)
	if err := cmp.Or(nodesErr, jobsErr); err != nil {
		return fmt.Errorf("read the replication jobs and their targets: %w", err)
	}
	isRemoved := map[string]bool{}
	for target, job := range proxmox.ReplicationsTo(jobs, s.Guest, guests.ReplicaTargets(s.State)) {
		isRemoved[job.ID] = !slices.Contains(guests.ReplicaTargets(s.Plan), target)
	}
	err := s.runJobs(ctx, func(job proxmox.ReplicationJob) bool {
		return !isRemoved[job.ID] && proxmox.AbsenceOf(nodes, job.Target) == "" && selects(job)
	})
	if err != nil {
		return fmt.Errorf("a new volume could get the name of a deleted volume's replica, which only a run of its job deletes: %w. "+
			"Repair or enable the job first, or remove its target from replication", err)
	}
	return nil
}

// occupiedTargets returns the new replication targets that already have volumes with the guest's VMID.
func (s *Services) occupiedTargets(ctx context.Context, targets []string) []string {
	config := s.lastRead()
	return slices.DeleteFunc(slices.Clone(targets), func(target string) bool {
		isNewTarget := target != s.Guest.Node && !slices.Contains(guests.ReplicaTargets(s.State), target)
		return config == nil || !isNewTarget || len(lifecycle.ReplicasOn(ctx, s.Client, config, target)) == 0
	})
}

// tryOccupiedTargets runs the new jobs whose targets already have volumes with the guest's VMID, because only a run
// shows whether those volumes are in the way. The volumes may be the last copy of another guest's data, so they are not
// deleted.
func (s *Services) tryOccupiedTargets(ctx context.Context, targets []string) {
	for _, target := range targets {
		err := s.runJobs(ctx, func(job proxmox.ReplicationJob) bool { return job.Target == target && !bool(job.Disabled) })
		if err != nil {
			s.Diags.AddWarning("A new replication job fails",
				fmt.Sprintf("%s already had volumes with VMID %d, probably replicas of an earlier job: %s.\n\n"+
					"If you do not need them, delete each on that node with \"pvesm free\". The job then succeeds at its next run.", target, s.Guest.VMID, err))
		}
	}
}

// removeAllJobs removes the guest's replication jobs if the plan keeps none of them. It runs before the settings are
// written, because PVE rejects a volume that it cannot replicate until the last job is gone. It runs after a migration,
// which may need the replicas.
func (s *Services) removeAllJobs(ctx context.Context) error {
	removed := s.Decided.Removed.Slots(settings.At(guestschema.Replication.Name))
	removesAllJobs := len(removed) > 0 && len(guests.ReplicaTargets(s.Plan)) == 0
	if !removesAllJobs || s.released {
		return nil
	}
	if s.Moves() || s.hasRemovedAllJobs() {
		return nil
	}
	return s.Permission.Wait(func() error { return s.applyJobs(ctx) })
}

func (s *Services) hasRemovedAllJobs() bool {
	return !s.released && s.writes().Has(proxmox.OpReplication) && len(guests.ReplicaTargets(s.Plan)) == 0
}

// applyJobs applies the planned replication jobs. Removed jobs are deleted first, because PVE
// allows only one job per target node.
func (s *Services) applyJobs(ctx context.Context) error {
	here := settings.At(guestschema.Replication.Name)
	config, planned := settings.Entries(s.Managed.Values[guestschema.Replication.Name]), settings.Entries(s.Plan.Values[guestschema.Replication.Name])
	wanted := slices.Sorted(maps.Keys(config))
	renamed, err := s.removeJobs(ctx, wanted)
	if err != nil {
		return err
	}
	if s.Guest.Jobs != "" { // A new job may get the ID of a job that is gone.
		if err := s.recordJobs(ctx, wanted); err != nil {
			return err
		}
	}
	occupied := slices.DeleteFunc(s.occupiedTargets(ctx, wanted), func(target string) bool { return renamed[target] != "" })
	for _, target := range wanted {
		err := lifecycle.Replicate(ctx, s.Client, s.Guest, target, wanted, func(has map[string]string) (proxmox.ConfigUpdate, error) {
			appliedAt := here.AtMapKey(cmp.Or(renamed[target], target))
			return s.diff(guestschema.Replication, appliedAt, has, config[target], planned[target])
		})
		if err != nil {
			return err
		}
	}
	s.tryOccupiedTargets(ctx, occupied)
	return s.recordJobs(ctx, wanted)
}

// runJobs runs the selected replication jobs, and waits until they have ended.
func (s *Services) runJobs(ctx context.Context, selects func(proxmox.ReplicationJob) bool) error {
	return s.Permission.Wait(func() error { return lifecycle.RunReplication(ctx, s.Client, s.Guest, selects) })
}
