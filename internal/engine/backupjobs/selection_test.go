package backupjobs

import (
	"slices"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
)

func TestJobsSelectTheirGuests(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		job  clienttest.Entry
		want []int
	}{
		"all":              {clienttest.Entry{"all": 1}, []int{101, 102, 103}},
		"all but some":     {clienttest.Entry{"all": 1, "exclude": "101,103"}, []int{102}},
		"all of a node":    {clienttest.Entry{"all": 1, "node": "pve3"}, []int{103}},
		"a pool":           {clienttest.Entry{"pool": "web", "enabled": 1}, []int{101, 102}},
		"a pool on a node": {clienttest.Entry{"pool": "web", "node": "pve2"}, []int{102}},
		"a list":           {clienttest.Entry{"vmid": "101,103,1020"}, []int{101, 103}},
		"disabled":         {clienttest.Entry{"all": 1, "enabled": 0}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := clienttest.NewCluster()
			test.job["id"], test.job["mode"] = "nightly", StopMode
			cluster.Add("/cluster/backup", clienttest.Entry{"id": "hourly", "all": 1}, test.job, clienttest.Entry{"id": "weekly", "all": 1, "mode": "snapshot"})
			client := cluster.Client(t)
			var warned []int
			for i, pool := range []string{"web", "web", ""} {
				var diags diag.Diagnostics
				PlanHAGuest(t.Context(), client, proxmox.KnownGuest{VMID: 101 + i, Node: clienttest.Nodes[i], Pool: pool}, &diags)
				for range diags {
					warned = append(warned, 101+i)
				}
			}
			if !slices.Equal(warned, test.want) {
				t.Errorf("the plan warns of the stop mode for %v, want %v", warned, test.want)
			}
		})
	}
}

func TestPoolChangeWarnsUnlessAnotherJobTakesOver(t *testing.T) {
	t.Parallel()

	cluster := clienttest.NewCluster()
	cluster["/cluster/backup"] = []clienttest.Entry{
		{"id": "a", "all": 1}, {"id": "b", "pool": "web"}, {"id": "c", "pool": "db"}, {"id": "d", "pool": "old", "enabled": 0}, {"id": "e", "pool": "far", "node": "pve2"},
	}
	client := cluster.Client(t)
	for pool, want := range map[string]int{"db": 0, "old": 1, "far": 1, "": 1} {
		var diags diag.Diagnostics
		planned := proxmox.KnownGuest{VMID: 101, Node: "pve1", Pool: pool}
		WarnOfPoolChange(t.Context(), client, proxmox.Resource{VMID: 101, Node: "pve1", Pool: "web"}, planned, true, &diags)
		if len(diags) != want {
			t.Errorf("a move to the pool %q gives %v, want %d warnings", pool, diags, want)
		}
	}
}
