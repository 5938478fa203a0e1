package guestapply

import (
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

// requireOriginals precedes the removal of jobs from a guest that stays: see [lifecycle.RequireOriginals].
func (a *Apply) requireOriginals(ctx context.Context) error {
	_, err := lifecycle.Perform(ctx, a.Client, a.Guest, nil, func(own *proxmox.Owned) error {
		return lifecycle.RequireOriginals(ctx, a.Client, own.Config(), a.Client.Storage.Content)
	})
	return err
}

// removeJobs removes the jobs of the keys that the plan removes, except the [guests.RenamedJobs], which it returns.
func (a *Apply) removeJobs(ctx context.Context, wanted []string) (renamed map[string]string, _ error) {
	removed := slices.Clone(a.Decided.Removed.Slots(settings.At(guestschema.Replication.Name)))
	if len(removed) == 0 {
		return renamed, nil
	}
	jobs, err := a.Client.Replication.Jobs(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the replication jobs: %w", err)
	}
	all := slices.Concat(wanted, removed)
	prior := proxmox.ReplicationsTo(jobs, a.Guest, all)
	renamed = guests.RenamedJobs(jobs, prior, a.Guest, wanted)
	for _, old := range renamed {
		removed = slices.DeleteFunc(removed, func(key string) bool { return key == old })
	}
	if slices.ContainsFunc(removed, func(key string) bool { return prior[key].ID != "" }) {
		if err := a.requireOriginals(ctx); err != nil {
			return nil, err
		}
	}
	left, err := lifecycle.AbandonDeadTargets(ctx, a.Client, a.Guest, removed, all)
	for _, text := range left {
		a.Diags.AddWarning("Replicas stay on a node that cannot be reached", a.Kind.Describe(a.State)+": "+text)
	}
	if err != nil {
		return nil, err
	}
	return renamed, lifecycle.StopReplicating(ctx, a.Client, a.Guest, removed, all)
}

// recordJobs saves the jobs that stand for the targets now.
func (a *Apply) recordJobs(ctx context.Context, targets []string) error {
	var jobs []proxmox.ReplicationJob
	if len(targets) > 0 {
		var err error
		if jobs, err = a.Client.Replication.Jobs(ctx); err != nil {
			return fmt.Errorf("list the replication jobs: %w", err)
		}
	}
	a.Guest.Jobs = proxmox.JobsTo(jobs, a.Guest, targets)
	guests.PrivateJobs.SetOrDrop(ctx, a.Private, a.Guest.Jobs, a.Diags)
	return nil
}

// SyncReplicas runs the guest's replication jobs after an update that has added, grown or deleted a volume.
// Until a run, a failover lacks the new volume, and the replica of the deleted one keeps its name.
func (a *Apply) SyncReplicas(ctx context.Context) {
	if len(guests.ReplicaTargets(a.State)) == 0 || ctx.Err() != nil {
		return
	}
	hasDeleted := a.hasDeletedVolume()
	if !hasDeleted && !a.hasOutdatedReplicas(ctx) {
		return
	}
	ctx, cancel := a.Afterwards(ctx)
	defer cancel()
	switch err := lifecycle.RunReplication(ctx, a.Client, a.Guest, func(job proxmox.ReplicationJob) bool { return hasDeleted || !bool(job.Disabled) }); {
	case err != nil && hasDeleted:
		a.Diags.AddWarning("A replication target may still have the replica of a deleted disk",
			fmt.Sprintf("%s: %s.\n\nLet the job run before you add a disk or reinstall the guest. Otherwise the new disk may get the replica's name, "+
				"and the job fails with \"No common base snapshot\" until it is deleted and created again.", a.Kind.Describe(a.State), err))
	case err != nil:
		a.Diags.AddWarning("A new or resized volume is not replicated yet",
			fmt.Sprintf("%s: %s.\n\nUntil the job succeeds, the guest may not start on its target. The data source proxmox_replication reports when it is ready.", a.Kind.Describe(a.State), err))
	}
}

// hasOutdatedReplicas reports whether a successful update has added a replicated volume, or changed its size.
func (a *Apply) hasOutdatedReplicas(ctx context.Context) bool {
	if a.released || a.Latest == nil || a.Diags.HasError() {
		return false
	}
	before := lifecycle.ReplicatedVolumes(ctx, a.Client, a.priorDevices())
	for volid, size := range lifecycle.ReplicatedVolumes(ctx, a.Client, a.Latest) {
		if prior, existed := before[volid]; !existed || size > prior {
			return true
		}
	}
	return a.mayReuseName()
}

// priorDevices returns the devices of the prior state as a configuration.
func (a *Apply) priorDevices() *guestconfig.Config {
	return &guestconfig.Config{Kind: a.Kind.Kind, Node: a.Guest.Node, VMID: a.Guest.VMID, Current: guests.DevicesIn(a.State)}
}

// hasDeletedVolume reports whether the update may have deleted a volume under a running job.
func (a *Apply) hasDeletedVolume() bool {
	switch {
	case a.released: // The jobs are new.
		return false
	case a.Kind.Kind == guestconfig.KindVM && a.Decided.RunsReinstall && a.reached != "":
		return true // Also after a rollback, which deletes disks that no state has.
	case a.Latest == nil:
		return false
	}
	left := slices.Collect(maps.Values(a.Latest.Volumes()))
	for slot, device := range a.State.Devices() {
		volid := codec.VolumeIn(settings.TextOf(device))
		if a.Kind.IsVolume(slot, settings.TextOf(device)) && codec.MayBelongTo(volid, a.Guest.VMID) && a.Latest.SlotOf(volid) == "" && !slices.Contains(left, volid) {
			return true
		}
	}
	return false
}
