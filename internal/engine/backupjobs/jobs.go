// Package backupjobs warns of backups that a plan ends: jobs that prune each other's backups, a guest that
// leaves the pool of its job, and a mode that Proxmox VE rejects. It is silent about what the token may not read.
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
	// Node and Pool are "" unless they select the guests.
	Node, Pool     string
	All, Protected bool
	// Guests has a 0 for each VMID that is not known yet.
	Guests, Excluded []int
	// Retention is "" if the storage's applies.
	Retention proxmox.Retention
	// isListed is set for a job as the cluster has it. The run may yet plan a change of it.
	isListed bool
}

// covers reports whether the job backs up a guest. If neither knows the VMID yet, it is assumed to be the same.
func (j Job) covers(guest proxmox.Resource) bool {
	isAmongAll := j.All && !slices.Contains(j.Excluded, guest.VMID)
	isInPool := j.Pool != "" && j.Pool == guest.Pool
	isSelected := isAmongAll || isInPool || slices.Contains(j.Guests, guest.VMID)
	mayBeOnNode := j.Node == "" || guest.Node == "" || j.Node == guest.Node
	return isSelected && mayBeOnNode
}

// sharesGuests reports whether two jobs back up one of the guests, or any that is created later.
func (j Job) sharesGuests(other Job, guests []proxmox.Resource) bool {
	node := cmp.Or(j.Node, other.Node)
	const laterVMID = -1
	var later []proxmox.Resource
	for _, vmid := range slices.Concat(j.Guests, other.Guests) {
		isNew := !slices.ContainsFunc(guests, func(guest proxmox.Resource) bool { return guest.VMID == vmid })
		eitherSelectsAll := j.All || other.All
		if isNew && (vmid != 0 || eitherSelectsAll) {
			later = append(later, proxmox.Resource{VMID: vmid, Node: node})
		}
	}
	if len(j.Excluded)+len(other.Excluded) == 0 || !slices.ContainsFunc(guests, j.covers) || !slices.ContainsFunc(guests, other.covers) {
		later = append(later, proxmox.Resource{VMID: laterVMID, Node: node, Pool: cmp.Or(j.Pool, other.Pool)})
	}
	return slices.ContainsFunc(slices.Concat(guests, later), func(guest proxmox.Resource) bool { return j.covers(guest) && other.covers(guest) })
}

// prunes reports whether the job deletes backups that another one is to keep. inherited is the retention of
// their storage. The latest backups are counted across jobs, so each job displaces those of the other.
func (j Job) prunes(other Job, inherited proxmox.Retention) bool {
	own, wanted := cmp.Or(j.Retention, inherited), cmp.Or(other.Retention, inherited)
	bothInherit := j.Retention == "" && other.Retention == ""
	if own.Limit() == 0 || other.Protected || bothInherit {
		return false
	}
	displacesLatest := wanted.Count("last") > 0 && !j.Protected
	return own.KeepsLess(wanted) || displacesLatest
}

// isWithin reports whether the job keeps backups as another one does, and selects no further guest.
func (j Job) isWithin(other Job) bool {
	keepsSame := j.Storage == other.Storage && j.Retention == other.Retention && j.Protected == other.Protected
	selectsAlike := j.All == other.All && j.Pool == other.Pool && j.Node == other.Node
	addsNoGuest := containsAll(other.Guests, j.Guests) && containsAll(j.Excluded, other.Excluded)
	return keepsSame && selectsAlike && addsNoGuest
}

func containsAll(vmids, wanted []int) bool {
	return !slices.ContainsFunc(wanted, func(vmid int) bool { return !slices.Contains(vmids, vmid) })
}

// plans is what the run has planned so far. Of two plans that conflict, the later one warns.
type plans struct {
	mu sync.Mutex
	// jobs has nil for a job that is disabled or destroyed.
	jobs map[string]*Job
	// started are the guests that HA will keep started.
	started []proxmox.KnownGuest
}

// recordJob records the plan of a job, and returns the planned guests that HA will keep started.
func recordJob(client *proxmox.Client, id string, job *Job) []proxmox.KnownGuest {
	run := runfacts.Of[plans](client.Facts)
	run.mu.Lock()
	defer run.mu.Unlock()
	if run.jobs == nil {
		run.jobs = map[string]*Job{}
	}
	run.jobs[id] = job
	return slices.Clone(run.started)
}

// PlanEnd records that a job is disabled or destroyed.
func PlanEnd(client *proxmox.Client, id string) { recordJob(client, id, nil) }

// enabled returns the jobs as they will be after the plans so far, sorted.
func enabled(ctx context.Context, client *proxmox.Client) (jobs []Job) {
	listed, _ := proxmox.Remember(ctx, client.View, "backup jobs", func(ctx context.Context) ([]proxmox.Object, error) {
		all, _ := client.View.List(ctx, "/cluster/backup", nil, nil) // A token without Sys.Audit is not to ask again for each guest.
		return all, nil
	})
	run := runfacts.Of[plans](client.Facts)
	run.mu.Lock()
	defer run.mu.Unlock()
	for _, each := range listed {
		if _, isPlanned := run.jobs[each["id"]]; !isPlanned && each["enabled"] != "0" {
			jobs = append(jobs, parse(each))
		}
	}
	for _, job := range run.jobs {
		if job != nil {
			jobs = append(jobs, *job)
		}
	}
	slices.SortFunc(jobs, func(a, b Job) int { return cmp.Compare(a.ID, b.ID) })
	return jobs
}

func parse(listed proxmox.Object) Job {
	listed = maps.Clone(listed)
	listed.FlattenProperties()
	return Job{
		ID: listed["id"], Storage: listed["storage"], Mode: listed["mode"], Node: listed["node"], Pool: listed["pool"], All: listed["all"] == "1", Protected: listed["protected"] == "1",
		Guests: vmidsIn(listed["vmid"]), Excluded: vmidsIn(listed["exclude"]), Retention: proxmox.Retention(listed["prune-backups"]),
		isListed: true,
	}
}

func vmidsIn(list string) (vmids []int) {
	for text := range strings.SplitSeq(list, ",") {
		if vmid, err := strconv.Atoi(text); err == nil {
			vmids = append(vmids, vmid)
		}
	}
	return vmids
}
