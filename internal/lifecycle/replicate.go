package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// removalPause is the longest time between two looks at jobs that are being removed: PVE runs the
// jobs of a node one after another, and begins once a minute.
const removalPause = 5 * time.Second

// Replicate has PVE copy a guest's volumes to a node. targets are all nodes that they are to
// be copied to, see [proxmox.ReplicationsTo]. build is given what is configured of the job,
// nil where there is none, and says what to change; it is asked anew after a lost answer.
func Replicate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, target string, targets []string, build func(has map[string]string) (proxmox.ConfigUpdate, error)) error {
	for {
		var leaving []string
		err := changeJobs(ctx, c, &guest, func(own *proxmox.Owned, all []proxmox.ReplicationJob) error {
			job, exists := proxmox.ReplicationsTo(all, guest, targets)[target]
			if exists && job.Removing != "" {
				leaving = []string{job.ID} // PVE takes no second job to the same node.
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
				return fmt.Errorf("%s is on that node itself", guest)
			case !exists:
				return c.Replication.Create(ctx, own, freeNumber(all, guest.VMID), target, update)
			case empty(update):
				return nil
			}
			return c.Replication.Change(ctx, own, job.Number(), update)
		})
		if err == nil && leaving != nil {
			err = AwaitRemoval(ctx, c, guest, leaving)
		}
		if err != nil {
			return fmt.Errorf("replicate it to %s: %w", target, err)
		}
		if leaving == nil {
			return nil
		}
	}
}

// changeJobs performs a change with all jobs as they are right then, and notes in the guest
// where the gate has found it: which job goes where depends on that.
func changeJobs(ctx context.Context, c *proxmox.Client, guest *proxmox.Guest, change func(*proxmox.Owned, []proxmox.ReplicationJob) error) error {
	_, err := perform(ctx, c, *guest, nil, func(own *proxmox.Owned) error {
		all, err := c.Replication.Jobs(ctx)
		if err != nil {
			return err
		}
		guest.Node = own.Node()
		return change(own, all)
	})
	return err
}

// freeNumber is the lowest number that no job of a guest has.
func freeNumber(jobs []proxmox.ReplicationJob, vmid int) int {
	number := 0
	for slices.ContainsFunc(jobs, func(job proxmox.ReplicationJob) bool { return int(job.Guest) == vmid && job.Number() == number }) {
		number++
	}
	return number
}

// StopReplicating removes the jobs that copy a guest to some nodes, and waits until they and
// the copies are gone. targets are all nodes that the volumes were copied to.
func StopReplicating(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, to, targets []string) error {
	var marked []string
	for _, target := range to {
		err := changeJobs(ctx, c, &guest, func(own *proxmox.Owned, all []proxmox.ReplicationJob) error {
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
			return fmt.Errorf("stop its replication to %s: %w", target, err)
		}
	}
	return AwaitRemoval(ctx, c, guest, marked)
}

// AwaitRemoval waits until PVE has removed jobs of a guest, and the copies with them. One
// whose target does not answer is tried again each minute, in vain until that is back.
func AwaitRemoval(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, ids []string) error {
	failures := map[string]int64{}
	for pause := time.Second; len(ids) > 0; pause = min(2*pause, removalPause) {
		all, err := c.Replication.Jobs(ctx)
		if err != nil {
			return err
		}
		isOne := func(job proxmox.ReplicationJob) bool { return slices.Contains(ids, job.ID) }
		if !slices.ContainsFunc(all, isOne) {
			return nil
		}
		runs, err := c.Replication.OnNode(ctx, guest.Node, guest.VMID)
		for _, run := range runs {
			before, seen := failures[run.ID]
			if err == nil && seen && isOne(run) && int64(run.FailCount) > before {
				return fmt.Errorf("PVE cannot remove the replication job %s and the copies on %s as yet, and tries again each minute: %s", run.ID, run.Target, run.Error)
			}
			if !seen {
				failures[run.ID] = int64(run.FailCount)
			}
		}
		if err := c.Clock.Sleep(ctx, pause); err != nil {
			return fmt.Errorf("PVE has not removed the replication jobs %v yet, which it does when they run next: %w", ids, err)
		}
	}
	return nil
}
