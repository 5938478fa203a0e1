package backupjobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
)

// consentRemedy names the ways out for a job that has [Job.NeedsConsent].
const consentRemedy = "To keep all backups, set retention = { keep_all = true }, or use another storage. " +
	"To let the job delete backups, set its own retention, or prune = true for the storage's."

// GuardBackups rejects a job without a retention if the one that it inherits would delete existing backups of its guests.
// Each limited retention does that sooner or later. It skips the guests to which the job applies that retention already,
// and returns the value for [Job.NeedsConsent].
func GuardBackups(ctx context.Context, client *proxmox.Client, job Job, diags *diag.Diagnostics) (isNew bool) {
	prior := job.predecessor(ctx, client)
	if prior.Protected = job.Protected; job.isWithin(prior) {
		return false
	}
	backups, retention, err := job.prunedBackups(ctx, client, prior)
	switch {
	case len(backups) > 0:
		diags.AddError("A backup job would delete existing backups: "+job.ID,
			fmt.Sprintf("The job has no retention, so it applies that of storage %s, %s, to all backups of its guests, whoever created them. They have %d there, such as %s.\n\n%s",
				job.Storage, retention, len(backups), slices.Min(backups), consentRemedy))
	case err != nil && !apierrors.IsPermission(err): // A token that can apply can read them, and repeats this check.
		diags.AddError("Cannot tell whether a backup job would delete existing backups: "+job.ID,
			fmt.Sprintf("The job has no retention, so it applies that of storage %s, whose backups cannot be listed. Plan again once they can. %s\n\n%v", job.Storage, consentRemedy, err))
	}
	return prior.ID == ""
}

// plannedPools has the new pool of each guest that the run moves, by VMID.
var plannedPools runfacts.Map[int, string]

// PlanPoolChange records a guest's new pool, and repeats [GuardBackups] for the new jobs of that pool that were planned earlier.
func PlanPoolChange(ctx context.Context, client *proxmox.Client, guest proxmox.Resource, diags *diag.Diagnostics) {
	plannedPools.Put(client.Facts, guest.VMID, guest.Pool)
	for _, job := range plannedJobs(client) {
		if job.NeedsConsent && job.Pool != "" && job.Pool == guest.Pool {
			job.Pool, job.Guests = "", []int{guest.VMID}
			GuardBackups(ctx, client, job, diags)
		}
	}
}

// prunedBackups returns the backups to which the job applies an inherited, limited retention, and that retention. It
// leaves out the guests of the prior job.
func (j Job) prunedBackups(ctx context.Context, client *proxmox.Client, prior Job) (volids []string, inherited proxmox.Retention, _ error) {
	storage, exists, err := client.View.StorageConfig(ctx, j.Storage)
	if err != nil || !exists {
		return nil, "", err
	}
	planned, _, _ := client.View.Planned().StorageConfig(ctx, j.Storage)
	storage.Retention = planned.Retention
	nodes, nodesErr := client.View.Nodes(ctx)
	guests, guestsErr := client.View.Guests(ctx)
	if err := cmp.Or(nodesErr, guestsErr); err != nil {
		return nil, "", err
	}
	covered, unread := map[int]bool{}, error(nil)
	for _, vmid := range j.Guests { // The run may create a guest that the job lists.
		covered[vmid] = !prior.covers(proxmox.Resource{VMID: vmid})
	}
	for _, guest := range guests {
		isPruned := prior.covers(guest)
		if pool, isPlanned := plannedPools.Get(client.Facts, guest.VMID); isPlanned {
			guest.Pool = pool
		}
		covered[guest.VMID] = j.covers(guest) && !isPruned
		hasLocalBackups := !bool(storage.Shared) && storage.HasBackupsOn(guest.Node) && storage.Retention.Limit() > 0
		if absence := proxmox.AbsenceOf(nodes, guest.Node); covered[guest.VMID] && hasLocalBackups && absence != "" {
			unread = fmt.Errorf("node %s %s", guest.Node, absence)
		}
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(node proxmox.Node) bool { return j.Node != "" && j.Node != node.Node })
	for _, node := range storage.BackupNodes(nodes) {
		// The node's vzdump.conf applies if the storage has no retention.
		defaults, _ := client.View.BackupDefaults(ctx, node, j.Storage)
		retention := cmp.Or(storage.Retention, defaults.Retention)
		if retention.Limit() == 0 || !defaults.Prunes {
			continue
		}
		backups, err := client.Storage.Backups(ctx, node, j.Storage, 0)
		unread = cmp.Or(unread, err)
		for _, backup := range backups {
			if covered[backup.BackupOwner()] && backup.IsPrunable() {
				volids, inherited = append(volids, backup.VolID), retention
			}
		}
	}
	return volids, inherited, unread
}

// rejectPruningOfJob rejects a job that would apply its storage's retention to the backups of another job.
func rejectPruningOfJob(job, other Job, inherited proxmox.Retention, diags *diag.Diagnostics) {
	diags.AddError("A backup job would delete the backups of another job: "+job.ID,
		fmt.Sprintf("The job %s has no retention, so it applies that of storage %s, %s, to all backups of its guests. The job %s (%s) backs up some of the same guests there.\n\n%s",
			job.ID, job.Storage, inherited, other.ID, other.Retention, consentRemedy))
}
