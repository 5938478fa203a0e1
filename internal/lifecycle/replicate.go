package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// removalPause is the maximum interval between polls of jobs that are being removed. PVE starts a
// node's jobs once a minute and runs them one at a time.
const removalPause = 5 * time.Second

// Replicate creates or updates the job that replicates a guest's volumes to the node target. The argument targets lists
// all the nodes to replicate to; see [proxmox.ReplicationsTo]. The function build receives the job's current settings,
// nil if there is no job, and returns the update; it is called again after a lost response.
func Replicate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, target string, targets []string, build func(has map[string]string) (proxmox.ConfigUpdate, error)) error {
	for {
		var leaving []string
		err := ChangeJobs(ctx, c, &guest, func(own *proxmox.Owned, all []proxmox.ReplicationJob) error {
			job, exists := proxmox.ReplicationsTo(all, guest, targets)[target]
			if exists && job.Removing != "" {
				leaving = []string{job.ID} // PVE allows only one job per target node.
				return nil
			}
			var has map[string]string
			if exists {
				has = job.Settings()
			}
			update, err := build(has)
			switch {
			case err != nil:
				return err
			case !exists && target == guest.Node:
				return fmt.Errorf("%s is already on that node, and the replication target must be another node", guest)
			case !exists:
				return c.Replication.Create(ctx, own, freeNumber(all, guest.VMID), target, update)
			case IsEmptyUpdate(update):
				return nil
			}
			return c.Replication.Change(ctx, own, job.Number(), update)
		})
		if err == nil && leaving != nil {
			err = AwaitRemoval(ctx, c, guest, leaving)
		}
		if err != nil {
			return fmt.Errorf("cannot replicate the guest to %s: %w", target, err)
		}
		if leaving == nil {
			return nil
		}
	}
}

// ChangeJobs checks that the guest is ours, and calls the function change with the current list of all replication
// jobs. It first sets guest.Node to the node on which the guest was found, because the jobs' targets depend on that
// node.
func ChangeJobs(ctx context.Context, c *proxmox.Client, guest *proxmox.Guest, change func(*proxmox.Owned, []proxmox.ReplicationJob) error) error {
	_, err := Perform(ctx, c, *guest, nil, func(own *proxmox.Owned) error {
		all, err := c.Replication.Jobs(ctx)
		if err != nil {
			return err
		}
		guest.Node = own.Node()
		return change(own, all)
	})
	return err
}

// freeNumber returns the lowest job number that the guest does not use.
func freeNumber(jobs []proxmox.ReplicationJob, vmid int) int {
	number := 0
	for slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool { return int(job.Guest) == vmid && job.Number() == number }) {
		number++
	}
	return number
}

// StopReplicating removes a guest's replication jobs whose target nodes are in the argument to, and waits until the
// jobs and their replicas are gone. The argument targets lists all nodes that the guest was replicated to.
func StopReplicating(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, to, targets []string) error {
	var marked []string
	for _, target := range to {
		err := ChangeJobs(ctx, c, &guest, func(own *proxmox.Owned, all []proxmox.ReplicationJob) error {
			job, exists := proxmox.ReplicationsTo(all, guest, targets)[target]
			if exists && !slices.Contains(marked, job.ID) {
				marked = append(marked, job.ID)
			}
			if !exists || job.Removing != "" {
				return nil
			}
			return c.Replication.Remove(ctx, own, job.Number())
		})
		if err != nil {
			return fmt.Errorf("cannot stop the guest's replication to %s: %w", target, err)
		}
	}
	return AwaitRemoval(ctx, c, guest, marked)
}

// AbandonDeadTargets lets PVE remove the replication jobs whose target node is offline or has left the cluster. For
// each such job, it returns a warning that names the replicas which stay on that node. Call it before
// [StopReplicating], with the same arguments.
func AbandonDeadTargets(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, to, targets []string) ([]string, error) {
	if len(to) == 0 {
		return nil, nil
	}
	nodes, nodesErr := c.Nodes.List(ctx)
	jobs, jobsErr := c.Replication.Jobs(ctx)
	isDead := func(job proxmox.ReplicationJob) bool {
		return int(job.Guest) == guest.VMID && proxmox.AbsenceOf(nodes, job.TargetFrom(guest.Node)) != ""
	}
	if err := cmp.Or(nodesErr, jobsErr); err != nil || !slices.ContainsFunc(jobs, isDead) {
		return nil, err
	}
	var left []string
	for _, target := range to {
		err := ChangeJobs(ctx, c, &guest, func(own *proxmox.Owned, all []proxmox.ReplicationJob) error {
			job, exists := proxmox.ReplicationsTo(all, guest, targets)[target]
			if !exists || !isDead(job) {
				return nil
			}
			node := job.TargetFrom(guest.Node)
			left = append(left, DescribeLeftReplicas(ctx, c, own.Config(), node, proxmox.AbsenceOf(nodes, node)))
			return c.Replication.Abandon(ctx, own, job.Number())
		})
		if err != nil {
			return slices.Compact(left), fmt.Errorf("cannot stop the guest's replication to %s: %w", target, err)
		}
	}
	return slices.Compact(left), nil
}

// DescribeLeftReplicas returns the warning about a guest's replicas that stay on a node which is offline or has left
// the cluster. The argument absence is the result of [proxmox.AbsenceOf].
func DescribeLeftReplicas(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, node, absence string) string {
	volumes := strings.Join(slices.Sorted(maps.Keys(ReplicatedVolumes(ctx, c, config))), ", ")
	return fmt.Sprintf("%s %s, so the guest's replicas stay there: %s. "+
		"If the guest ran there when the node failed, they are its original volumes, and the only copy of what it wrote after the last replication. "+
		"If the node returns, save what you need from them, and then delete each there with \"pvesm free\". "+
		"Until then, a new replication job for VMID %d to that node deletes those whose names its guest lacks, and fails on the others.", node, absence, cmp.Or(volumes, "all volumes with its VMID"), config.VMID)
}

