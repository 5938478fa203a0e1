package proxmox

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// ReplicationService manages replication jobs, which copy the volumes of guests to
// other nodes of the cluster.
type ReplicationService struct{ c *Client }

// ReplicationJob is a replication job. [ReplicationService.Jobs] does not fill in its state.
type ReplicationJob struct {
	// ID is the guest's VMID and a job number, such as "101-0".
	ID string `json:"id"`
	// Guest is the guest's VMID, which PVE extracts from the job ID and sends as a string.
	Guest  codec.Int `json:"guest"`
	Source string    `json:"source"`
	Target string    `json:"target"`
	// Schedule is a calendar event; PVE's default is every 15 minutes.
	Schedule string `json:"schedule"`
	// Rate is in MB/s, 0 for no limit.
	Rate     codec.Float `json:"rate"`
	Comment  string      `json:"comment"`
	Disabled codec.Bool  `json:"disable"`
	// SkipsFreeze is set if a run does not freeze the guest's file systems.
	SkipsFreeze codec.Bool `json:"skip-freeze-fs"`
	// Removing is set if the job's next run will remove it.
	Removing string `json:"remove_job"`

	// LastSync is the start of the last successful run, LastTry the start of the last run, and
	// NextSync when the next one is due. They are Unix times, or 0 for never.
	LastSync codec.Int `json:"last_sync"`
	LastTry  codec.Int `json:"last_try"`
	NextSync codec.Int `json:"next_sync"`
	// Duration is in seconds.
	Duration  codec.Float `json:"duration"`
	FailCount codec.Int   `json:"fail_count"`
	Error     string      `json:"error"`
	// GuestType is "qemu" or "lxc".
	GuestType string `json:"vmtype"`
	// PID is nonzero while the job runs.
	PID codec.Int `json:"pid"`
}

// Settings returns the job's configuration in PVE's format, by parameter name.
func (j ReplicationJob) Settings() map[string]string {
	settings := map[string]string{"schedule": j.Schedule, "disable": codec.FormatBool(bool(j.Disabled))}
	if j.Comment != "" {
		settings["comment"] = j.Comment
	}
	if j.SkipsFreeze {
		settings["skip-freeze-fs"] = codec.FormatBool(true)
	}
	if j.Rate != 0 {
		settings["rate"] = strconv.FormatFloat(float64(j.Rate), 'f', -1, 64)
	}
	return settings
}

// KnownJobs maps configured targets to the ID, source and target of their jobs, as a URL query. PVE
// rewrites a job's target when its guest migrates there, and keeps its ID.
type KnownJobs string

// isKnownAs reports whether the job is that of an entry of [KnownJobs]. PVE gives an ID out again, and
// only a migration changes a job's target: from the same source, another target means another job.
func (j ReplicationJob) isKnownAs(entry string) bool {
	id, route, _ := strings.Cut(entry, " ")
	source, target, _ := strings.Cut(route, " ")
	return id == j.ID && (source != j.Source || target == j.Target)
}

// JobsTo returns the jobs that [ReplicationsTo] finds.
func JobsTo(jobs []ReplicationJob, guest Guest, targets []string) KnownJobs {
	ids := url.Values{}
	for target, job := range ReplicationsTo(jobs, guest, targets) {
		ids.Set(target, job.ID+" "+job.Source+" "+job.Target)
	}
	return KnownJobs(ids.Encode())
}

// ReplicationsTo returns a guest's jobs for the given targets: the known job of each, or else the one
// that replicates to it. When a guest migrates to a job's target, PVE reverses that job. So for the
// node that the guest is on, its single remaining job is returned.
func ReplicationsTo(jobs []ReplicationJob, guest Guest, targets []string) map[string]ReplicationJob {
	found := map[string]ReplicationJob{}
	known, _ := url.ParseQuery(string(guest.Jobs))
	var unknown, others []ReplicationJob
	for _, job := range jobs {
		switch i := slices.IndexFunc(targets, func(target string) bool { return job.isKnownAs(known.Get(target)) }); {
		case int(job.Guest) != guest.VMID:
		case i >= 0:
			found[targets[i]] = job
		default:
			unknown = append(unknown, job)
		}
	}
	for _, job := range unknown {
		if _, taken := found[job.Target]; !taken && slices.Contains(targets, job.Target) {
			found[job.Target] = job
		} else {
			others = append(others, job)
		}
	}
	if _, waits := found[guest.Node]; !waits && slices.Contains(targets, guest.Node) && len(others) == 1 {
		found[guest.Node] = others[0]
	}
	return found
}

