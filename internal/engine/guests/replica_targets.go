package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// renamedJobs maps each new key of replication to the removed key whose job it stands for, as when a guest's
// node and target are swapped. Such a job and its replicas stay. prior has the jobs by their keys so far.
func renamedJobs(jobs []proxmox.ReplicationJob, prior map[string]proxmox.ReplicationJob, guest proxmox.Guest, wanted []string) map[string]string {
	renamed := map[string]string{}
	for key, job := range proxmox.ReplicationsTo(jobs, guest, wanted) {
		for old, had := range prior {
			if had.ID == job.ID && job.Removing == "" && !slices.Contains(wanted, old) {
				renamed[key] = old
			}
		}
	}
	return renamed
}

// keptJobs returns the managed jobs that the apply keeps, by their planned keys.
func (c *Checker) keptJobs(jobs []proxmox.ReplicationJob) map[string]proxmox.ReplicationJob {
	d := c.draft
	kept, wanted := d.managedJobs(jobs), replicas(d.Plan)
	for key, old := range renamedJobs(jobs, kept, proxmox.Guest{VMID: d.State.VMID(), Node: c.Node, Jobs: d.jobs}, wanted) {
		kept[key] = kept[old]
	}
	maps.DeleteFunc(kept, func(key string, _ proxmox.ReplicationJob) bool { return !slices.Contains(wanted, key) })
	return kept
}

// checkExistingJobs rejects removing a job whose replicas may be the last copy. It warns of a reversed job
// whose target the configuration no longer names.
func (c *Checker) checkExistingJobs(ctx context.Context) {
	d, here := c.draft, settings.At(guestschema.Replication.Name)
	if !d.updatesInPlace() || len(replicas(d.State)) == 0 || d.HasUnknown(guestschema.Replication.Name) {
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
	named := slices.Concat(settings.ItemsOf(allowed), replicas(d.Plan))
	for key, job := range kept {
		if target := job.TargetFrom(c.Node); !slices.Contains(named, target) {
			d.Diags.AddAttributeWarning(here.AtMapKey(key), "A replication job keeps a target that the configuration no longer names",
				fmt.Sprintf("The key %s stands for the job %s. That replicates to %s, because Proxmox VE reverses a job when the guest moves to its target. "+
					"To replicate to another node, replace the key %[1]s in replication with that node.", key, job.ID, target))
		}
	}
}

// requireOriginals precedes the removal of jobs from a guest that stays: see [lifecycle.RequireOriginals].
func (a *Apply) requireOriginals(ctx context.Context) error {
	_, err := lifecycle.Perform(ctx, a.Client, a.Guest, nil, func(own *proxmox.Owned) error {
		return lifecycle.RequireOriginals(ctx, a.Client, own.Config(), a.Client.Storage.Content)
	})
	return err
}

// removeJobs removes the jobs of the keys that the plan removes, except the [renamedJobs], which it returns.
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
	renamed = renamedJobs(jobs, prior, a.Guest, wanted)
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
