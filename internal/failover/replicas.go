package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Replicas checks replication jobs. It reads the nodes, each node's jobs and each storage once, and takes
// none of them from the view, because a fence relies on them. It is not safe for concurrent use.
type Replicas struct {
	client *proxmox.Client
	nodes  []proxmox.Node
	maxLag time.Duration
	runs   map[string]nodeRuns
	lists  map[[2]string]volumeList
	causes map[string]string
}

// nodeRuns are the jobs of a node with their states, and its time.
type nodeRuns struct {
	jobs []proxmox.ReplicationJob
	now  time.Time
	err  error
}

// volumeList has the sizes of the volumes on a storage of a node, by volume ID.
type volumeList struct {
	sizes map[string]codec.Int
	err   error
}

// NewReplicas returns a checker for which a replica may be maxLag old. 0 means no limit.
func NewReplicas(ctx context.Context, client *proxmox.Client, maxLag time.Duration) (*Replicas, error) {
	nodes, err := proxmox.ReadFresh(ctx, client, "nodes", client.Nodes.List)
	return &Replicas{client: client, nodes: nodes, maxLag: maxLag, runs: map[string]nodeRuns{}, lists: map[[2]string]volumeList{}, causes: map[string]string{}}, err
}

// Runs returns the jobs of a node's guests with their states, and the time that those refer to.
func (r *Replicas) Runs(ctx context.Context, node string) ([]proxmox.ReplicationJob, time.Time, error) {
	runs, isRead := r.runs[node]
	if !isRead {
		if runs.jobs, runs.err = r.client.Replication.OnNode(ctx, node, 0); runs.err == nil {
			runs.now, runs.err = r.client.Replication.Now(ctx, node)
		}
		r.runs[node] = runs
	}
	return runs.jobs, runs.now, runs.err
}

// Problems returns why a job's replica is not usable, or cannot be proven usable. The job has its state,
// and now is its node's time.
func (r *Replicas) Problems(ctx context.Context, job proxmox.ReplicationJob, now time.Time) []string {
	if problems := r.problemsOfState(ctx, job, now); len(problems) > 0 {
		return problems
	}
	g, err := ReadGuest(ctx, r.client, proxmox.Resource{Type: job.GuestType, Node: job.Source, VMID: int(job.Guest)})
	if err != nil {
		return []string{fmt.Sprintf("the guest of job %s cannot be read: %v", job.ID, err)}
	}
	if found := r.checkVolumes(ctx, g, job); found.text != "" {
		return []string{found.text}
	}
	return nil
}

// Cause returns why a job has failed, or "". An absent target is cause enough, and costs no call.
func (r *Replicas) Cause(ctx context.Context, job proxmox.ReplicationJob) string {
	if proxmox.AbsenceOf(r.nodes, job.Target) != "" {
		return job.Error
	}
	if _, isRead := r.causes[job.ID]; !isRead {
		r.causes[job.ID] = r.client.Replication.Cause(ctx, job)
	}
	return r.causes[job.ID]
}

func (r *Replicas) problemsOfState(ctx context.Context, job proxmox.ReplicationJob, now time.Time) []string {
	job.Error = r.Cause(ctx, job)
	problems := job.Problems(now, r.maxLag)
	if absence := proxmox.AbsenceOf(r.nodes, job.Target); absence != "" {
		return slices.Insert(problems, 0, fmt.Sprintf("job %s replicates to %s, which %s", job.ID, job.Target, absence))
	}
	return problems
}

// jobTo returns a guest's job to a node, with its state.
func (r *Replicas) jobTo(ctx context.Context, g Guest, node string) (proxmox.ReplicationJob, time.Time, error) {
	jobs, now, err := r.Runs(ctx, g.Node)
	if i := slices.IndexFunc(jobs, func(job proxmox.ReplicationJob) bool { return int(job.Guest) == g.VMID && job.Target == node }); i >= 0 {
		return jobs[i], now, err
	}
	return proxmox.ReplicationJob{}, now, cmp.Or(err, fmt.Errorf("%s does not list it", g.Node))
}

// checkTarget requires a usable replica of a guest on a node.
func (r *Replicas) checkTarget(ctx context.Context, g Guest, node string) obstacle {
	job, now, err := r.jobTo(ctx, g, node)
	if err != nil {
		return unknown("the state of the replication job cannot be read: %v.", err)
	}
	if problems := r.problemsOfState(ctx, job, now); len(problems) > 0 {
		return problem("the replica is not ready: %s.", strings.Join(problems, "; "))
	}
	found := r.checkVolumes(ctx, g, job)
	if found.text != "" {
		found.text += "."
	}
	return found
}

// checkVolumes requires each replicated volume on the job's target. Only its size shows that a replica
// is that of a deleted volume with the same name.
func (r *Replicas) checkVolumes(ctx context.Context, g Guest, job proxmox.ReplicationJob) obstacle {
	var unlisted []need
	for _, n := range g.needs() {
		if n.kind != needsVolume || n.isExcluded {
			continue
		}
		switch storage, _, _ := r.client.View.StorageConfig(ctx, n.storage()); {
		case bool(storage.Shared):
			continue
		case !r.client.View.ShowsVolumes(ctx, n.storage(), g.VMID, false):
			unlisted = append(unlisted, n)
			continue
		}
		source, target := r.list(ctx, g.Node, n.storage()), r.list(ctx, job.Target, n.storage())
		switch size, exists := target.sizes[n.name]; {
		case source.err != nil, target.err != nil:
			return unknown("the volumes of job %s cannot be listed: %v", job.ID, cmp.Or(target.err, source.err))
		case !exists:
			return notCopied(job, n)
		case size != source.sizes[n.name]:
			return problem("job %s has not run since %s (%s) was resized or replaced: run the job", job.ID, n.key, n.name)
		}
	}
	return r.checkLogged(ctx, job, unlisted)
}

func notCopied(job proxmox.ReplicationJob, n need) obstacle {
	return problem("job %s has not copied %s (%s) to %s: run the job", job.ID, n.key, n.name, job.Target)
}

// checkLogged requires the volumes that the token cannot list in the log of the job's last run. A storage
// that neither the token nor the log shows counts as shared.
func (r *Replicas) checkLogged(ctx context.Context, job proxmox.ReplicationJob, volumes []need) obstacle {
	if len(volumes) == 0 {
		return obstacle{}
	}
	logged, err := r.client.Replication.LoggedVolumes(ctx, job)
	if err != nil || len(logged) == 0 {
		return unknown("the log of job %s does not show what it has copied: run the job, or grant Datastore.Audit on the storage and VM.Config.Disk on the guest", job.ID)
	}
	for _, n := range volumes {
		_, isVisible, _ := r.client.View.StorageConfig(ctx, n.storage())
		isLocal := isVisible || slices.ContainsFunc(logged, func(volid string) bool { return strings.HasPrefix(volid, n.storage()+":") })
		if isLocal && !slices.Contains(logged, n.name) {
			return notCopied(job, n)
		}
	}
	return obstacle{}
}

func (r *Replicas) list(ctx context.Context, node, storage string) volumeList {
	list, isRead := r.lists[[2]string{node, storage}]
	if !isRead {
		volumes, err := proxmox.ReadFresh(ctx, r.client, "volumes of "+node+"/"+storage, func(ctx context.Context) ([]proxmox.Volume, error) {
			return r.client.Storage.Content(ctx, node, storage, "")
		})
		list = volumeList{sizes: map[string]codec.Int{}, err: err}
		for _, volume := range volumes {
			list.sizes[volume.VolID] = volume.Size
		}
		r.lists[[2]string{node, storage}] = list
	}
	return list
}