// defaultSchedule applies to a job without a schedule.
const defaultSchedule = "*/15"

// Jobs lists the configured jobs of all guests that the token can read (VM.Audit), on any node.
func (s *ReplicationService) Jobs(ctx context.Context) ([]ReplicationJob, error) {
	return s.list(ctx, at("cluster", "replication"), nil)
}

// ReplicationJobs is the cached form of [ReplicationService.Jobs].
func (v *View) ReplicationJobs(ctx context.Context) ([]ReplicationJob, error) {
	return shared(ctx, v, viewKey[[]ReplicationJob]{viewID{what: "replication"}}, v.c.Replication.Jobs)
}

// OnNode lists the jobs of the guests on a node, with their state. If guest is 0, it lists those of
// all guests.
func (s *ReplicationService) OnNode(ctx context.Context, node string, guest int) ([]ReplicationJob, error) {
	query := url.Values{}
	if guest != 0 {
		query.Set("guest", strconv.Itoa(guest))
	}
	return s.list(ctx, at("nodes", node, "replication"), query)
}

// ReplicationRuns is the cached form of [ReplicationService.OnNode] for all guests.
func (v *View) ReplicationRuns(ctx context.Context, node string) ([]ReplicationJob, error) {
	return shared(ctx, v, viewKey[[]ReplicationJob]{viewID{what: "replication", node: node}}, func(ctx context.Context) ([]ReplicationJob, error) {
		return v.c.Replication.OnNode(ctx, node, 0)
	})
}

func (s *ReplicationService) list(ctx context.Context, path wire.Route, query url.Values) ([]ReplicationJob, error) {
	jobs, err := ReadFresh(ctx, s.c, "jobs at "+path.String()+"?"+query.Encode(), func(ctx context.Context) (jobs []ReplicationJob, err error) {
		err = s.c.get(ctx, path, query, &jobs)
		return jobs, err
	})
	jobs = slices.Clone(jobs)
	for i := range jobs {
		if jobs[i].Schedule == "" {
			jobs[i].Schedule = defaultSchedule
		}
	}
	return jobs, err
}

// Job reads one job with its state. It returns false if the job does not exist or the token cannot
// read it, which cannot be told apart.
func (s *ReplicationService) Job(ctx context.Context, id string) (ReplicationJob, bool, error) {
	jobs, err := s.Jobs(ctx)
	if err != nil {
		return ReplicationJob{}, false, err
	}
	for _, job := range jobs {
		if job.ID != id {
			continue
		}
		node := job.Source
		if guest, listed, err := s.c.Gate.listed(ctx, int(job.Guest)); err == nil && listed {
			node = guest.Node
		}
		return s.withState(ctx, node, job)
	}
	return ReplicationJob{}, false, nil
}

func (s *ReplicationService) withState(ctx context.Context, node string, job ReplicationJob) (ReplicationJob, bool, error) {
	states, err := s.OnNode(ctx, node, int(job.Guest))
	if err != nil {
		return ReplicationJob{}, false, err
	}
	for _, state := range states {
		if state.ID == job.ID {
			return state, true, nil
		}
	}
	return ReplicationJob{}, false, nil
}

// Create creates a job that replicates a guest to another node. number must not be used by another
// of the guest's jobs, and PVE allows one job per target. Like all job changes, it needs
// VM.Replicate on the guest (PVE 8: Datastore.Allocate on /storage).
func (s *ReplicationService) Create(ctx context.Context, own *Owned, number int, target string, u ConfigUpdate) error {
	params := url.Values{"target": {target}, "type": {"local"}}
	for key, value := range u.Set {
		params.Set(key, value)
	}
	return s.mutate(ctx, own, http.MethodPost, number, params)
}

// Change updates a guest's job.
func (s *ReplicationService) Change(ctx context.Context, own *Owned, number int, u ConfigUpdate) error {
	params, err := u.params()
	if err != nil {
		return err
	}
	return s.mutate(ctx, own, http.MethodPut, number, params)
}