// ReplicatedVolumes returns the volumes that a guest's replication jobs copy, with their configured sizes. A storage
// that the token cannot see counts as local.
func ReplicatedVolumes(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) map[string]codec.Size {
	volumes := map[string]codec.Size{}
	for slot, volid := range config.Volumes() {
		isShared, _ := c.View.SharesStorage(ctx, config.Node, codec.Disk{Volume: volid}.Storage())
		if !isShared && !codec.IsForeign(volid, config.VMID) && !slices.Contains(strings.Split(config.Get(slot), ","), "replicate=0") {
			volumes[volid] = guestconfig.SizeIn(config.Get(slot))
		}
	}
	return volumes
}

// ReplicasOn returns the volumes with a guest's VMID that another node has on the guest's replicated storages,
// as far as they can be listed.
func ReplicasOn(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, node string) (volids []string) {
	storages := map[string]bool{}
	for volid := range ReplicatedVolumes(ctx, c, config) {
		storages[codec.Disk{Volume: volid}.Storage()] = true
	}
	for storage := range storages {
		volumes, _ := c.View.Files(ctx, node, storage, "") // If the storage is broken, the replication job reports that.
		for _, volume := range volumes {
			if int(volume.VMID) == config.VMID && !(codec.Disk{Volume: volume.VolID}).IsCloudInit() {
				volids = append(volids, volume.VolID)
			}
		}
	}
	return volids
}

// HasStaleReplicas reports whether a node has the replica of a volume that the guest no longer has.
func HasStaleReplicas(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, node string) bool {
	return slices.ContainsFunc(ReplicasOn(ctx, c, config, node), func(volid string) bool { return !config.RefersTo(volid) })
}

// RunReplication runs each replication job of a guest for which the function selects returns true, once, and waits for
// the results.
func RunReplication(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, selects func(proxmox.ReplicationJob) bool) error {
	jobs, err := c.Replication.Jobs(ctx)
	if err != nil {
		return err
	}
	var problems []error
	for _, job := range jobs {
		if int(job.Guest) != guest.VMID || job.Removing != "" || !selects(job) {
			continue
		}
		if err := runJob(ctx, c, guest, job); err != nil {
			problems = append(problems, fmt.Errorf("cannot run the replication job %s: %w", job.ID, err))
		}
	}
	return errors.Join(problems...)
}

func runJob(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, job proxmox.ReplicationJob) error {
	if job.Disabled {
		return errors.New("it is disabled")
	}
	config, err := Perform(ctx, c, guest, nil, func(own *proxmox.Owned) error { return c.Replication.RunNow(ctx, own, job.Number()) })
	if err != nil {
		return err
	}
	for pause := time.Second; ; pause = min(2*pause, removalPause) {
		runs, err := c.Replication.OnNode(ctx, config.Node, guest.VMID)
		i := slices.IndexFunc(runs, func(run proxmox.ReplicationJob) bool { return run.ID == job.ID })
		switch {
		case err != nil:
			return err
		case i < 0:
			return fmt.Errorf("it is no longer on %s", config.Node)
		case runs[i].PID != 0:
		case runs[i].FailCount > 0 && (runs[i].LastTry != 0 || runs[i].NextSync == 0):
			// A job is not scheduled while its target is offline.
			return errors.New(c.Replication.Cause(ctx, runs[i]))
		case runs[i].LastTry != 0:
			return nil
		}
		if err := c.Clock.Sleep(ctx, pause); err != nil {
			return fmt.Errorf("it has not ended yet: %w", err)
		}
	}
}

// AwaitRemoval waits until PVE has removed a guest's jobs and their replicas. If a target does not
// respond, PVE retries every minute until it is back; AwaitRemoval returns an error at the first
// such failure.
func AwaitRemoval(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, ids []string) error {
	failures := map[string]int64{}
	for pause := time.Second; len(ids) > 0; pause = min(2*pause, removalPause) {
		all, err := c.Replication.Jobs(ctx)
		if err != nil {
			return err
		}
		isAwaited := func(job proxmox.ReplicationJob) bool { return slices.Contains(ids, job.ID) }
		if !slices.ContainsFunc(all, isAwaited) {
			return nil
		}
		runs, err := c.Replication.OnNode(ctx, guest.Node, 0)
		for _, run := range runs {
			before, seen := failures[run.ID]
			hasFailedAgain := seen && int64(run.FailCount) > before
			if err == nil && isAwaited(run) && hasFailedAgain {
				return fmt.Errorf("cannot remove the replication job %s and its replicas on %s yet (Proxmox VE retries every minute): %s", run.ID, run.Target, run.Error)
			}
			if !seen && run.Removing == "local" && run.PID != 0 {
				// The job's current run may have begun before its removal was changed to skip the dead target node.
				// That run may still fail on the target, so its failure is ignored.
				continue
			}
			if !seen {
				failures[run.ID] = int64(run.FailCount)
			}
		}
		now := c.Clock.Now() // Waits that wake at the same time share their reads.
		if err := c.Clock.Sleep(ctx, now.Truncate(pause).Add(pause).Sub(now)); err != nil {
			return fmt.Errorf("the replication jobs %v still exist (Proxmox VE removes them at their next run): %w", ids, err)
		}
	}
	return nil
}
