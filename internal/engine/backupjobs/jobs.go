// Package backupjobs warns if a plan causes backups to be lost or not to be created: when jobs prune each other's
// backups, a guest leaves the pool of its job, or Proxmox VE rejects a job's mode. It fails the plan of a job that
// would delete backups although its configuration does not say so. It reports nothing that the API token may not read.
package backupjobs

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// Job is an enabled backup job.
type Job struct {
	ID, Storage, Mode string
	// Node limits the job to the guests of one node. It is "" if the job has no such limit.
	Node string
	// Pool is the pool whose guests the job backs up, or "".
	Pool           string
	All, Protected bool
	// Guests are the sorted VMIDs that the job lists for backup. A VMID that is not known yet is 0.
	Guests []int
	// Excluded are the sorted VMIDs that a job for all guests leaves out.
	Excluded []int
	// Retention is "" if the job uses the retention of its storage.
	Retention proxmox.Retention
	// NeedsConsent is set if the job starts to use its storage's retention, and sets neither a retention nor whether it prunes.
	NeedsConsent bool
	// isListed is set if the job was read from the cluster rather than planned. The run may still plan a change of it.
	isListed bool
	// isDisabled and keepsAll are set only for such a job, if it does not run or does not prune.
	isDisabled, keepsAll bool
}

// covers reports whether the job backs up a guest. If the guest's VMID is unknown and the job lists an unknown VMID,
// the two are assumed to be the same.
func (j Job) covers(guest proxmox.Resource) bool {
	isAmongAll := j.All && !has(j.Excluded, guest.VMID)
	isInPool := j.Pool != "" && j.Pool == guest.Pool
	isSelected := isAmongAll || isInPool || has(j.Guests, guest.VMID)
	mayBeOnNode := j.Node == "" || guest.Node == "" || j.Node == guest.Node
	return isSelected && mayBeOnNode
}

// sharesGuests reports whether some guest is backed up by both jobs. It considers the existing guests, and guests
// that may be created later.
func (j Job) sharesGuests(other Job, inventory proxmox.Inventory) bool {
	node, guests := cmp.Or(j.Node, other.Node), inventory.Guests
	const laterVMID = -1
	var later []proxmox.Resource
	for _, vmid := range slices.Concat(j.Guests, other.Guests) {
		_, exists := inventory.Guest(vmid)
		eitherSelectsAll := j.All || other.All
		if !exists && (vmid != 0 || eitherSelectsAll) {
			later = append(later, proxmox.Resource{VMID: vmid, Node: node})
		}
	}
	if len(j.Excluded)+len(other.Excluded) == 0 || !slices.ContainsFunc(guests, j.covers) || !slices.ContainsFunc(guests, other.covers) {
		later = append(later, proxmox.Resource{VMID: laterVMID, Node: node, Pool: cmp.Or(j.Pool, other.Pool)})
	}
	isShared := func(guest proxmox.Resource) bool { return j.covers(guest) && other.covers(guest) }
	return slices.ContainsFunc(later, isShared) || slices.ContainsFunc(guests, isShared)
}

// prunes reports whether the job j deletes backups that the other job is meant to keep. The argument inherited is the
// retention of the storage that both jobs use. PVE counts the backups of all jobs towards keep-last, so the backups of
// one job push out those of the other.
func (j Job) prunes(other Job, inherited proxmox.Retention) bool {
	own, wanted := cmp.Or(j.Retention, inherited), cmp.Or(other.Retention, inherited)
	bothInherit := j.Retention == "" && other.Retention == ""
	if own.Limit() == 0 || other.Protected || bothInherit {
		return false
	}
	displacesLatest := wanted.Count("last") > 0 && !j.Protected
	return own.KeepsLess(wanted) || displacesLatest
}

// isWithin reports whether j has the same storage and retention as the other job, and selects no guest that the other
// job does not.
func (j Job) isWithin(other Job) bool {
	keepsSame := j.Storage == other.Storage && j.Retention == other.Retention && j.Protected == other.Protected
	selectsAlike := j.All == other.All && j.Pool == other.Pool && j.Node == other.Node
	addsNoGuest := containsAll(other.Guests, j.Guests) && containsAll(j.Excluded, other.Excluded)
	return keepsSame && selectsAlike && addsNoGuest
}

func containsAll(vmids, wanted []int) bool {
	return !slices.ContainsFunc(wanted, func(vmid int) bool { return !has(vmids, vmid) })
}

func has(sorted []int, vmid int) bool {
	_, isFound := slices.BinarySearch(sorted, vmid)
	return isFound
}

// plans has the backup jobs and HA guests that the run has planned so far. If two of them conflict, the warning comes
// from the one that is planned later.
type plans struct {
	mu sync.Mutex
	// jobs has the planned jobs by ID. The entry is nil for a job that is disabled or destroyed.
	jobs  map[string]*Job
	index index
	// started lists the planned guests that HA will keep running.
	started []proxmox.KnownGuest
}

