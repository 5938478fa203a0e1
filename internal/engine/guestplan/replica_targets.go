package guestplan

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
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// keptJobs returns the managed jobs that the apply keeps, by their planned keys.
func (c *Checker) keptJobs(jobs []proxmox.ReplicationJob) map[string]proxmox.ReplicationJob {
	d := c.draft
	kept, wanted := d.managedJobs(jobs), guests.ReplicaTargets(d.Plan)
	for key, old := range guests.RenamedJobs(jobs, kept, proxmox.Guest{VMID: d.State.VMID(), Node: c.Node, Jobs: d.jobs}, wanted) {
		kept[key] = kept[old]
	}
	maps.DeleteFunc(kept, func(key string, _ proxmox.ReplicationJob) bool { return !slices.Contains(wanted, key) })
	return kept
}

// checkExistingJobs rejects removing a job whose replicas may be the last copy. It warns of a reversed job
// whose target the configuration no longer names.
func (c *Checker) checkExistingJobs(ctx context.Context) {
	d, here := c.draft, settings.At(guestschema.Replication.Name)
	if !d.updatesInPlace() || len(guests.ReplicaTargets(d.State)) == 0 || d.HasUnknown(guestschema.Replication.Name) {
		return
	}
	jobs, _ := c.Client.View.ReplicationJobs(ctx) // The refresh reports an error.
	kept := c.keptJobs(jobs)
	if len(kept) < len(d.managedJobs(jobs)) || d.recreates() && !d.ResumesReinstall {
		if config, err := c.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID()); err == nil { // The apply checks again.
			explain.AddAttributeError(d.Diags, here, "remove a replication job", lifecycle.RequireOriginals(ctx, c.Client, config, c.Client.View.Files))
		}
	}
	allowed := d.Config.Values["allowed_nodes"]
	if settings.IsNull(allowed) || !settings.IsFullyKnown(allowed) { //nolint:contextcheck // It makes no call.
		return
	}
	named := slices.Concat(settings.ItemsOf(allowed), guests.ReplicaTargets(d.Plan))
	for key, job := range kept {
		if target := job.TargetFrom(c.Node); !slices.Contains(named, target) {
			d.Diags.AddAttributeWarning(here.AtMapKey(key), "A replication job keeps a target that the configuration no longer names",
				fmt.Sprintf("The key %s stands for the job %s. That replicates to %s, because Proxmox VE reverses a job when the guest moves to its target. "+
					"To replicate to another node, replace the key %[1]s in replication with that node.", key, job.ID, target))
		}
	}
}
