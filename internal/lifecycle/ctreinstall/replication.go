package ctreinstall

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// PVE does not destroy a container that has a replication job. The holder's notes record each job
// in one line, from which it is recreated with the same ID.

// replicaKey starts the line of a job. The job's number, target and settings follow as a URL query.
const replicaKey = "terraform-proxmox-replica="

// replica is a replication job of a container that is being reinstalled.
type replica struct {
	number   int
	target   string
	settings map[string]string
}

func (j replica) line() string {
	values := url.Values{"number": {strconv.Itoa(j.number)}, "target": {j.target}}
	for key, value := range j.settings {
		values.Set(key, value)
	}
	return replicaKey + values.Encode()
}

// replicasIn parses the jobs in a holder's notes.
func replicasIn(description string) []replica {
	var jobs []replica
	for line := range codec.DescriptionLines(description) {
		text, isJob := strings.CutPrefix(line, replicaKey)
		values, err := url.ParseQuery(text)
		if !isJob || err != nil {
			continue
		}
		job := replica{target: values.Get("target"), settings: map[string]string{}}
		job.number, _ = strconv.Atoi(values.Get("number"))
		for _, key := range []string{"schedule", "rate", "comment", "disable"} {
			if values.Has(key) {
				job.settings[key] = values.Get(key)
			}
		}
		jobs = append(jobs, job)
	}
	return jobs
}

// findReplicas lists the container's jobs for the notes of a new holder.
func (r *reinstallation) findReplicas(ctx context.Context) error {
	jobs, err := r.c.Replication.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the replication jobs: %w", err)
	}
	r.replicas = nil
	for _, job := range jobs {
		if int(job.Guest) == r.guest.VMID && job.Removing == "" {
			r.replicas = append(r.replicas, replica{job.Number(), job.Target, job.Settings()})
		}
	}
	return nil
}

// stopReplicas removes the jobs recorded in the holder, and their replicas.
func (r *reinstallation) stopReplicas(ctx context.Context) error {
	targets := make([]string, len(r.replicas))
	for i, job := range r.replicas {
		targets[i] = job.target
	}
	return lifecycle.StopReplicating(ctx, r.c, r.guest, targets, targets)
}

// restoreReplicas recreates the jobs recorded in the holder.
func (r *reinstallation) restoreReplicas(ctx context.Context) error {
	for _, job := range r.replicas {
		err := lifecycle.ChangeJobs(ctx, r.c, &r.guest, func(own *proxmox.Owned, all []proxmox.ReplicationJob) error {
			if slices.ContainsFunc(all, func(has proxmox.ReplicationJob) bool {
				return int(has.Guest) == r.guest.VMID && has.Target == job.target
			}) {
				return nil
			}
			return r.c.Replication.Create(ctx, own, job.number, job.target, proxmox.ConfigUpdate{Set: job.settings})
		})
		if err != nil {
			return fmt.Errorf("cannot recreate the replication job to %s: %w", job.target, err)
		}
	}
	return nil
}