// recordJob records a backup job that this run plans. It returns the guests, planned so far, that HA will keep running.
func recordJob(client *proxmox.Client, id string, job *Job) []proxmox.KnownGuest {
	run := runfacts.Of[plans](client.Facts)
	run.mu.Lock()
	defer run.mu.Unlock()
	if run.jobs == nil {
		run.jobs, run.index = map[string]*Job{}, index{}
	}
	if run.jobs[id] = job; job != nil {
		run.index.add(*job)
	}
	return slices.Clone(run.started)
}

// PlanEnd records that a job is disabled or destroyed.
func PlanEnd(client *proxmox.Client, id string) { recordJob(client, id, nil) }

// listing has the cluster's backup jobs by ID.
type listing struct {
	jobs  map[string]Job
	index index
}

// listJobs returns the backup jobs that the cluster had at the first call of the run.
func listJobs(ctx context.Context, client *proxmox.Client) listing {
	listed, _ := proxmox.Remember(ctx, client.View, "backup jobs", func(ctx context.Context) (listing, error) {
		// The error is dropped so that the empty result is cached. A token without Sys.Audit would otherwise repeat the
		// call for each guest.
		all, _ := client.View.List(ctx, "/cluster/backup", nil, nil)
		listed := listing{map[string]Job{}, index{}}
		for _, each := range all {
			job := parse(each)
			listed.jobs[job.ID] = job
			listed.index.add(job)
		}
		return listed, nil
	})
	return listed
}

// predecessor returns the cluster's job with the same ID, if it already applies the retention of the same storage. It is
// the zero value otherwise.
func (j Job) predecessor(ctx context.Context, client *proxmox.Client) Job {
	if job := listJobs(ctx, client).jobs[j.ID]; job.Storage == j.Storage && job.Retention == "" && !job.keepsAll {
		return job
	}
	return Job{}
}

// plannedJobs returns the enabled jobs that the run has planned so far, in no order.
func plannedJobs(client *proxmox.Client) (jobs []Job) {
	run := runfacts.Of[plans](client.Facts)
	run.mu.Lock()
	defer run.mu.Unlock()
	for _, job := range run.jobs {
		if job != nil {
			jobs = append(jobs, *job)
		}
	}
	return jobs
}

// enabled returns the enabled backup jobs, sorted by ID, with the changes that the run has planned so far.
func enabled(ctx context.Context, client *proxmox.Client) []Job {
	listed := listJobs(ctx, client)
	run := runfacts.Of[plans](client.Facts)
	run.mu.Lock()
	defer run.mu.Unlock()
	return run.enabledAmong(slices.AppendSeq(slices.Collect(maps.Keys(listed.jobs)), maps.Keys(run.jobs)), listed)
}

// conflicting is like [enabled] for the jobs that [index.conflicts] finds.
func (j Job) conflicting(ctx context.Context, client *proxmox.Client, inherited proxmox.Retention, inventory proxmox.Inventory) []Job {
	listed := listJobs(ctx, client)
	run := runfacts.Of[plans](client.Facts)
	run.mu.Lock()
	defer run.mu.Unlock()
	return run.enabledAmong(append(listed.index.conflicts(j, inherited, inventory), run.index.conflicts(j, inherited, inventory)...), listed)
}

// enabledAmong returns the enabled jobs with some IDs, sorted. The caller holds the lock.
func (p *plans) enabledAmong(ids []string, listed listing) (jobs []Job) {
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		switch planned, isPlanned := p.jobs[id]; {
		case planned != nil:
			jobs = append(jobs, *planned)
		case !isPlanned && !listed.jobs[id].isDisabled:
			jobs = append(jobs, listed.jobs[id])
		}
	}
	return jobs
}

// GuestsOn returns the guests on some nodes that a job of the cluster's list backs up, and whether it runs on one of those
// nodes at all. A job for all guests also needs its storage on a node without guests, and then returns none.
func GuestsOn(ctx context.Context, client *proxmox.Client, listed proxmox.Object, nodes []string) (vmids []int, runs bool, _ error) {
	job := parse(listed)
	if mayRun := job.Node == "" || slices.Contains(nodes, job.Node); !mayRun || job.All {
		return nil, mayRun, nil
	}
	guests, err := client.View.Guests(ctx)
	for _, guest := range guests {
		if slices.Contains(nodes, guest.Node) && job.covers(guest) {
			vmids = append(vmids, guest.VMID)
		}
	}
	return vmids, len(vmids) > 0, err
}

func parse(listed proxmox.Object) Job {
	listed = maps.Clone(listed)
	listed.FlattenProperties()
	return Job{
		ID: listed["id"], Storage: listed["storage"], Mode: listed["mode"], Node: listed["node"], Pool: listed["pool"], All: listed["all"] == "1", Protected: listed["protected"] == "1",
		Guests: vmidsIn(listed["vmid"]), Excluded: vmidsIn(listed["exclude"]), Retention: proxmox.Retention(listed["prune-backups"]),
		isListed: true, isDisabled: listed["enabled"] == "0", keepsAll: listed["remove"] == "0",
	}
}

func vmidsIn(list string) (vmids []int) {
	for text := range strings.SplitSeq(list, ",") {
		if vmid, err := strconv.Atoi(text); err == nil {
			vmids = append(vmids, vmid)
		}
	}
	slices.Sort(vmids)
	return vmids
}
