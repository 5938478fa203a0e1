package backupjobs

import (
	"fmt"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
)

func inventoryOf(t *testing.T, pools map[int]string) proxmox.Inventory {
	t.Helper()
	cluster := clienttest.NewCluster()
	for vmid, pool := range pools {
		cluster.Add("/cluster/resources", clienttest.Entry{"id": fmt.Sprint("qemu/", vmid), "type": "qemu", "vmid": vmid, "node": "pve1", "status": "stopped", "pool": pool})
	}
	inventory, err := cluster.Client(t).View.Inventory(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return inventory
}

func TestIndexFindsEveryConflict(t *testing.T) {
	t.Parallel()

	inventory, x := inventoryOf(t, map[int]string{101: "web", 102: "web", 103: ""}), index{}
	var jobs []Job
	for _, job := range []Job{
		{All: true},
		{All: true, Excluded: []int{101}},
		{Pool: "web"},
		{Pool: "empty"},
		{Guests: []int{101}},
		{Guests: []int{102, 103}},
		{Guests: []int{103, 999}},
		{Guests: []int{0}},
	} {
		for _, retention := range []proxmox.Retention{"", "keep-last=1", "keep-daily=7"} {
			job.ID, job.Storage, job.Retention = fmt.Sprint("job", len(jobs)), "local", retention
			jobs = append(jobs, job)
			x.add(job)
		}
	}
	for _, job := range jobs {
		found := x.conflicts(job, "keep-daily=3", inventory)
		for _, other := range jobs {
			if job.conflictsWith(other, "keep-daily=3") && job.sharesGuests(other, inventory) && !slices.Contains(found, other.ID) {
				t.Errorf("the conflicts of %+v lack %+v", job, other)
			}
		}
	}
}

func TestIndexSkipsJobsOfOtherGuests(t *testing.T) {
	t.Parallel()

	inventory, x := inventoryOf(t, map[int]string{101: "web"}), index{}
	job := func(vmid int) Job {
		return Job{ID: fmt.Sprint("job", vmid), Storage: "local", Retention: "keep-last=1", Guests: []int{vmid}}
	}
	for vmid := 100; vmid < 200; vmid++ {
		x.add(job(vmid))
	}
	if found := x.conflicts(job(101), proxmox.KeepAll, inventory); !slices.Equal(found, []string{"job101"}) {
		t.Errorf("got %v, want only the job of the same guest", found)
	}
}
