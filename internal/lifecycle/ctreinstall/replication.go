package ctreinstall

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// PVE does not destroy a container that has a replication job. So a reinstall records each job in one line of the notes
// of the holder container, which keeps the volumes meanwhile. It then removes the job, and later recreates it with the
// same ID.

// findReplicas lists the container's replication jobs, to be recorded in the notes of a new holder container.
func (r *Reinstallation) findReplicas(ctx context.Context) error {
	jobs, err := r.c.Replication.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the replication jobs: %w", err)
	}
	r.replicas = nil
	for _, job := range jobs {
		if int(job.Guest) == r.guest.VMID && job.Removing == "" {
			r.replicas = append(r.replicas, records.Replica{Number: job.Number(), Target: job.Target, Settings: job.Settings()})
		}
	}
	return nil
}

// stopReplicas removes the replication jobs that the holder container's notes record, and their replicas.
func (r *Reinstallation) stopReplicas(ctx context.Context) error {
	targets := make([]string, len(r.replicas))
	for i, job := range r.replicas {
		targets[i] = job.Target
	}
	return lifecycle.StopReplicating(ctx, r.c, r.guest, targets, targets)
}

// restoreReplicas recreates the replication jobs that the holder container's notes record. A job also counts as
// existing if only its number matches: when a container migrates to a job's target, PVE reverses the job, and the job
// keeps its number.
func (r *Reinstallation) restoreReplicas(ctx context.Context) error {
	for _, job := range r.replicas {
		err := lifecycle.ChangeJobs(ctx, r.c, &r.guest, func(own *proxmox.Owned, all []proxmox.ReplicationJob) error {
			if slices.ContainsFunc(all, func(has proxmox.ReplicationJob) bool {
				return int(has.Guest) == r.guest.VMID && (has.Target == job.Target || has.Number() == job.Number)
			}) {
				return nil
			}
			if job.Target == own.Node() {
				r.created.Warnings = append(r.created.Warnings, fmt.Sprintf("the replication job to %s was not recreated, because the container is on that node now", job.Target))
				return nil
			}
			return r.c.Replication.Create(ctx, own, job.Number, job.Target, proxmox.ConfigUpdate{Set: job.Settings})
		})
		if err != nil {
			return fmt.Errorf("cannot recreate the replication job to %s: %w", job.Target, err)
		}
	}
	return nil
}
