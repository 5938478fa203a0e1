package backupjobs

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// index finds the jobs that may prune each other's backups, so that a plan need not compare its job with every other. It
// keeps the earlier forms of a changed job.
type index map[policy]map[selection][]string

// policy is what decides whether a job prunes the backups of another with the same guests.
type policy struct {
	storage     string
	retention   proxmox.Retention
	isProtected bool
}

// selection is one way in which a job selects guests. The zero value stands for all guests.
type selection struct {
	pool     string
	vmid     int
	isListed bool
}

func (x index) add(j Job) {
	key := policy{j.Storage, j.Retention, j.Protected}
	if x[key] == nil {
		x[key] = map[selection][]string{}
	}
	for _, each := range j.selections() {
		x[key][each] = append(x[key][each], j.ID)
	}
}

func (j Job) selections() (all []selection) {
	if j.All || j.Pool != "" {
		all = append(all, selection{pool: j.Pool})
	}
	for _, vmid := range j.Guests {
		all = append(all, selection{vmid: vmid, isListed: true})
	}
	return all
}

// overlaps returns the selections with which another job may have one of the guests of a job that does not select all.
func (j Job) overlaps(inventory proxmox.Inventory) []selection {
	all := append(j.selections(), selection{})
	pools := map[string]bool{}
	for _, vmid := range j.Guests {
		if guest, _ := inventory.Guest(vmid); guest.Pool != "" && !pools[guest.Pool] {
			pools[guest.Pool], all = true, append(all, selection{pool: guest.Pool})
		}
	}
	if j.Pool == "" {
		return all
	}
	for i := range inventory.Guests {
		if guest := &inventory.Guests[i]; guest.Pool == j.Pool {
			all = append(all, selection{vmid: guest.VMID, isListed: true})
		}
	}
	return all
}

// conflicts returns the IDs of the jobs that may share guests with one, and would then prune its backups or lose theirs.
// inherited is the retention of its storage.
func (x index) conflicts(j Job, inherited proxmox.Retention, inventory proxmox.Inventory) (ids []string) {
	for key, selected := range x {
		other := Job{Retention: key.retention, Protected: key.isProtected}
		if key.storage != j.Storage || !j.conflictsWith(other, inherited) {
			continue
		}
		if j.All {
			ids = append(ids, slices.Concat(slices.Collect(maps.Values(selected))...)...)
			continue
		}
		for _, each := range j.overlaps(inventory) {
			ids = append(ids, selected[each]...)
		}
	}
	return ids
}

func (j Job) conflictsWith(other Job, inherited proxmox.Retention) bool {
	return j.prunes(other, inherited) || other.prunes(j, inherited)
}