// Remove marks a guest's job for removal. Its next run, within a minute, deletes the replicas on
// the target and then the job.
func (s *ReplicationService) Remove(ctx context.Context, own *Owned, number int) error {
	return s.mutate(ctx, own, http.MethodDelete, number, url.Values{})
}

// Abandon is like [ReplicationService.Remove], but leaves the replicas, and so does not need the target.
func (s *ReplicationService) Abandon(ctx context.Context, own *Owned, number int) error {
	return s.mutate(ctx, own, http.MethodDelete, number, url.Values{"keep": {codec.FormatBool(true)}})
}

// RunNow makes a guest's job due. Its time of the last try is 0 until the next run starts.
func (s *ReplicationService) RunNow(ctx context.Context, own *Owned, number int) error {
	granted, err := own.spend()
	if err != nil {
		return err
	}
	params := url.Values{}
	path := at("nodes", granted.node, "replication", fmt.Sprintf("%d-%d", granted.vmid, number), "schedule_now")
	return s.c.call(granted.guard(ctx, params), http.MethodPost, path, params, nil)
}

func (s *ReplicationService) mutate(ctx context.Context, own *Owned, method string, number int, params url.Values) error {
	granted, err := own.spend()
	if err != nil {
		return err
	}
	id, path := fmt.Sprintf("%d-%d", granted.vmid, number), at("cluster", "replication")
	if method == http.MethodPost {
		params.Set("id", id)
	} else {
		path = at("cluster", "replication", id)
	}
	defer s.c.View.Drop(granted.node)
	err = s.c.call(granted.guard(ctx, params), method, path, params, nil)
	granted.record(ctx, Write{Op: OpReplication}, err)
	return err
}

// TargetFrom returns the job's target once its guest is on a node: PVE reverses a job to that node.
func (j ReplicationJob) TargetFrom(node string) string {
	if j.Target == node {
		return j.Source
	}
	return j.Target
}

// AbsenceOf returns why a node is no usable replication target, as the predicate of a sentence, or "" if
// it is online.
func AbsenceOf(nodes []Node, name string) string {
	switch i := slices.IndexFunc(nodes, func(node Node) bool { return node.Node == name }); {
	case i < 0:
		return "has left the cluster"
	case !nodes[i].Online():
		return "is offline"
	}
	return ""
}

// Number returns the job's number among its guest's jobs.
func (j ReplicationJob) Number() int {
	_, text, _ := strings.Cut(j.ID, "-")
	number, _ := strconv.Atoi(text)
	return number
}

// Lag returns the age of the replica at now, which is a time on the source node's clock. ok is
// false if the job has never succeeded. The lag says nothing about the age of the data itself.
func (j ReplicationJob) Lag(now time.Time) (lag time.Duration, ok bool) {
	if j.LastSync == 0 {
		return 0, false
	}
	return max(0, now.Sub(time.Unix(int64(j.LastSync), 0))), true
}

// Problems returns what in the job's own state makes its replica unreliable. A job
// that has failed since its last success is not ready, regardless of its lag. A maxLag of 0 means
// no limit.
func (j ReplicationJob) Problems(now time.Time, maxLag time.Duration) []string {
	var problems []string
	add := func(format string, a ...any) { problems = append(problems, fmt.Sprintf("job "+j.ID+" "+format, a...)) }
	if j.Removing != "" {
		add("is being removed")
	}
	if j.Disabled {
		add("is disabled")
	}
	lag, succeeded := j.Lag(now)
	switch {
	case !succeeded && j.FailCount > 0:
		add("has never succeeded, and failed %d times: %s", j.FailCount, j.Error)
	case !succeeded:
		add("has never succeeded")
	case j.FailCount > 0:
		add("has failed %d times since its last success: %s", j.FailCount, j.Error)
	}
	if succeeded && maxLag > 0 && lag > maxLag {
		add("lags %s behind, more than %s", lag.Round(time.Second), maxLag)
	}
	return problems
}

// Now returns the time on the node that runs the jobs, which their timestamps refer to. Without
// Sys.Audit on the node, it falls back to the local clock.
func (s *ReplicationService) Now(ctx context.Context, node string) (time.Time, error) {
	now, err := ReadFresh(ctx, s.c, "time of "+node, func(ctx context.Context) (time.Time, error) { return s.c.Nodes.Time(ctx, node) })
	if apierrors.IsPermission(err) {
		return s.c.Clock.Now(), nil
	}
	return now, err
}
